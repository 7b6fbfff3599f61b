# SPDX-License-Identifier: Apache-2.0
"""What visitors and scanners send to healthy sites.

Each function takes a `Client`, and raises if its request has not had the usual outcome.
"""

import base64
import contextlib
import http.client
import random
import socket
import ssl
import struct
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from stack.guide import INTRANET, MOVED, STAGING
from stack.hosts import SITE
from stack.quiet.sites import PASSWORD, POLL_SECONDS
from stack.steady import RESPONSE_SECONDS, WrongResponse, require

MISSING = ["/.env", "/wp-login.php", "/.git/config", "/admin/config.php", "/actuator/health",
           "/products/1/backup.zip", "/images", "/cgi-bin/luci"]
MALFORMED = [b"\x00\x01\x02\r\n\r\n", b"GET / HTTP/1.1\r\n\r\n", b"GET / HTTP/9.9\r\n\r\n",
             f"GET / HTTP/1.1\r\nHost: {SITE}\r\nno colon\r\n\r\n".encode(),
             f"POST /orders HTTP/1.1\r\nHost: {SITE}\r\nContent-Length: -1\r\n\r\n".encode()]
BURST, IMAGES = 150, 6
# The frames and flags of HTTP/2 (RFC 9113, section 6).
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY = 0, 1, 3, 4, 6, 7
END_STREAM, END_HEADERS, ACK, CANCEL = 1, 4, 1, 8


def trusting(authorities: Path | None, protocol: str = "http/1.1") -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.set_alpn_protocols([protocol])
    if authorities:
        context.load_verify_locations(authorities)
    return context


@dataclass(frozen=True)
class Client:
    """Draws a gateway for each connection."""

    gateways: list[str]
    authorities: Path
    chance: random.Random

    def connect(self, port: int = 443) -> socket.socket:
        return socket.create_connection((self.chance.choice(self.gateways), port), RESPONSE_SECONDS)

    def secure(self, site: str = SITE, protocol: str = "http/1.1") -> ssl.SSLSocket:
        return trusting(self.authorities, protocol).wrap_socket(self.connect(),
                                                                server_hostname=site)

    @contextlib.contextmanager
    def at(self, site: str, has_tls: bool = True) -> Iterator[http.client.HTTPConnection]:
        with contextlib.closing(http.client.HTTPConnection(site)) as connection:
            connection.sock = self.secure(site) if has_tls else self.connect(80)
            connection.auto_open = False
            yield connection

    def get(self, site: str, path: str, has_tls: bool = True, **headers: str) -> int:
        with self.at(site, has_tls) as connection:
            return get(connection, path, **headers)

    def somebody(self) -> dict[str, str]:
        """The header by which a gateway tells the clients of a proxy in its network apart."""
        return {"X-Forwarded-For": f"198.51.100.{self.chance.randrange(200)}"}

    def image(self) -> str:
        return f"/images/{self.chance.randrange(1_000)}.jpg"


def get(connection: http.client.HTTPConnection, path: str, **headers: str) -> int:
    connection.request("GET", path, headers=headers)
    response = connection.getresponse()
    response.read()
    return response.status


def require_any(status: int, *wanted: int) -> None:
    if status not in wanted:
        raise WrongResponse(f"{status} instead of one of {wanted}")


def login(password: str) -> str:
    return "Basic " + base64.b64encode(f"ann:{password}".encode()).decode()


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload


def request_frame(stream: int, path: str) -> bytes:
    """GET and https by their index, then path and authority as literals (RFC 7541, appendix A)."""
    fields = b"\x82\x87" + b"".join(bytes([index, len(value)]) + value.encode()
                                    for index, value in [(4, path), (1, SITE)])
    return frame(HEADERS, END_STREAM | END_HEADERS, stream, fields)


def await_frame(peer: ssl.SSLSocket, kind: int) -> None:
    def read(count: int) -> bytes:
        data = b""
        while len(data) < count:
            if not (more := peer.recv(count - len(data))):
                raise WrongResponse("the connection has ended")
            data += more
        return data

    while True:
        head = read(9)
        payload = read(int.from_bytes(head[:3]))
        if head[3] == kind:
            return
        if head[3] in (GOAWAY, RST_STREAM):
            raise WrongResponse(f"the frame {(head + payload).hex()}")
        if head[3] == SETTINGS and not head[4] & ACK:
            peer.sendall(frame(SETTINGS, ACK, 0))


def browse(client: Client) -> None:
    with client.at(SITE) as connection:
        for path in "/", f"/products/{client.chance.randrange(50)}", client.image():
            require(get(connection, path), 200)


def cancel_images(client: Client) -> None:
    """A visitor scrolls on before the images have come, or in the middle of one."""
    with contextlib.ExitStack() as connections:
        for number in range(IMAGES):
            connection = connections.enter_context(client.at(SITE))
            connection.request("GET", client.image() + ("?seconds=3" if number else ""))
            if not number:
                require(connection.getresponse().status, 200)
        time.sleep(client.chance.uniform(0.05, 2))


