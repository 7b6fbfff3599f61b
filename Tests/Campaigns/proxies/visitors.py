# SPDX-License-Identifier: Apache-2.0
"""Carries out the client's side of an exchange, over HTTP/1.1 or HTTP/2."""

import contextlib
import fcntl
import socket
import ssl
import termios
import time
from collections.abc import Iterator
from dataclasses import dataclass, field

import h2.config
import h2.connection
import h2.events
import h2.exceptions

from proxies.application import read_body, read_fields
from proxies.exchanges import Exchange, content, state

HOST = "shop.test"
# The status and the state of the body; 0 without a response, and None if the client did not wait.
Seen = tuple[int, str] | None


def context(protocol: str) -> ssl.SSLContext:
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.check_hostname, made.verify_mode = False, ssl.CERT_NONE
    # A close without TLS's alert must not look like the end of a body.
    made.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
    made.set_alpn_protocols([protocol])
    return made


CONTEXTS = {"tls": context("http/1.1"), "h2": context("h2")}


def connect(port: int, protocol: str, source: str = "127.0.0.1") -> socket.socket:
    """A front has its plain port, and above that the one with TLS."""
    plain = socket.create_connection(("127.0.0.1", port + (protocol != "plain")), 10, (source, 0))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if protocol == "plain":
        return plain
    return CONTEXTS[protocol].wrap_socket(plain, server_hostname=HOST, suppress_ragged_eofs=False)


def leave(peer: socket.socket) -> None:
    """Ends in order, once the proxy's system has all that was sent.

    Bytes that come after the close, such as TLS's tickets, cause a reset, and that drops what
    still waits to be sent.
    """
    end = time.monotonic() + 10
    with contextlib.suppress(OSError):
        peer.shutdown(socket.SHUT_WR)
        peer.settimeout(0.05)
        while time.monotonic() < end:
            try:
                if not peer.recv(65_536):
                    return
            except TimeoutError:
                if not any(fcntl.ioctl(peer, termios.TIOCOUTQ, bytes(4))):
                    return


class Answer(tuple):
    """A `Seen` that also has the response's fields."""

    fields: dict[str, str]


def judge(plan: Exchange, status: int, fields: dict[str, str], got: bytes, is_whole: bool) -> Seen:
    if "x-origin" not in fields:
        return status, "of the proxy"
    answer = Answer((status, state(got, plan.size * plan.has_content, is_whole)))
    answer.fields = fields
    return answer


