# SPDX-License-Identifier: Apache-2.0
"""What operators, applications and clients do to a service. Each action leaves it whole."""

import contextlib
import itertools
import math
import random
import signal
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from deploys.application import CRASHED_CODE, KILLED_CODE, Behaviour
from deploys.checker import LEAST_SAMPLE, Arrival, Episode, Period
from deploys.fleet import PROXY, Host, Result, expect_healthy, send
from lab.node import UnixConnection
from lab.waiting import Broken, expect
from lab.workspace import Process

UNIT_PORT = 3000


@dataclass(frozen=True)
class Version:
    name: str
    process: Process


class Service:
    """One instance on each host, and a front node that only clients ask."""

    def __init__(self, front: Host, hosts: list[Host], has_data: bool, seed: str) -> None:
        self.front, self.hosts, self.has_data = front, hosts, has_data
        self.folder = front.space.folder
        self.chance = random.Random(seed)
        self.numbers = itertools.count(1)
        self.episode = Episode([])
        self.versions = {host: self.start(host) for host in hosts}

    def draw(self, defect: str = "") -> tuple[str, list[str], list[str]]:
        """The name, the options and the command of a new version."""
        name = f"v{next(self.numbers)}"
        self.episode.words.append(f"{name} {defect}".strip())
        options = ["--end-streams", "1s", *self.chance.choice([[], ["--check", "/"]])]
        return name, options, Behaviour.draw(self.chance, defect).command(self.folder, name)

    def start(self, host: Host, *more: str, defect: str = "") -> Version:
        name, options, command = self.draw(defect)
        return Version(name, host.run(name, [*options, "--ttl", "5s", *more], command))

    def expect_whole(self) -> None:
        for version in self.versions.values():
            expect_healthy(version.process)
        self.front.expect_instances([version.name for version in self.versions.values()])

    def expect_gone(self, version: Version, code: int) -> None:
        version.process.expect_end(code)
        if version.process.has_said("still open"):
            raise Broken(f"the drain of {version.name} has not ended")

        def has_ended() -> bool:
            try:
                pid = (self.folder / f"{version.name}.pid").read_text()
                return not pid or ") Z " in Path("/proc", pid, "stat").read_text()
            except FileNotFoundError:
                return True
        expect(f"the end of the application {version.name}", has_ended)

    def arrivals(self) -> list[Arrival]:
        lines = (self.folder / "arrivals").read_text().split("\n")[:-1]
        return [Arrival(float(at), *rest) for at, *rest in map(str.split, lines)]

    def request(self, method: str, path: str) -> Result:
        with contextlib.closing(UnixConnection(self.front.socket)) as connection:
            return send(connection, method, f"{path}/{next(self.numbers)}")

    @contextlib.contextmanager
    def long_requests(self) -> Iterator[None]:
        """Keeps streams open during the block, and slow POSTs at its start."""
        with contextlib.ExitStack() as streams, ThreadPoolExecutor() as pool:
            for _ in range(self.chance.choice([0, 6])):
                stream = UnixConnection(self.front.socket)
                streams.callback(stream.close)
                stream.request("GET", f"{PROXY}/stream/{next(self.numbers)}")
            posts = [pool.submit(self.request, "POST", "/slow/1.5") for _ in self.hosts]
            time.sleep(0.1)
            try:
                yield
            finally:
                self.episode.results += [post.result() for post in posts]

    def crash(self, host: Host, process: Process) -> None:
        start = time.monotonic()
        process.kill()
        process.wait()
        self.episode.crashes.append(Period(self.versions[host].name, start, time.monotonic()))

    def replace(self, host: Host) -> None:
        old = self.versions[host]
        with self.long_requests():
            self.versions[host] = self.start(host, "--replace")
            self.expect_gone(old, 0)

    def replace_everywhere(self, _: Host) -> None:
        old = self.versions
        self.versions = {host: self.start(host, "--replace") for host in self.hosts}
        for version in old.values():
            self.expect_gone(version, 0)

    def replace_twice_during_restart(self, host: Host) -> None:
        old = [self.versions[host], self.start(host, "--replace")]
        expect("the start of a version", lambda: old[1].process.has_said("Behaviour"))
        self.versions[host] = self.start(host, "--replace")
        time.sleep(self.chance.uniform(0, 1))
        self.chance.choice([self.restart_node, self.kill_node])(host)
        for version in old:
            self.expect_gone(version, 0)

    def replace_by_unit_and_back(self, host: Host) -> None:
        name, options, command = self.draw()
        unit = host.start_beside(name, ["env", f"PORT={UNIT_PORT}", *command])
        host.services("add", f"api/{name}", f"http://127.0.0.1:{UNIT_PORT}", "--replace",
                      "--tag", name, *options)
        self.episode.drains.append(Period(self.versions[host].name, time.monotonic(), math.inf))
        self.expect_gone(self.versions[host], 0)
        self.versions[host] = self.start(host, "--replace")
        expect(f"the removal of {name}",
               lambda: host.ask("GET", f"/services/api/instances/{name}")[0] == 404)
        unit.kill()
        unit.wait()

    def deploy_broken_version(self, host: Host) -> None:
        defect = self.chance.choice(["crashes", "hangs", "answers 500"])
        wait, code = ("1m", CRASHED_CODE) if defect == "crashes" else ("3s", 1)
        self.expect_gone(self.start(host, "--replace", "--wait", wait, defect=defect), code)

    def stop_and_start(self, host: Host) -> None:
        with self.long_requests():
            self.versions[host].process.terminate()
            self.expect_gone(self.versions[host], 0)
        self.versions[host] = self.start(host)

    def kill_pingctl(self, host: Host) -> None:
        self.crash(host, self.versions[host].process)
        self.expect_gone(self.versions[host], -signal.SIGKILL)
        self.versions[host] = self.start(host)

    def drain_and_resume(self, host: Host) -> None:
        with self.long_requests():
            host.services("drain", "api", "--end-streams", "1s",
                          *(["--persist"] if self.has_data else []))
            start = time.monotonic()
        if self.has_data:
            self.restart_node(host)
        self.reload(host)
        self.episode.drains.append(Period(self.versions[host].name, start, time.monotonic()))
        host.services("resume", "api")

    def reload(self, host: Host) -> None:
        for each in (host, self.front):
            each.send(signal.SIGHUP)
        time.sleep(1)

    def restart_node(self, host: Host) -> None:
        host.process.terminate()
        host.process.expect_end(0)
        host.start_node()

    def kill_node(self, host: Host) -> None:
        self.crash(host, host.process)
        time.sleep(self.chance.uniform(0, 2))
        host.start_node()

    def answer_errors(self, host: Host) -> None:
        name = self.versions[host].name
        (self.folder / f"{name}.errors").touch()
        start = time.monotonic()
        expect("more requests",
               lambda: sum(each.at > start for each in self.arrivals()) > 2 * LEAST_SAMPLE)
        self.episode.errors = Period(name, start, time.monotonic())
        (self.folder / f"{name}.errors").unlink()

    def send_slow_request(self, _: Host) -> None:
        self.episode.results.append(self.request("GET", f"/slow/{self.chance.randint(3, 12)}"))

    def send_request_that_kills(self, _: Host) -> None:
        result = self.request(self.chance.choice(["GET", "POST"]), "/kill")
        victims = {each.instance: each.at for each in self.arrivals() if each.path == result.path}
        for host, version in self.versions.copy().items():
            if at := victims.get(version.name):
                self.episode.crashes.append(Period(version.name, at, at))
                self.expect_gone(version, KILLED_CODE)
                self.versions[host] = self.start(host)


ACTIONS = [
    Service.replace, Service.replace_everywhere, Service.replace_twice_during_restart,
    Service.replace_by_unit_and_back, Service.deploy_broken_version, Service.stop_and_start,
    Service.kill_pingctl, Service.drain_and_resume, Service.reload, Service.restart_node,
    Service.kill_node, Service.answer_errors, Service.send_slow_request,
    Service.send_request_that_kills]
