# SPDX-License-Identifier: Apache-2.0
"""The application behind all proxies: answers as each exchange says, and notes what it got."""

import contextlib
import socket
import socketserver
import struct
import threading
import time
from dataclasses import dataclass, field
from typing import BinaryIO

from proxies.exchanges import Exchange, content, state


@dataclass
class Visit:
    exchange: Exchange
    # For each request that has arrived: its method and target, and the state of its body.
    requests: list[tuple[str, str]] = field(default_factory=list)
    fields: dict[str, str] = field(default_factory=dict)
    arrived: threading.Event = field(default_factory=threading.Event)


def read_fields(stream: BinaryIO) -> dict[str, str] | None:
    """None if the stream ends first; repeated names are joined with a line feed."""
    fields: dict[str, str] = {}
    while (line := stream.readline()) != b"\r\n":
        if not line.endswith(b"\n"):
            return None
        name, _, value = line.decode("latin-1").partition(":")
        fields[name.lower()] = (fields.get(name.lower(), "") + "\n" + value.strip()).strip()
    return fields


def read_body(stream: BinaryIO, fields: dict[str, str], until_close: bool) -> tuple[bytes, bool]:
    """Returns the content, and whether it is whole; adds the trailers to the fields."""
    got = b""
    try:
        if "transfer-encoding" in fields:
            while size := int(stream.readline().split(b";")[0], 16):
                got += stream.read(size)
                stream.readline()
            trailers = read_fields(stream)
            fields |= {f"trailer {name}": value for name, value in (trailers or {}).items()}
            return got, trailers is not None
        if "content-length" in fields:
            size = int(fields["content-length"].split()[0])
            got = stream.read(size)
            return got, len(got) == size
        return (stream.read() if until_close else b""), True
    except (OSError, ValueError):
        return got, False


def response(plan: Exchange) -> tuple[bytes, bytes]:
    """Returns the head and the framed content."""
    lines = [f"HTTP/1.1 {plan.status}" + ("" if plan.flaw == "no-reason" else " Said"),
             "X-Origin: application", "Content-Type: application/octet-stream"]
    body = content(plan.size)
    if plan.framing == "length" and plan.status != 204:
        lines += [f"Content-Length: {plan.size}"] * (2 if plan.flaw == "length-twice" else 1)
    elif plan.framing == "chunks" and plan.status != 204:
        lines.append("Transfer-Encoding: chunked")
        space = b" " * (plan.flaw == "chunk-space")
        pieces = [body[start:start + 9_000] for start in range(0, plan.size, 9_000)]
        body = b"".join(b"%x%s\r\n%s\r\n" % (len(piece), space, piece) for piece in pieces)
        body += b"0\r\n" + b"X-Sum: 1\r\n" * plan.trailers + b"\r\n"
    elif plan.framing == "close":
        lines.append("Connection: close")
    end = "\n" if plan.flaw == "line-feeds" else "\r\n"
    return (end.join(lines) + end * 2).encode(), body if plan.has_content else b""


class Handler(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True
    server: "Application"

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            while self.serve():
                pass

    def serve(self) -> bool:
        """Returns whether the connection stays open."""
        line = self.rfile.readline().decode("latin-1")
        if (fields := read_fields(self.rfile)) is None:
            return False
        method, target = [*line.split(), "", ""][:2]
        name = target[1:].replace("?", "/").split("/")[0]
        visit = self.server.visits.get(name) if name else Visit(Exchange())
        if visit is None:
            self.server.strays.append(line[:80])
            return False
        plan = visit.exchange
        if "expect" in fields:
            self.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        got, is_whole = read_body(self.rfile, fields, until_close=False)
        visit.requests.append((f"{method} {target[1 + len(name):]}",
                               state(got, plan.request_size, is_whole)))
        visit.fields = fields
        visit.arrived.set()
        if plan.upgrades:
            return self.echo(plan)
        return is_whole and self.respond(plan) and fields.get("connection") != "close"

    def echo(self, plan: Exchange) -> bool:
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n"
                         b"Upgrade: websocket\r\nX-Origin: application\r\n\r\n")
        self.wfile.write(self.rfile.read(plan.size))
        return False

    def respond(self, plan: Exchange) -> bool:
        head, body = response(plan)
        if plan.interim:
            self.wfile.write(b"HTTP/1.1 %d Wait\r\n\r\n" % plan.interim)
        if plan.breaks in ("before-head", "in-head"):
            self.wfile.write(head[:20] * (plan.breaks == "in-head"))
            return False
        self.wfile.write(head + body[:len(body) // 2])
        # A reset would destroy the bytes that the proxy has not read yet.
        if plan.pauses or plan.breaks:
            time.sleep(0.03)
        if plan.breaks == "resets" and body:
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.rfile.close()
            self.connection.close()
        # Nobody could tell this close from the end of the content.
        if body and plan.breaks and (plan.framing != "close" or plan.breaks == "resets"):
            return False
        self.wfile.write(body[len(body) // 2:])
        return plan.framing != "close"


class Application(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True
    request_queue_size = 1_024

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.visits: dict[str, Visit] = {}
        # The first lines of requests that no client has sent.
        self.strays: list[str] = []
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def expect(self, exchange: Exchange) -> tuple[str, Visit]:
        """Returns the target that gets this exchange's response."""
        with self.lock:
            name = str(len(self.visits))
            self.visits[name] = Visit(exchange)
        return f"/{name}{exchange.query}", self.visits[name]
