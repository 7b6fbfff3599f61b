# SPDX-License-Identifier: Apache-2.0
"""Both ends of a download, an upload and small requests, for distance.py.

    transfers.py serve HOST PORT
    transfers.py measure HOST PORT PATH-PREFIX ROUND-TRIP-SECONDS
"""

import http.client
import http.server
import json
import os
import statistics
import sys
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor

# The start of a transfer has a figure of its own, because windows grow in it.
START_SECONDS, STEADY_SECONDS = 2, 4
BLOCK = os.urandom(1 << 16)


def blocks() -> Iterator[bytes]:
    end = time.monotonic() + START_SECONDS + STEADY_SECONDS
    while time.monotonic() < end:
        yield BLOCK


def rates(pieces: Iterable[bytes]) -> dict[str, float]:
    """Reads a body; returns the MB/s of its start and of the rest."""
    steady, early, late = time.monotonic() + START_SECONDS, 0, 0
    for piece in pieces:
        if time.monotonic() < steady:
            early += len(piece)
        else:
            late += len(piece)
    return {"start-rate": early / START_SECONDS / 1e6,
            "rate": late / (time.monotonic() - steady) / 1e6}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        if self.path != "/large":
            self.respond(b"ok")
            return
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        for block in blocks():
            self.wfile.write(b"%x\r\n%b\r\n" % (len(block), block))
        self.wfile.write(b"0\r\n\r\n")

    def do_POST(self) -> None:
        self.respond(json.dumps(rates(iter(self.read_chunk, b""))).encode())

    def read_chunk(self) -> bytes:
        chunk = self.rfile.read(int(self.rfile.readline(), 16))
        self.rfile.readline()
        return chunk

    def respond(self, body: bytes) -> None:
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))


class Client:
    """One connection, which is open before a measurement begins."""

    def __init__(self, host: str, port: int, prefix: str) -> None:
        self.connection, self.prefix = http.client.HTTPConnection(host, port, timeout=60), prefix
        self.time_small_request()

    def ask(self, path: str, body: Iterator[bytes] | None = None) -> http.client.HTTPResponse:
        self.connection.request("POST" if body else "GET", self.prefix + path, body)
        response = self.connection.getresponse()
        if response.status != 200:
            sys.exit(f"bench: {path}: {response.status} {response.read(500)!r}")
        return response

    def time_small_request(self) -> float:
        begun = time.monotonic()
        self.ask("/small").read()
        return time.monotonic() - begun

    def download(self) -> dict[str, float]:
        response = self.ask("/large")
        return rates(iter(lambda: response.read(len(BLOCK)), b""))


def measure(host: str, port: int, prefix: str, round_trip: float) -> None:
    large, small = Client(host, port, prefix), Client(host, port, prefix)
    trips: list[float] = []
    with ThreadPoolExecutor() as pool:
        download = pool.submit(large.download)
        while not download.done():
            trips.append(small.time_small_request() / round_trip)
            time.sleep(0.03)
    figures = {"download": download.result(),
               "beside": {"median": statistics.median(trips), "slowest": max(trips)},
               "upload": json.load(large.ask("/large", blocks()))}
    for name, numbers in figures.items():
        for what, number in numbers.items():
            print(f"{name}-{what} {number:.2f}")


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        http.server.ThreadingHTTPServer((sys.argv[2], int(sys.argv[3])), Handler).serve_forever()
    else:
        measure(sys.argv[2], int(sys.argv[3]), sys.argv[4], float(sys.argv[5]))
