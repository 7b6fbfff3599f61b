# SPDX-License-Identifier: Apache-2.0
"""Runs programs under callgrind, and reads their counts."""

import contextlib
import functools
import http.client
import random
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

FAKETIME: str = "/usr/$LIB/faketime/libfaketimeMT.so.1"
SLOW_CLOCK: list[str] = ["env", f"LD_PRELOAD={FAKETIME}", "FAKETIME=+0 x0.01"]
# What it takes to slow the clock is not counted.
WITHOUT_CLOCK: list[str] = ["--toggle-collect=clock_gettime", "--collect-atstart=yes"]
QUIET: list[str] = [f"--{work}-interval=0s" for work in ("probe", "gossip", "push-pull")]


def free_ports(count: int) -> list[int]:
    """Ports below those that the system gives to connections."""
    ports: list[int] = []
    for port in random.sample(range(20000, 32000), 200):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("", port))
            ports.append(port)
    return ports[:count]


def quietly(*command: str | Path) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


@contextlib.contextmanager
def running(command: list[str], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("w") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output)
    try:
        yield process
    except BaseException:
        print(log.read_text(), file=sys.stderr)
        raise
    finally:
        process.kill()
        process.wait()


def wait_until(holds: Callable[[], bool], what: str) -> None:
    """A program starts slowly under valgrind."""
    end = time.monotonic() + 180
    while time.monotonic() < end:
        with contextlib.suppress(ConnectionError):
            if holds():
                return
        time.sleep(0.2)
    raise TimeoutError(what)


def counted(command: list[str], dumps: Path) -> list[str]:
    """The count begins with `callgrind_control --instr=on`; each thread's dump has a file."""
    options = ["--instr-atstart=no", "--separate-threads=yes", f"--callgrind-out-file={dumps}"]
    return ["valgrind", "--quiet", "--tool=callgrind", "--fair-sched=yes", *options, *command]


def stripped(program: str, folder: Path) -> str:
    """Valgrind cannot read all debug information that Swift's linker writes."""
    quietly("strip", "--strip-debug", "-o", folder / "pingd", program)
    return str(folder / "pingd")


def total(dump: Path) -> int:
    return int(re.findall(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[0])


class Nodes:
    """A cluster under callgrind. Its clocks run a hundred times slower, so that a busy machine
    causes no timeout, and work by the clock hardly counts. A quiet node has the real clock instead,
    and neither probes nor gossips."""

    def __init__(
        self,
        program: str,
        folder: Path,
        programs: contextlib.ExitStack,
        size: int,
        has_disks: bool = False,
        is_quiet: bool = False,
        options: tuple[str, ...] = (),
    ) -> None:
        self.folder, self.programs = folder, programs
        pingd = stripped(program, folder)
        free = free_ports(2 * size)
        self.gossip, self.ports = free[:size], free[size:]
        self.mark: bytes = b'"pingd.jobs":"h' if has_disks else b'"state":"alive"'
        self.pids: list[str] = []
        self.dumps: int = 0
        for node in range(size):
            command = [pingd, "--name", f"node{node}", "--bind", f"127.0.0.1:{self.gossip[node]}"]
            command += ["--http", f"127.0.0.1:{self.ports[node]}", *options]
            command += [f"--data-dir={folder}/disk{node}"] if has_disks else []
            command += [f"--join=127.0.0.1:{port}" for port in self.gossip[:node]]
            command += QUIET if is_quiet else []
            command = counted(WITHOUT_CLOCK + command, folder / f"count{node}")
            command = command if is_quiet else SLOW_CLOCK + command
            process = programs.enter_context(running(command, folder / f"log{node}"))
            self.pids.append(str(process.pid))
            wait_until(functools.partial(self.knows, node, node + 1), "a node is missing")
        wait_until(lambda: all(self.knows(node, size) for node in range(size)), "no cluster")

    def connect(self, node: int) -> http.client.HTTPConnection:
        link = http.client.HTTPConnection("127.0.0.1", self.ports[node], timeout=120)
        return self.programs.enter_context(contextlib.closing(link))

    def knows(self, node: int, members: int) -> bool:
        with contextlib.closing(self.connect(node)) as link:
            link.request("GET", "/members")
            return link.getresponse().read().count(self.mark) == members

    def count(self) -> list[int]:
        """The instructions of each node since the last call; the first one begins to count."""
        if not self.dumps:
            quietly("callgrind_control", "--instr=on", *self.pids)
        quietly("callgrind_control", "--dump", *self.pids)
        self.dumps += 1
        files = (self.folder.glob(f"count{node}.{self.dumps}-*") for node in range(len(self.pids)))
        return [sum(map(total, threads)) for threads in files]
