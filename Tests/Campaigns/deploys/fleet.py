# SPDX-License-Identifier: Apache-2.0
"""Nodes, instances and clients of the service `api`, for main.py and benchmarks/instances.py."""

import contextlib
import itertools
import json
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from kills.cluster import NO_ANSWER, UnixConnection, until
from lab.network import Network, address

PROXY = "/services/api/proxy"
# Far longer than a start, a drain and a stop together.
LIMIT_SECONDS = 90


class Broken(Exception):
    """A step has not had the result that the documentation promises."""


def expect(what: str, holds: Callable[[], Any]) -> None:
    if not until(LIMIT_SECONDS, holds):
        raise Broken(f"waited in vain for {what}")


class Process(subprocess.Popen[bytes]):
    """A program whose output goes to a file."""

    def __init__(self, command: list[str], log: Path) -> None:
        self.log = log
        with open(log, "ab") as file:
            super().__init__(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    def has_said(self, text: str) -> bool:
        return text in self.log.read_text()

    def expect_end(self, code: int | None = None) -> None:
        expect(f"the end of {self.log.stem}", lambda: self.poll() is not None)
        if code not in (None, self.returncode):
            raise Broken(f"{self.log.stem} has ended with {self.returncode}, not with {code}: "
                         + self.log.read_text()[-300:])

    def expect_healthy(self) -> None:
        """For `pingctl run`."""
        expect(f"a good check of {self.log.stem}",
               lambda: self.has_said("is healthy at") or self.poll() is not None)
        if self.poll() is not None:
            raise Broken(f"{self.log.stem} has ended: {self.log.read_text()[-300:]}")


class Host:
    """A network namespace with a node."""

    def __init__(self, fleet: "Fleet", number: int, seed: int, has_data: bool) -> None:
        self.fleet, self.number, self.name = fleet, number, f"node{number}"
        self.socket = fleet.folder / f"{self.name}.sock"
        self.command = [
            str(fleet.pingd), "--name", self.name, "--bind", f"{address(number)}:7946",
            "--http", f"unix:{self.socket}", "--service-register", "127.0.0.0/8",
            *(["--join", address(seed)] if number != seed else []),
            *(["--data-dir", str(fleet.folder / self.name)] if has_data else [])]

    def start(self, name: str, command: list[str]) -> Process:
        process = Process([*self.fleet.network.on(self.number), *command],
                          self.fleet.folder / f"{name}.log")
        self.fleet.processes.append(process)
        return process

    def start_node(self) -> None:
        self.node = self.start(self.name, self.command)
        expect(f"{self.name} to be ready", lambda: self.ask("GET", "/readyz")[0] == 200)

    def pingctl(self, name: str, *words: str) -> Process:
        program = str(self.fleet.pingd.with_name("pingctl"))
        return self.start(name, [program, "--url", f"unix:{self.socket}", *words])

    def run(self, name: str, options: list[str], command: list[str]) -> Process:
        """Starts an instance with its name as its tag."""
        return self.pingctl(name, "run", "--service", "api", "--tag", name, *options,
                            "--", *command)

    def services(self, *words: str) -> None:
        self.pingctl(f"services-{words[0]}", "services", *words).expect_end(0)

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        with contextlib.closing(UnixConnection(self.socket)) as connection:
            connection.request(method, path, body and json.dumps(body))
            response = connection.getresponse()
            return response.status, json.load(response)

    def health(self) -> dict[str, str]:
        """The health of each instance in the cluster, by its tag."""
        instances = self.ask("GET", "/services/api")[1]["instances"]
        return {",".join(each.get("tags", [])): each["health"] for each in instances}

    def expect_instances(self, names: list[str]) -> None:
        if not until(LIMIT_SECONDS, lambda: self.health() == dict.fromkeys(names, "healthy")):
            raise Broken(f"{names} should be healthy, but {self.name} lists "
                         f"{self.ask('GET', '/services/api')[1]}")


class Fleet:
    """Hosts whose nodes form a cluster. `close` ends all that was started on them."""

    def __init__(self, network: Network, pingd: Path, folder: Path) -> None:
        self.network, self.pingd, self.folder = network, pingd, folder
        self.processes: list[Process] = []

    def start(self, numbers: range, has_data: bool = False) -> list[Host]:
        hosts = [Host(self, number, numbers[0], has_data) for number in numbers]
        for host in hosts:
            host.start_node()
        return hosts

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


@dataclass(frozen=True)
class Result:
    """What a client saw of one request; the status is 0 without a whole response."""

    method: str
    path: str
    start: float
    end: float
    status: int
    text: str


def send(connection: UnixConnection, method: str, path: str) -> Result:
    start = time.monotonic()
    try:
        connection.request(method, PROXY + path, b"order" if method == "POST" else None)
        response = connection.getresponse()
        status, text = response.status, response.read().decode()
    except NO_ANSWER as error:
        connection.close()
        status, text = 0, repr(error)
    return Result(method, path, start, time.monotonic(), status, text)


class Clients:
    """Sends GETs and POSTs during a `with` block, each to a path of its own."""

    numbers = itertools.count()

    def __init__(self, sockets: list[Path], pause: float) -> None:
        """Each socket gets a client of each method, which pauses after each response."""
        self.results: list[Result] = []
        self.is_over = threading.Event()
        self.threads = [
            threading.Thread(target=self.run, args=(socket, method, pause), daemon=True)
            for socket in sockets for method in ("GET", "POST")]

    def run(self, socket: Path, method: str, pause: float) -> None:
        with contextlib.closing(UnixConnection(socket)) as connection:
            while not self.is_over.wait(pause):
                self.results.append(send(connection, method, f"/orders/{next(self.numbers)}"))

    def __enter__(self) -> list[Result]:
        for thread in self.threads:
            thread.start()
        return self.results

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()
