# SPDX-License-Identifier: Apache-2.0
"""Clients that ask for large files over TLS, and read only when they are told to."""

import contextlib
import http.client
import socket
import ssl
import struct

PORT = 8443
STREAMS = 100
HEADERS, SETTINGS, WINDOW_UPDATE = 1, 4, 8


def connect(protocol: str) -> ssl.SSLSocket:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols([protocol])
    plain = socket.socket()
    plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 << 10)
    plain.settimeout(20)
    plain.connect(("127.0.0.1", PORT))
    return context.wrap_socket(plain, server_hostname="a.test")


def frame(kind: int, flags: int, stream: int, content: bytes = b"") -> bytes:
    return struct.pack(">IBBI", len(content), kind, flags, stream)[1:] + content


def download_one(host: str) -> ssl.SSLSocket:
    client = connect("http/1.1")
    client.sendall(f"GET /large HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
    client.setblocking(False)
    return client


def download_many(host: str) -> ssl.SSLSocket:
    """STREAMS downloads over HTTP/2, with windows that hold nothing back."""
    fields = {":method": "GET", ":scheme": "https", ":authority": host, ":path": "/large"}
    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                     for name, value in fields.items())
    client = connect("h2")
    client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                   + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 1 << 30))
                   + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
                   + frame(SETTINGS, 1, 0)
                   + b"".join(frame(HEADERS, 5, 2 * n + 1, block) for n in range(STREAMS)))
    client.setblocking(False)
    return client


def read_some(clients: list[ssl.SSLSocket]) -> None:
    for client in clients:
        with contextlib.suppress(OSError):
            client.recv(16 << 10)


def visit(host: str) -> int:
    """The status of a small page, for a new visitor."""
    with contextlib.closing(http.client.HTTPConnection(host)) as visitor:
        visitor.sock = connect("http/1.1")
        visitor.request("GET", "/small")
        return visitor.getresponse().status
