# SPDX-License-Identifier: Apache-2.0
"""Nodes, instances and clients of the service `api`, for main.py and benchmarks/instances.py."""

import contextlib
import itertools
import threading
import time
from dataclasses import dataclass
from pathlib import Path

from lab.network import Network, address
from lab.node import Node, UnixConnection
from lab.waiting import NO_ANSWER, STEP_SECONDS, Broken, check, expect, until
from lab.workspace import Command, Process, Workspace

PROXY = "/services/api/proxy"


def expect_healthy(process: Process) -> None:
    """For `pingctl run`."""
    expect(f"a good check of {process.log.stem}",
           lambda: process.has_said("is healthy at") or process.poll() is not None)
    check(process.poll() is None, f"{process.log.stem} has ended: {process.log.read_text()[-300:]}")


class Host(Node):
    """A node, and the programs beside it."""

    def start_node(self) -> None:
        self.start()
        self.expect_ready()

    def start_beside(self, name: str, command: Command) -> Process:
        return self.space.start(name, [*self.before, *command])

    def run(self, name: str, options: list[str], command: list[str]) -> Process:
        """Starts an instance with its name as its tag."""
        return self.start_beside(
            name, self.pingctl("run", "--service", "api", "--tag", name, *options, "--", *command))

    def services(self, *words: str) -> None:
        self.start_beside(f"services-{words[0]}", self.pingctl("services", *words)).expect_end(0)

    def health(self) -> dict[str, str]:
        """The health of each instance in the cluster, by its tag."""
        instances = self.get("/services/api")["instances"]
        return {",".join(each.get("tags", [])): each["health"] for each in instances}

    def expect_instances(self, names: list[str]) -> None:
        if not until(STEP_SECONDS, lambda: self.health() == dict.fromkeys(names, "healthy")):
            raise Broken(f"{names} should be healthy, but {self.name} lists "
                         f"{self.ask('GET', '/services/api')[1]}")


def start_hosts(space: Workspace, network: Network, pingd: Path, numbers: range,
                has_data: bool = False) -> list[Host]:
    """Their nodes form a cluster."""
    hosts = [Host(space, pingd, f"node{number}", f"{address(number)}:7946",
                  "--service-register", "127.0.0.0/8",
                  *(["--join", address(numbers[0])] if number != numbers[0] else []),
                  *(["--data-dir", space.folder / f"node{number}"] if has_data else []),
                  before=network.on(number))
             for number in numbers]
    for host in hosts:
        host.start_node()
    return hosts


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
