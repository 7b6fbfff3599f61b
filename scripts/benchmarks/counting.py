# SPDX-License-Identifier: Apache-2.0
"""Runs programs under callgrind, and reads their counts."""

import functools
import re
import subprocess
from pathlib import Path

from lab.node import Node, free_ports, new_key
from lab.waiting import expect
from lab.workspace import Workspace

FAKETIME: str = "/usr/$LIB/faketime/libfaketimeMT.so.1"
SLOW_CLOCK: list[str] = ["env", f"LD_PRELOAD={FAKETIME}", "FAKETIME=+0 x0.01"]
# What it takes to slow the clock is not counted.
WITHOUT_CLOCK: list[str] = ["--toggle-collect=clock_gettime", "--collect-atstart=yes"]
# Callgrind counts `rep movsb`, which glibc takes for long copies, once for each byte.
PLAIN_COPIES: str = "GLIBC_TUNABLES=" + ":".join(
    f"glibc.cpu.x86_rep_{kind}_threshold=100000000" for kind in ("movsb", "stosb"))
# A program starts slowly under valgrind.
START_SECONDS: int = 180
QUIET: list[str] = [f"--{work}-interval=0s" for work in ("probe", "gossip", "push-pull")]


def quietly(*command: str | Path) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def counted(dumps: Path) -> list[str]:
    """The words in front of a program that is counted.

    The count begins with `callgrind_control --instr=on`; each thread's dump has a file.
    """
    options = ["--instr-atstart=no", "--separate-threads=yes", f"--callgrind-out-file={dumps}"]
    return ["env", PLAIN_COPIES, "valgrind", "--quiet", "--tool=callgrind", "--fair-sched=yes",
            *options]


def stripped(program: str, folder: Path) -> str:
    """Valgrind cannot read all debug information that Swift's linker writes."""
    quietly("strip", "--strip-debug", "-o", folder / "pingd", program)
    return str(folder / "pingd")


def total(dump: Path) -> int:
    return int(re.findall(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[0])


def calls(dump: Path, function: str) -> int:
    """A dump spells each name once, and then refers to it by its number."""
    text = dump.read_text()
    numbers = re.findall(rf"fn=(\(\d+\)) {function}$", text, re.MULTILINE)
    return sum(int(count) for number in numbers
               for count in re.findall(rf"cfn={re.escape(number)}.*\ncalls=(\d+)", text))


class Nodes:
    """A cluster under callgrind. Its clocks run a hundred times slower, so that a busy machine
    causes no timeout, and work by the clock hardly counts. A quiet node has the real clock instead,
    and neither probes nor gossips."""

    def __init__(
        self,
        space: Workspace,
        program: str,
        size: int,
        has_disks: bool = False,
        is_quiet: bool = False,
        options: tuple[str, ...] = (),
    ) -> None:
        self.folder = folder = space.folder
        pingd = stripped(program, folder)
        free = free_ports(2 * size)
        self.gossip, self.ports = free[:size], free[size:]
        self.has_disks = has_disks
        self.all: list[Node] = []
        self.dumps: int = 0
        key = new_key()
        for number in range(size):
            flags = [*options, f"--key={key}", *(f"--join={node.bind}" for node in self.all)]
            flags += [f"--data-dir={folder}/disk{number}"] if has_disks else []
            flags += QUIET if is_quiet else []
            before = counted(folder / f"count{number}") + WITHOUT_CLOCK
            node = Node(space, pingd, f"node{number}", f"127.0.0.1:{self.gossip[number]}", *flags,
                        before=before if is_quiet else SLOW_CLOCK + before, port=self.ports[number])
            self.all.append(node)
            node.start()
            expect(node.name, functools.partial(self.knows_all, node), START_SECONDS)
        expect("the cluster", lambda: all(map(self.knows_all, self.all)), START_SECONDS)
        self.pids = [str(node.process.pid) for node in self.all]

    def knows_all(self, node: Node) -> bool:
        def is_ready(member: dict) -> bool:
            is_holder = (member.get("meta") or {}).get("pingd.jobs", "").startswith("h")
            return is_holder if self.has_disks else member["state"] == "alive"

        return sum(map(is_ready, node.get("/members")["members"])) == len(self.all)

    def count(self) -> list[int]:
        """The instructions of each node since the last call; the first one begins to count."""
        if not self.dumps:
            quietly("callgrind_control", "--instr=on", *self.pids)
        quietly("callgrind_control", "--dump", *self.pids)
        self.dumps += 1
        files = (self.folder.glob(f"count{node}.{self.dumps}-*") for node in range(len(self.pids)))
        return [sum(map(total, threads)) for threads in files]

    def calls(self, function: str) -> int:
        """How often all nodes have called it, during the last count."""
        return sum(calls(dump, function) for dump in self.folder.glob(f"count*.{self.dumps}-*"))
