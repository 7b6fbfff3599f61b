# SPDX-License-Identifier: Apache-2.0
"""A pingd, and requests to its API."""

import base64
import contextlib
import http.client
import json
import os
import random
import signal
import socket
import subprocess
from pathlib import Path
from typing import Any

from lab.waiting import STEP_SECONDS, expect
from lab.workspace import Command, Process, Workspace

Body = dict[str, Any] | str | bytes | None


def new_key() -> str:
    return base64.b64encode(os.urandom(32)).decode()


def free_ports(count: int) -> list[int]:
    """Ports below those that the system gives to connections."""
    ports: list[int] = []
    for port in random.sample(range(20000, 32000), count + 200):
        with (socket.socket() as stream, socket.socket(type=socket.SOCK_DGRAM) as datagrams,
              contextlib.suppress(OSError)):
            stream.bind(("", port))
            datagrams.bind(("", port))
            ports.append(port)
    return ports[:count]


class UnixConnection(http.client.HTTPConnection):
    """An API on a unix socket, which no fault of the network reaches."""

    def __init__(self, path: Path) -> None:
        super().__init__("localhost", timeout=60)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self.path))


class Node:
    """Can be started again and again. Changes of `program` and `flags` hold from the next start.

    Its API is on a unix socket, or with `port` on loopback. `before` has the words in front of the
    program, such as those that enter a host.
    """

    def __init__(self, space: Workspace, program: str | Path, name: str, bind: str,
                 *flags: str | Path, before: Command = (), port: int | None = None,
                 token: str = "") -> None:
        self.space, self.program, self.name, self.bind = space, Path(program), name, bind
        self.flags, self.before, self.port, self.token = list(flags), list(before), port, token
        self.socket, self.log = space.folder / f"{name}.sock", space.folder / f"{name}.log"
        self.api = f"127.0.0.1:{port}" if port else f"unix:{self.socket}"
        self.environment = dict(os.environ)
        self.process: Process | None = None

    def start(self) -> None:
        command = [*self.before, self.program, "--name", self.name, "--bind", self.bind,
                   "--http", self.api, *self.flags]
        self.process = self.space.start(self.name, command, stdout=subprocess.DEVNULL,
                                        env=self.environment)

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def send(self, number: signal.Signals) -> None:
        if self.process:
            self.process.send_signal(number)

    def end(self, how: signal.Signals = signal.SIGKILL) -> None:
        if self.process:
            self.process.end(how)

    def connect(self) -> http.client.HTTPConnection:
        if not self.port:
            return UnixConnection(self.socket)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=STEP_SECONDS)

    def ask(self, method: str, path: str, body: Body = None, key: str = "") -> tuple[int, Any]:
        """The status and the body of a response; raises one of NO_ANSWER without one."""
        fields = {"Idempotency-Key": key} if key else {}
        fields |= {"Authorization": f"Bearer {self.token}"} if self.token else {}
        if isinstance(body, dict):
            fields["Content-Type"], body = "application/json", json.dumps(body)
        with contextlib.closing(self.connect()) as connection:
            connection.request(method, path, body, fields)
            response = connection.getresponse()
            is_json = "json" in response.getheader("Content-Type", "")
            return response.status, (json.loads if is_json else bytes.decode)(response.read())

    def call(self, method: str, path: str, body: Body = None) -> Any:
        """The body of a successful response; another status raises ValueError."""
        status, answer = self.ask(method, path, body)
        if status >= 300:
            raise ValueError(f"{path}: {status} {str(answer)[:500]}")
        return answer

    def get(self, path: str) -> Any:
        return self.call("GET", path)

    def pingctl(self, *words: str) -> list[str]:
        """The command of the pingctl that is beside the program."""
        return [str(self.program.with_name("pingctl")), "--url", self.api, *words]

    def states(self) -> dict[str, str]:
        return {member["name"]: member["state"] for member in self.get("/members")["members"]}

    def expect_ready(self) -> None:
        expect(f"{self.name} to be ready", lambda: self.ask("GET", "/readyz")[0] == 200)

    def expect_members(self, count: int) -> None:
        expect(f"{count} living members at {self.name}",
               lambda: self.get("/members")["counts"]["alive"] >= count)
