# SPDX-License-Identifier: Apache-2.0
"""Measures the longest pause of a queue whose first holder's disk hangs, or fills up.

    sick.py PROGRAM

queues.bash runs this file.
"""

import contextlib
import itertools
import json
import math
import sys
import threading
import time
from collections.abc import Callable

from hosts import Hosts, hosts_of
from lab.network import Network
from lab.node import Node
from lab.sickness import Disk
from lab.waiting import NO_ANSWER, expect

HOSTS = 3
# A full disk need not refuse the first write, so jobs must flow for a while after the fault.
FAULT_SECONDS, PATIENCE_SECONDS = 12, 30


class Flow:
    """A producer and a worker at each of some nodes. They wait for each response."""

    def __init__(self, nodes: list[Node]) -> None:
        self.numbers, self.is_stopped = itertools.count(), False
        # When each job was confirmed with two copies, and when it was first acknowledged.
        self.confirmed: dict[str, float] = {}
        self.finished: dict[str, float] = {}
        for node, step in itertools.product(nodes, (self.produce, self.work)):
            threading.Thread(target=self.repeat, args=(step, node), daemon=True).start()

    def repeat(self, step: Callable[[Node], None], node: Node) -> None:
        while not self.is_stopped:
            with contextlib.suppress(*NO_ANSWER):
                step(node)
            time.sleep(0.02)

    def produce(self, node: Node) -> None:
        text = f"{next(self.numbers):0100}"
        node.call("POST", "/queues/q0/jobs?minCopies=2", json.dumps({"text": text}).encode())
        self.confirmed[text] = time.monotonic()

    def work(self, node: Node) -> None:
        if jobs := node.call("POST", "/queues/q0/lease?limit=10&wait=10s&lease=2s")["jobs"]:
            tokens = {"tokens": [job["token"] for job in jobs]}
            node.call("POST", "/queues/q0/ack", json.dumps(tokens).encode())
            for job in jobs:
                self.finished.setdefault(job["text"], time.monotonic())

    def longest_pause(self) -> float:
        """Watches from now on. The pause is infinite if it does not end in time."""
        begin = time.monotonic()
        events = self.confirmed, self.finished
        time.sleep(FAULT_SECONDS)
        while any(max(list(times.values())) < begin + FAULT_SECONDS for times in events):
            if time.monotonic() > begin + PATIENCE_SECONDS:
                return math.inf
            time.sleep(0.1)
        return max(later - earlier for times in events
                   for earlier, later in itertools.pairwise(sorted(list(times.values())))
                   if later > begin)


def measure(hosts: Hosts, program: str, fault: str, disks: list[Disk]) -> float:
    nodes: list[Node] = []
    for host, disk in enumerate(disks):
        nodes.append(hosts.start_node(host, 0, [program, "--data-dir", str(disk.path / "data")]))
        for node in nodes:
            node.expect_members(len(nodes))

    def holders() -> set[tuple[str, ...]]:
        return {tuple(node.get("/queues/q0")["holders"]) for node in nodes}

    expect("the same two holders", lambda: [len(names) for names in holders()] == [2])
    first = next(node for node in nodes if node.name == holders().pop()[0])
    flow = Flow([node for node in nodes if node is not first])
    expect("jobs to flow", lambda: len(flow.finished) > 100)
    disk = disks[nodes.index(first)]
    with disk.hanging() if fault == "hang" else disk.full():
        pause = flow.longest_pause()
    flow.is_stopped = True
    return pause


def main() -> None:
    network = Network(HOSTS)
    for fault in "hang", "full":
        with hosts_of(network) as hosts, contextlib.ExitStack() as mounts:
            disks = [mounts.enter_context(contextlib.closing(
                Disk(hosts.folder / f"image{host}", hosts.folder / f"disk{host}")))
                for host in range(HOSTS)]
            print(f"{fault}-gap {measure(hosts, sys.argv[1], fault, disks):.3f}", flush=True)


if __name__ == "__main__":
    main()
