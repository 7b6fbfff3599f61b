# SPDX-License-Identifier: Apache-2.0
"""An application whose behaviour the campaign draws. It listens on PORT.

    application.py FOLDER NAME BEHAVIOUR

Each request adds "TIME NAME METHOD PATH" to FOLDER/arrivals. While FOLDER/NAME.errors exists, all
but the check get 500 at once. /slow/SECONDS/ID takes that long, /kill/ID ends the process, and
/stream/ID never ends.
"""

import http.server
import json
import os
import random
import signal
import sys
import time
from dataclasses import asdict, dataclass
from pathlib import Path

KILLED_CODE = 70
CRASHED_CODE = 3


@dataclass(frozen=True)
class Behaviour:
    start_seconds: float
    stop_seconds: float
    response_seconds: float
    idle_seconds: float
    # As gunicorn by default: one request at a time, and a connection for each.
    has_one_worker: bool
    # As gunicorn too: the port accepts connections while the application loads.
    listens_early: bool
    # What keeps it from getting healthy: "crashes", "hangs" or "answers 500".
    defect: str = ""

    @classmethod
    def draw(cls, chance: random.Random, defect: str = "") -> "Behaviour":
        # Most times are short, so that a minute has many deploys.
        start, stop = (round(10 * chance.random() ** 4, 2) for _ in range(2))
        return cls(start, stop, chance.choice([0, 0.02, 0.1]), chance.choice([2, 5, 75]),
                   chance.random() < 0.5, chance.random() < 0.5, defect)

    def command(self, folder: Path, name: str) -> list[str]:
        return [sys.executable, "-B", __file__, str(folder), name, json.dumps(asdict(self))]


def handler(folder: Path, name: str, behaviour: Behaviour) -> type:
    arrivals = os.open(folder / "arrivals", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.0" if behaviour.has_one_worker else "HTTP/1.1"
        timeout = behaviour.idle_seconds

        def do_GET(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.path == "/":
                return self.respond(500 if behaviour.defect else 200)
            os.write(arrivals, f"{time.monotonic()} {name} {self.command} {self.path}\n".encode())
            kind, argument = self.path.split("/")[1:3]
            if behaviour.defect or (folder / f"{name}.errors").exists():
                return self.respond(500)
            if kind == "kill":
                os._exit(KILLED_CODE)
            if kind == "stream" and not behaviour.has_one_worker:
                self.stream()
            time.sleep(float(argument) if kind == "slow" else behaviour.response_seconds)
            self.respond(200)

        do_POST = do_GET

        def respond(self, status: int) -> None:
            self.wfile.write(f"{self.protocol_version} {status} -\r\n"
                             f"Content-Length: {len(name)}\r\n\r\n{name}".encode())

        def stream(self) -> None:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"
                             b"Transfer-Encoding: chunked\r\n\r\n")
            while True:
                self.wfile.write(b"9\r\ndata: 1\n\n\r\n")
                time.sleep(0.2)

    return Handler


def main() -> None:
    folder, name, behaviour = Path(sys.argv[1]), sys.argv[2], Behaviour(**json.loads(sys.argv[3]))
    print(behaviour, flush=True)
    (folder / f"{name}.pid").write_text(str(os.getpid()))
    # SIGTERM closes all connections at once, so that only the drain protects open requests.
    signal.signal(signal.SIGTERM,
                  lambda *_: os.execvp("sleep", ["sleep", str(behaviour.stop_seconds)]))
    if behaviour.defect == "crashes":
        sys.exit(CRASHED_CODE)
    loading = 3600 if behaviour.defect == "hangs" else behaviour.start_seconds
    kind = http.server.HTTPServer if behaviour.has_one_worker else http.server.ThreadingHTTPServer
    kind.request_queue_size = 128
    time.sleep(0 if behaviour.listens_early else loading)
    server = kind(("127.0.0.1", int(os.environ["PORT"])), handler(folder, name, behaviour))
    time.sleep(loading if behaviour.listens_early else 0)
    server.serve_forever()


if __name__ == "__main__":
    main()
