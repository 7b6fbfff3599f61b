# SPDX-License-Identifier: Apache-2.0
"""Counts how often two nodes with a key together copy each byte of a large body."""

import contextlib
import http.client
import http.server
import os
import sys
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from counting import quietly
from lab.node import Node, free_ports, new_key
from lab.waiting import STEP_SECONDS, expect
from lab.workspace import workspace

BLOCK: bytes = os.urandom(1 << 20)
BLOCKS: int = 256
HOST: str = "files.example"


@dataclass(frozen=True)
class Load:
    title: str
    method: str
    options: tuple[str, ...] = ()


LOADS: list[Load] = [
    Load("down", "GET"),
    Load("up, with --public-buffer 0", "PUT", ("--public-buffer=0",)),
    Load("up, through a file", "PUT"),
]


class Application(http.server.BaseHTTPRequestHandler):
    """The path is the number of blocks."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.respond(int(self.path[1:]))

    def do_PUT(self) -> None:
        for _ in range(int(self.path[1:])):
            self.rfile.read(len(BLOCK))
        self.respond(0)

    def respond(self, blocks: int) -> None:
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % (blocks * len(BLOCK)))
        for _ in range(blocks):
            self.wfile.write(BLOCK)


@contextlib.contextmanager
def application() -> Iterator[int]:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Application) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_port
        server.shutdown()


def transfer(method: str, port: int, blocks: int) -> bool:
    sent = [BLOCK] * blocks if method == "PUT" else []
    fields = {"Host": HOST, "Content-Length": str(len(sent) * len(BLOCK))}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, STEP_SECONDS)) as link:
        link.request(method, f"/{blocks}", sent, fields)
        response = link.getresponse()
        while response.read(len(BLOCK)):
            pass
        return response.status == 200


def count(load: Load, program: str) -> float:
    with application() as served, workspace("bench") as space:
        library, copied = space.folder / "copied.so", space.folder / "copied"
        source = Path(__file__).with_name("copied.c")
        quietly("cc", "-O2", "-fno-builtin", "-shared", "-fPIC", source, "-o", library)
        copied.write_bytes(bytes(8))
        before = ["env", f"LD_PRELOAD={library}", f"COPIED={copied}"]
        first, second, public = (f"127.0.0.1:{port}" for port in free_ports(3))
        key = f"--key={new_key()}"
        Node(space, program, "gateway", first, key, f"--public-listen={public}",
             f"--publish={HOST}=files", *load.options, before=before).start()
        Node(space, program, "host", second, key, f"--join={first}",
             f"--service=files=http://127.0.0.1:{served}", before=before).start()
        port = int(public.split(":")[1])
        expect("a transfer to succeed", lambda: transfer(load.method, port, 1))
        earlier = int.from_bytes(copied.read_bytes(), sys.byteorder)
        if not transfer(load.method, port, BLOCKS):
            raise RuntimeError("a transfer has failed")
        later = int.from_bytes(copied.read_bytes(), sys.byteorder)
        return (later - earlier) / (BLOCKS * len(BLOCK))