def cancel_images_with_http2(client: Client) -> None:
    with client.secure(protocol="h2") as peer:
        peer.sendall(PREFACE + frame(SETTINGS, 0, 0) + request_frame(1, "/"))
        await_frame(peer, DATA)
        streams = range(3, 3 + 2 * IMAGES, 2)
        peer.sendall(b"".join(request_frame(one, client.image() + "?seconds=3") for one in streams))
        time.sleep(client.chance.uniform(0.05, 2))
        peer.sendall(b"".join(frame(RST_STREAM, 0, one, CANCEL.to_bytes(4)) for one in streams)
                     + frame(PING, 0, 0, bytes(8)))
        await_frame(peer, PING)


def abandon_poll(client: Client) -> None:
    """A page polls, may get an event at once, polls again, and is closed."""
    with client.at(SITE) as connection:
        if client.chance.random() < 0.3:
            require(get(connection, "/events", Pending="1"), 200)
        connection.request("GET", "/events")
        time.sleep(client.chance.uniform(2, POLL_SECONDS - 5))


def mistype_password(client: Client) -> None:
    for _ in range(client.chance.randint(1, 3)):
        require_any(client.get(STAGING, "/", Authorization=login("kettle")), 401, 429)
    require_any(client.get(STAGING, "/", Authorization=login(PASSWORD)), 200, 429)


def get_redirected(client: Client) -> None:
    require(client.get(MOVED, client.chance.choice(["/", "/products/1"]), **client.somebody()), 301)


def come_for_ended_sale(client: Client) -> None:
    require(client.get(SITE, f"/sale/{client.chance.randrange(4)}", **client.somebody()), 410)


def crawl(client: Client) -> None:
    """One of many crawlers follows old links."""
    for site, path, status in [(SITE, "/robots.txt", 404), (MOVED, "/sitemap.xml", 301),
                               (SITE, "/sale/1", 410), (INTRANET, "/", 401)]:
        require(client.get(site, path, **client.somebody()), status)


def monitor_without_following(client: Client) -> None:
    require(client.get(SITE, "/", has_tls=False), 301)
    require(client.get(MOVED, "/"), 301)


def get_asked_for_login(client: Client) -> None:
    require(client.get(INTRANET, "/"), 401)


def ask_for_missing_path(client: Client) -> None:
    site, status = client.chance.choice([(SITE, 404)] * 3 + [(MOVED, 301), (INTRANET, 401)])
    require(client.get(site, client.chance.choice(MISSING)), status)


def ask_without_tls(client: Client) -> None:
    require(client.get(SITE, client.chance.choice(["/", *MISSING]), has_tls=False), 301)


def ask_for_unknown_host(client: Client) -> None:
    host = client.chance.choice([*client.gateways, f"h{client.chance.randrange(999)}.example.com"])
    with client.at(SITE, has_tls=client.chance.random() < 0.5) as connection:
        require_any(get(connection, "/", Host=host), 404, 421)


def send_malformed_request(client: Client) -> None:
    with client.chance.choice([client.secure, lambda: client.connect(80)])() as peer:
        peer.sendall(client.chance.choice(MALFORMED))
        require_any(int(peer.recv(12)[9:] or 400), 400, 505)


def fail_handshake(client: Client) -> None:
    """Trusts no CA, names an unknown host, or offers only a cipher that no gateway has."""
    context, site = trusting(client.authorities), SITE
    match client.chance.randrange(3):
        case 0:
            context = trusting(None)
        case 1:
            site = "unknown.example.com"
        case _:
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers("AES128-SHA")
    with client.connect() as plain, contextlib.suppress(ssl.SSLError, ConnectionResetError):
        context.wrap_socket(plain, server_hostname=site).close()
        raise WrongResponse("the handshake has succeeded")


def abandon_handshake(client: Client) -> None:
    """Sends nothing, plain HTTP, or only a hello with the site's name."""
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        trusting(None).wrap_bio(ssl.MemoryBIO(), hello, server_hostname=SITE).do_handshake()
    with client.connect() as peer:
        peer.sendall(client.chance.choice([b"", b"GET / HTTP/1.0\r\n\r\n", hello.read()]))
        time.sleep(0.2)


def guess_password(client: Client) -> None:
    guess = login(str(client.chance.randrange(10_000)))
    require_any(client.get(STAGING, "/", Authorization=guess), 401, 429)


def scan_in_burst(client: Client) -> None:
    with client.at(SITE) as connection:
        for number in range(BURST):
            require(get(connection, f"{client.chance.choice(MISSING)}.{number}"), 404)


def shake_hands_in_burst(client: Client) -> None:
    for _ in range(BURST // 5):
        fail_handshake(client)


# Each client, with its mean pause in seconds.
Noise = list[tuple[Callable[[Client], None], float]]
VISITORS: Noise = [
    (browse, 10), (cancel_images, 12), (cancel_images_with_http2, 12), (abandon_poll, 1),
    (abandon_poll, 1), (abandon_poll, 1), (mistype_password, 15), (get_redirected, 3),
    (get_asked_for_login, 3), (come_for_ended_sale, 1)]
SCANNERS: Noise = [
    (ask_for_missing_path, 1), (ask_without_tls, 3), (ask_for_unknown_host, 2),
    (send_malformed_request, 2), (fail_handshake, 1), (abandon_handshake, 2), (guess_password, 2),
    (scan_in_burst, 40), (shake_hands_in_burst, 40), (crawl, 3), (monitor_without_following, 5)]