def upload(plan: Exchange) -> list[bytes]:
    """The two halves of the body; only the first if the upload breaks off."""
    body = content(plan.request_size)
    halves = [body[:len(body) // 2], body[len(body) // 2:]]
    return [half for half in halves[:1 if plan.ending == "breaks-upload" else 2] if half]


def request_head(plan: Exchange, target: str) -> bytes:
    host = "plain.test" if plan.protocol == "plain" else HOST
    lines = [f"{plan.method} {target} HTTP/1.1", f"Host: {host}"]
    lines += {"none": [], "length": [f"Content-Length: {plan.request_size}"],
              "chunks": ["Transfer-Encoding: chunked"]}[plan.request_framing]
    lines += [f"{name}: {value}" for name, value in plan.fields]
    lines += ["Expect: 100-continue"] * plan.expects_continue
    lines += ["Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
              "Sec-WebSocket-Key: cGluZ2QgcGluZ2QgcGluZw=="] * plan.upgrades
    return "\r\n".join([*lines, "", ""]).encode("latin-1")


def visit_with_http1(port: int, plan: Exchange, target: str) -> Seen:
    with connect(port, plan.protocol) as peer, peer.makefile("rb") as stream:
        peer.sendall(request_head(plan, target))
        if plan.expects_continue:
            assert b" 100" in stream.readline() and read_fields(stream) is not None
        is_chunked = plan.request_framing == "chunks"
        for piece in upload(plan):
            peer.sendall(b"%x\r\n%s\r\n" % (len(piece), piece) if is_chunked else piece)
            time.sleep(0.03 * (plan.pauses or plan.ending == "breaks-upload"))
        if is_chunked and plan.ending != "breaks-upload":
            peer.sendall(b"0\r\n" + b"X-Sum: 1\r\n" * plan.request_trailers + b"\r\n")
        if plan.ending in ("closes", "breaks-upload"):
            return leave(peer)
        if plan.ending == "half-closes" and not plan.upgrades:
            peer.shutdown(socket.SHUT_WR)
        status, fields = 100, {}
        while status in (100, 103):
            line = stream.readline()
            if (fields := read_fields(stream)) is None:
                return 0, "broken"
            status = int(line.split()[1])
        if plan.ending == "breaks-download":
            return None
        if status == 101:
            peer.sendall(content(plan.size))
            if plan.ending == "half-closes" and plan.protocol == "plain":
                peer.shutdown(socket.SHUT_WR)
            got = stream.read(plan.size)
            return judge(plan, status, fields, got, len(got) == plan.size)
        if plan.method == "HEAD" or status in (204, 304):
            return judge(plan, status, fields, b"", True)
        return judge(plan, status, fields, *read_body(stream, fields, until_close=True))


@dataclass
class Stream:
    status: int = 0
    fields: dict[str, str] = field(default_factory=dict)
    body: bytearray = field(default_factory=bytearray)
    may_continue: bool = False
    is_whole: bool = False
    reset: int | None = None

    @property
    def is_over(self) -> bool:
        return self.is_whole or self.reset is not None


class Http2Client:
    """One connection, which sends whatever it is told to."""

    def __init__(self, port: int, source: str = "127.0.0.1", window: int = 1 << 30) -> None:
        self.peer = connect(port, "h2", source)
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(
            header_encoding="latin-1", validate_outbound_headers=False,
            normalize_outbound_headers=False, validate_inbound_headers=False))
        self.h2.initiate_connection()
        self.h2.increment_flow_control_window(window)
        self.streams: dict[int, Stream] = {}
        # The streams whose content gets no new window.
        self.stalled: set[int] = set()
        # The last stream and the error of each GOAWAY.
        self.goaways: list[tuple[int, int]] = []
        self.is_closed = False
        self.unread = b""

    def flush(self) -> None:
        self.peer.sendall(self.h2.data_to_send())

    def begin(self, target: str, *fields: tuple[str, str], method: str = "GET",
              has_body: bool = False, host: str = HOST, scheme: str = "https") -> int:
        number = self.h2.get_next_available_stream_id()
        head = [(":method", method), (":scheme", scheme), (":authority", host), (":path", target)]
        pairs = [(name.encode(), value.encode("latin-1")) for name, value in (*head, *fields)]
        self.h2.send_headers(number, pairs, end_stream=not has_body)
        self.streams[number] = Stream()
        return number

    def send(self, number: int, body: bytes) -> None:
        while body and not self.streams[number].is_over and not self.is_closed:
            if room := min(self.h2.local_flow_control_window(number), 16_384):
                self.h2.send_data(number, body[:room])
                body = body[room:]
            else:
                self.read()
        self.flush()

    def frames(self) -> Iterator[bytes]:
        while len(self.unread) >= (size := 9 + int.from_bytes(self.unread[:3], "big")):
            frame, self.unread = self.unread[:size], self.unread[size:]
            yield frame

    def read(self) -> None:
        try:
            self.flush()
            data = self.peer.recv(65_536)
        except (ConnectionError, ssl.SSLError):
            data = b""
        self.is_closed = not data
        self.unread += data
        for frame in self.frames():
            # The library would refuse all frames after a GOAWAY.
            if frame[3] == 7:
                self.goaways.append((int.from_bytes(frame[9:13], "big"),
                                     int.from_bytes(frame[13:17], "big")))
                continue
            for event in self.h2.receive_data(frame):
                self.note(event)

    def note(self, event: h2.events.Event) -> None:
        stream = self.streams.get(getattr(event, "stream_id", 0), Stream())
        match event:
            case h2.events.InformationalResponseReceived():
                stream.may_continue = True
            case h2.events.ResponseReceived():
                stream.fields = dict(event.headers)
                stream.status = int(stream.fields[":status"])
            case h2.events.TrailersReceived():
                stream.fields |= {f"trailer {name}": value for name, value in event.headers}
            case h2.events.DataReceived():
                stream.body += event.data
                if event.data and event.stream_id not in self.stalled:
                    with contextlib.suppress(h2.exceptions.StreamClosedError, KeyError):
                        self.h2.increment_flow_control_window(len(event.data), event.stream_id)
            case h2.events.StreamEnded():
                stream.is_whole = True
            case h2.events.StreamReset():
                stream.reset = event.error_code

    def wait(self, number: int, until: str = "is_over") -> Stream:
        stream = self.streams[number]
        while not (getattr(stream, until) or stream.is_over or self.is_closed):
            self.read()
        return stream


def visit_with_http2(port: int, plan: Exchange, target: str) -> Seen:
    client = Http2Client(port)
    with client.peer:
        fields = [("content-length", str(plan.request_size))] * (plan.request_framing == "length")
        fields += [("expect", "100-continue")] * plan.expects_continue
        fields += plan.fields
        has_body = plan.request_framing != "none"
        number = client.begin(target, *fields, method=plan.method, has_body=has_body)
        if plan.expects_continue:
            client.wait(number, until="may_continue")
        for piece in upload(plan):
            client.send(number, piece)
            time.sleep(0.03 * (plan.pauses or plan.ending == "breaks-upload"))
        if has_body and plan.ending != "breaks-upload" and not client.streams[number].is_over:
            if plan.request_trailers:
                client.h2.send_headers(number, [("x-sum", "1")], end_stream=True)
            else:
                client.h2.end_stream(number)
        client.flush()
        if plan.ending in ("closes", "breaks-upload"):
            return leave(client.peer)
        if plan.ending == "breaks-download":
            client.wait(number, until="status")
            return None
        try:
            stream = client.wait(number)
        except h2.exceptions.InvalidBodyLengthError:
            stream = client.streams[number]
            stream.is_whole = not plan.has_content
        if not stream.status:
            return 0, "broken"
        return judge(plan, stream.status, stream.fields, stream.body, stream.is_whole)


def visit(port: int, plan: Exchange, target: str) -> Seen:
    try:
        return (visit_with_http2 if plan.protocol == "h2" else visit_with_http1)(port, plan, target)
    except TimeoutError:
        return 0, "late"
    except (OSError, AssertionError, h2.exceptions.ProtocolError):
        return 0, "broken"
