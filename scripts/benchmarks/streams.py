# SPDX-License-Identifier: Apache-2.0
"""Both ends of streams that carry 100 kB, and then stay silent.

    streams.py serve PORT          also takes uploads, and drops them
    streams.py KIND PORT COUNT     KIND is upgrade, events or tcp
    streams.py unread PORT COUNT   asks the site for its large file, and reads nothing

The client prints "open" when all streams are. After SIGUSR1 it fails if one has ended.
"""

import contextlib
import re
import select
import signal
import socket
import sys
import threading

BURST = b"data: " + b"x" * 100_000 + b"$\n\n"
UPGRADE = b"Connection: Upgrade\r\nUpgrade: chat\r\n\r\n"
HELD: list[socket.socket] = []


def read_until(connection: socket.socket, mark: bytes) -> bytes:
    data = b""
    while mark not in data:
        piece = connection.recv(1 << 17)
        if not piece:
            raise ConnectionError(f"the connection ended after {data[:200]!r}")
        data += piece
    return data


def drop_body(connection: socket.socket, head: bytes, received: int) -> None:
    if b"100-continue" in head:
        connection.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
    length = re.search(rb"content-length: (\d+)", head, re.IGNORECASE)
    left, buffer = (int(length[1]) if length else 0) - received, bytearray(1 << 18)
    while left > 0 and (count := connection.recv_into(buffer)):
        left -= count


def answer(connection: socket.socket) -> None:
    with contextlib.suppress(ConnectionError):
        head, _, body = read_until(connection, b"\r\n\r\n").partition(b"\r\n\r\n")
        if head.startswith(b"GET /events"):
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"
                               b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%b\r\n"
                               % (len(BURST), BURST))
        elif head.startswith(b"GET /upgrade"):
            connection.sendall(b"HTTP/1.1 101 Switching Protocols\r\n" + UPGRADE)
            connection.sendall(read_until(connection, b"$\n\n"))
        else:
            drop_body(connection, head, len(body))
            connection.sendall(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
            return
        HELD.append(connection)


def serve(port: int) -> None:
    with socket.create_server(("127.0.0.1", port), backlog=1024) as listener:
        while True:
            connection = listener.accept()[0]
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=answer, args=[connection]).start()
            del connection


def hold(kind: str, port: int, count: int) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    ends = select.poll()
    for number in range(count):
        connection = socket.create_connection(("127.0.0.1", port), timeout=10)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        rest = b"/%d HTTP/1.1\r\nHost: chat.test\r\nCookie: id=%b\r\n" % (number, b"c" * 500)
        if kind == "events":
            connection.sendall(b"GET /events" + rest + b"\r\n")
        else:
            connection.sendall(b"GET /upgrade" + rest + UPGRADE)
            read_until(connection, b"\r\n\r\n")
            connection.sendall(BURST)
        read_until(connection, b"$")
        HELD.append(connection)
        ends.register(connection, select.POLLRDHUP)
    print("open", flush=True)
    signal.sigwait([signal.SIGUSR1])
    if ended := len(ends.poll(0)):
        sys.exit(f"{ended} streams have ended")


def never_read(port: int, count: int) -> None:
    for _ in range(count):
        connection = socket.socket()
        HELD.append(connection)
        # With loopback's segments of 64 KiB, each would get megabytes of the kernel's memory.
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
        connection.connect(("127.0.0.1", port))
        connection.sendall(b"GET /large HTTP/1.1\r\nHost: site.test\r\n\r\n")
    for connection in HELD:
        if connection.recv(12, socket.MSG_PEEK) != b"HTTP/1.1 200":
            sys.exit(f"a visitor got {connection.recv(1000)!r}")
    print("open", flush=True)
    signal.pause()


if sys.argv[1] == "serve":
    serve(int(sys.argv[2]))
elif sys.argv[1] == "unread":
    never_read(int(sys.argv[2]), int(sys.argv[3]))
else:
    hold(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
