# SPDX-License-Identifier: Apache-2.0
"""Puts wrk on the first node while members come and go, and looks for what has leaked."""

import argparse
import itertools
import os
import re
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from lab import REPOSITORY
from lab.node import Node, free_ports
from lab.waiting import check, until
from lab.workspace import Process, Workspace, workspace

STAYING, COMING = ["node0", "node1", "node2", "peer"], 4
# The memory that may stay taken, in KiB.
MOST_GROWTH = 8 * 1024


class Cluster:
    """The members that stay, and those that come and go. Every second one of these is in Go."""

    def __init__(self, space: Workspace, pingd: Path) -> None:
        self.space, self.pingd = space, pingd
        self.gateway = subprocess.check_output(
            ["bash", "-ec", 'pingd=$0; source scripts/benchmarks/build.bash; echo "$gogateway"',
             pingd], cwd=REPOSITORY, text=True).strip()
        size = len(STAYING) + COMING
        ports = free_ports(2 * size)
        self.gossip, self.http = ports[:size], ports[size:]
        self.nodes = [self.start_node(name, place) for place, name in enumerate(STAYING[:3])]
        self.start_in_go("peer", 3)
        self.comers: dict[int, Process] = {}
        self.ends: Counter[signal.Signals] = Counter()

    def start_node(self, name: str, place: int) -> Node:
        join = ["--join", f"127.0.0.1:{self.gossip[0]}"] if place else []
        # The members in Go have no key.
        node = Node(self.space, self.pingd, name, f"127.0.0.1:{self.gossip[place]}", *join,
                    "--gossip-insecure", port=self.http[place])
        node.start()
        if not place:
            node.expect_ready()
        return node

    def start_in_go(self, name: str, place: int) -> Process:
        return self.space.start(name, [
            self.gateway, "-name", name, "-port", str(self.gossip[place]),
            "-http", f"127.0.0.1:{self.http[place]}", "-join", f"127.0.0.1:{self.gossip[0]}",
        ], stdout=subprocess.DEVNULL)

    def come_or_go(self, slot: int, turn: int) -> None:
        """A member that runs is asked to leave, and the next time it is killed."""
        name, place = f"comer{slot}", len(STAYING) + slot
        if process := self.comers.pop(slot, None):
            how = signal.SIGKILL if turn // 2 % 2 else signal.SIGTERM
            process.end(how)
            self.ends[how] += 1
        elif slot % 2:
            self.comers[slot] = self.start_in_go(name, place)
        else:
            self.comers[slot] = self.start_node(name, place).process


def usage(node: Node) -> tuple[int, int]:
    """Its descriptors, and its resident memory in KiB."""
    check(node.is_running, f"{node.name} has ended")
    folder = Path(f"/proc/{node.process.pid}")
    resident = re.findall(r"VmRSS:\s*(\d+)", (folder / "status").read_text())[0]
    return len(os.listdir(folder / "fd")), int(resident)


def show_usage(when: str, node: Node) -> tuple[int, int]:
    descriptors, resident = usage(node)
    print(f"{when}: {descriptors} descriptors, {resident // 1024} MiB resident", flush=True)
    return descriptors, resident


def start_load(space: Workspace, node: Node, name: str, seconds: int) -> list[Process]:
    command = ["wrk", "--threads", "1", "--duration", str(seconds), "--timeout", "15", "--script",
               Path(__file__).with_name("requests.lua"), f"http://{node.api}/", "--connections"]
    return [space.start(f"{name}-members", [*command, "32"]),
            space.start(f"{name}-send", [*command, "16", "--", *STAYING[1:]])]


def faults_of_answers(wrk: Process) -> Iterator[str]:
    report, description = wrk.log.read_text(), (REPOSITORY / "openapi.yaml").read_text()
    print(wrk.log.stem, *re.findall(r"^(?:answers|failed).*", report, re.MULTILINE), sep="\n  ")
    if "\nfailed connect 0 read 0 write 0 timeout 0\n" not in report:
        yield "connections broke"
    for status, code in re.findall(r"^answers ([45]\d\d) (\S+)", report, re.MULTILINE):
        if f"\n        '{status}':" not in description:
            yield f"the status {status} is not in openapi.yaml"
        if not re.search(rf"^ +(- |code: ){code}$", description, re.MULTILINE):
            yield f"the code {code} is not in openapi.yaml"


def faults_of_node(node: Node) -> Iterator[str]:
    check(node.is_running, f"{node.name} has ended")
    log, names = node.log.read_text(), "|".join(STAYING)
    for line in re.findall(rf".*(?: error | critical |member dead .*name=(?:{names})\b).*", log):
        yield f"{node.name} has logged: {line}"
    if suspicions := re.findall(rf"member suspected .*name=({names})\b", log):
        print(f"  {node.name} has suspected {dict(Counter(suspicions))}")
    if not set(STAYING) <= node.states().keys():
        yield f"{node.name} does not list all members that stayed"


def run(options: argparse.Namespace) -> None:
    with workspace("load") as space:
        cluster = Cluster(space, options.pingd)
        first = cluster.nodes[0]
        for node in cluster.nodes:
            node.expect_members(len(STAYING))
        # What the first requests allocate is no leak.
        for wrk in start_load(space, first, "warm-up", 6):
            wrk.expect_end(0)
        time.sleep(2)
        descriptors, resident = show_usage("before", first)
        load = start_load(space, first, "load", options.minutes * 60)
        for turn in itertools.takewhile(lambda _: load[0].poll() is None, itertools.count()):
            cluster.come_or_go(turn % COMING, turn // COMING)
            if turn % 20 == 19:
                show_usage("meanwhile", first)
            time.sleep(1.5)
        load[1].expect_end()
        for process in cluster.comers.values():
            process.end()
        print(f"{cluster.ends[signal.SIGTERM]} members left, and {cluster.ends[signal.SIGKILL]} "
              "were killed")
        faults = [fault for wrk in load for fault in faults_of_answers(wrk)]
        if not until(90, lambda: usage(first)[0] <= descriptors + 2):
            faults.append("descriptors stay open")
        if show_usage("after", first)[1] > resident + MOST_GROWTH:
            faults.append(f"the memory has grown by more than {MOST_GROWTH // 1024} MiB")
        faults += [fault for node in cluster.nodes for fault in faults_of_node(node)]
        check(not faults, "\n  ".join(faults))
    print("nothing is wrong")
