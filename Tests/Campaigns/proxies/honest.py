# SPDX-License-Identifier: Apache-2.0
"""For each limit that a visitor can meet, the most demanding client that means no harm."""

import contextlib
import socketserver
import subprocess
import threading
import time
from collections.abc import Iterable
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import h2.events

from proxies.application import Application
from proxies.exchanges import Exchange, content
from proxies.fronts import OWN, Fronts
from proxies.visitors import HOST, Http2Client, connect, visit

PORT = OWN["near"]
CANCEL = 8


def expect_served(client: Http2Client, numbers: Iterable[int]) -> None:
    for number in list(numbers):
        stream = client.wait(number)
        assert (stream.status, stream.is_whole) == (200, True), (number, stream)
    assert not client.goaways, client.goaways


def page_of_a_small_server(_: Application, fronts: Fronts) -> None:
    """Five places in its queue, one request at a time, and no connection used twice."""
    class Files(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            time.sleep(0.01)
            self.wfile.write(b"HTTP/1.0 200 OK\r\nX-Origin: small\r\n\r\n" + content(2))

    with socketserver.TCPServer(("127.0.0.1", 3001), Files) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        fronts.start_node("small", 4080, "--service", "shop=http://127.0.0.1:3001")
        client = Http2Client(4080)
        for _page in range(3):
            expect_served(client, [client.begin(f"/{number}") for number in range(100)])
        server.shutdown()


def office(application: Application, _: Fronts) -> None:
    """Ten browsers behind one address each have all their streams open."""
    target, _ = application.expect(Exchange(request_size=1))
    clients = [Http2Client(PORT, source="203.0.113.7") for _ in range(10)]
    for client in clients:
        for _ in range(100):
            client.begin(target, method="POST", has_body=True)
        client.flush()
    for client in clients:
        for number in client.streams:
            client.h2.send_data(number, content(1), end_stream=True)
        expect_served(client, client.streams)
        client.peer.close()


def full_cookie_jar(application: Application, _: Fronts) -> None:
    """Chromium keeps 180 cookies for a domain; a login's redirect adds a long target."""
    cookies = [f"c{number}={'v' * 300}" for number in range(180)]
    others = tuple((f"x-{number}", "y") for number in range(40))
    query = "?state=" + "s" * 15_000
    plan = Exchange("tls", query=query, fields=(("cookie", "; ".join(cookies)), *others))
    target, noted = application.expect(plan)
    assert visit(PORT, plan, target) == (200, "whole")
    client = Http2Client(PORT)
    expect_served(client, [client.begin(target, *[("cookie", each) for each in cookies], *others)])
    assert noted.fields["cookie"] == "; ".join(cookies)


def scrolling_page(application: Application, _: Fronts) -> None:
    """It reorders all its images again and again, and measures the link with pings."""
    target, _ = application.expect(Exchange(size=300_000))
    client = Http2Client(PORT)
    numbers = [client.begin(target) for _ in range(100)]
    for turn, awaited in enumerate(numbers):
        for number in numbers:
            client.h2.prioritize(number, weight=1 + (number + turn) % 256)
        client.h2.ping(bytes(8))
        client.wait(awaited)
        # A PRIORITY frame has no answer, so a response shows that the node has read them.
        if turn:
            expect_served(client, [client.begin("/")])
    expect_served(client, numbers)


def page_that_is_left(application: Application, _: Fronts) -> None:
    """All streams are cancelled at once for those of the next page, five times."""
    target, _ = application.expect(Exchange(pauses=True))
    client = Http2Client(PORT)
    for _page in range(5):
        numbers = [client.begin(target) for _ in range(100)]
        client.flush()
        for number in numbers:
            client.h2.reset_stream(number, CANCEL)
    expect_served(client, [client.begin(target) for _ in range(100)])


def album(application: Application, _: Fronts) -> None:
    """A hundred uploads take turns on one connection."""
    target, noted = application.expect(Exchange(request_size=200_000))
    body, client = content(200_000), Http2Client(PORT)
    numbers = [client.begin(target, method="PUT", has_body=True) for _ in range(100)]
    for start in range(0, len(body), 50_000):
        for number in numbers:
            client.send(number, body[start:start + 50_000])
    for number in numbers:
        client.h2.end_stream(number)
    expect_served(client, numbers)
    assert [state for _, state in noted.requests] == ["whole"] * 100


def poller_in_go(application: Application, fronts: Fronts) -> None:
    """It cancels thousands of downloads, so its connection is retired; no upload may fail."""
    program = fronts.folder / "cancels"
    subprocess.run(["go", "build", "-o", program, Path(__file__).with_name("cancels.go")],
                   check=True)
    download, _ = application.expect(Exchange(size=70_000, pauses=True))
    upload, _ = application.expect(Exchange(request_size=1))
    said = subprocess.run([program, f"https://127.0.0.1:{PORT + 1}", HOST, download, upload],
                          capture_output=True, text=True, timeout=300, check=False)
    assert said.returncode == 0, said.stderr


def late_request_in_python(application: Application, fronts: Fronts) -> None:
    """h2 reads a GOAWAY only with its next request, and must learn that it may repeat that."""
    fronts.start_node("impatient", 4090, "--join", f"127.0.0.1:{PORT + 3}",
                      "--public-idle-timeout", "1s")
    client = Http2Client(4090)
    expect_served(client, [client.begin("/")])
    unread = b""
    with contextlib.suppress(ConnectionError):
        while data := client.peer.recv(65_536):
            unread += data
    late = client.begin("/")
    ends = [event for event in client.h2.receive_data(unread)
            if isinstance(event, h2.events.ConnectionTerminated)]
    assert [(end.error_code, end.last_stream_id < late) for end in ends] == [(0, True)], ends


def many_tabs(application: Application, _: Fronts) -> None:
    """An address has all the connections of HTTP/1.1 that it may have."""
    with contextlib.ExitStack() as stack:
        peers = [stack.enter_context(connect(PORT, "plain", "203.0.113.8")) for _ in range(1_000)]
        for peer in peers:
            peer.sendall(b"HEAD / HTTP/1.1\r\nHost: plain.test\r\n\r\n")
            assert peer.recv(4_096).startswith(b"HTTP/1.1 200")


SCENARIOS = (page_of_a_small_server, office, full_cookie_jar, scrolling_page, page_that_is_left,
             album, poller_in_go, late_request_in_python, many_tabs)
