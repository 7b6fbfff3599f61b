# SPDX-License-Identifier: Apache-2.0
"""Measures a client of an empty queue while its first holder restarts with the keys of old jobs.

    holder_restart.py PROGRAM KEYS

queues.bash runs this file. It prints milliseconds for rounds, and seconds for `wait --well`.
"""

import http.client
import json
import math
import os
import signal
import statistics
import sys
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from lab.node import Node, free_ports
from lab.waiting import NO_ANSWER, check, expect
from lab.workspace import Workspace, workspace

NODES: int = 3
BATCH: int = 1000
# The client's rounds are timed for so long before the restart, and at least so long after it.
USUAL_SECONDS, WATCHED_SECONDS = 10, 30
PATIENCE_SECONDS: int = 300


class Client:
    """A producer and a worker on one connection, which repeat a request that fails."""

    def __init__(self, node: Node) -> None:
        self.link: http.client.HTTPConnection = node.connect()
        self.is_replayed: bool = False

    def post(self, route: str, body: dict[str, Any] | None = None, key: str = "") -> Any:
        fields = {"Content-Type": "application/json"} | ({"Idempotency-Key": key} if key else {})
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                self.link.request("POST", f"/queues/q0/{route}", body and json.dumps(body), fields)
                response = self.link.getresponse()
                answer = json.load(response)
                if response.status == 200:
                    self.is_replayed = response.getheader("Idempotency-Replayed") == "true"
                    return answer
                check(response.status >= 500, f"{route}: {answer}")
            except NO_ANSWER as error:
                answer = repr(error)
                self.link.close()
            check(time.monotonic() < end, f"{route}: {answer}")
            time.sleep(0.01)

    def finish(self, ids: set[str], lease: str) -> None:
        """Leases and acknowledges until it has had these jobs."""
        end = time.monotonic() + PATIENCE_SECONDS
        while ids:
            check(time.monotonic() < end, f"{len(ids)} confirmed jobs have not reached the worker")
            if jobs := self.post(f"lease?limit={len(ids)}&wait=10s&lease={lease}")["jobs"]:
                self.post("ack", {"tokens": [job["token"] for job in jobs]})
                ids -= {job["id"] for job in jobs}

    def add_batch(self, number: int) -> set[str]:
        """Jobs with different options form no series, so each has a row, as a single job has."""
        jobs = [{"json": {"order": number * BATCH + index}, "ttl": f"{90_000 + index}s"}
                for index in range(BATCH)]
        return set(self.post("batch", {"jobs": jobs}, f"batch-{number}")["ids"])

    def rounds(self, is_over: Callable[[], bool]) -> list[float]:
        """The seconds of each round, in which one job is added, leased and acknowledged."""
        seconds: list[float] = []
        while not is_over():
            begin, key = time.monotonic(), str(uuid.uuid4())
            self.finish(set(self.post("jobs", {"json": {"order": key}}, key)["ids"]), "5s")
            seconds.append(time.monotonic() - begin)
        return seconds


def wait_until_well(node: Node) -> bool:
    command = node.pingctl("wait", "--well", "--timeout", f"{PATIENCE_SECONDS}s")
    return node.space.start("wait", command).wait() == 0


def restart(node: Node) -> float:
    """Returns the seconds from the new start until all is well, once the watch has ended."""
    node.end(signal.SIGTERM)
    begin = time.monotonic()
    node.start()
    seconds = time.monotonic() - begin if wait_until_well(node) else math.inf
    time.sleep(max(0, WATCHED_SECONDS - seconds))
    return seconds


def stretches(rounds: list[float]) -> list[float]:
    """The mean of each run of rounds that takes a second; a rest belongs to the last run."""
    runs: list[list[float]] = [[]]
    for seconds in rounds:
        if sum(runs[-1]) >= 1:
            runs.append([])
        runs[-1].append(seconds)
    if len(runs) > 1 and sum(runs[-1]) < 1:
        runs[-2:] = [runs[-2] + runs[-1]]
    return [statistics.fmean(run) for run in runs]


def are_idle(nodes: list[Node]) -> bool:
    """Whether the nodes together take less than a twentieth of a core for two seconds."""
    def cpu_seconds() -> float:
        files = (Path(f"/proc/{node.process.pid}/stat") for node in nodes)
        rows = (file.read_text().rpartition(")")[2].split() for file in files)
        return sum(int(row[11]) + int(row[12]) for row in rows) / os.sysconf("SC_CLK_TCK")

    before = cpu_seconds()
    time.sleep(2)
    return cpu_seconds() - before < 0.1


def start_cluster(space: Workspace, program: str) -> list[Node]:
    """Returns the first holder, the second one, and the third node."""
    nodes: list[Node] = []
    ports = free_ports(2 * NODES)
    for number in range(NODES):
        flags = [f"--data-dir={space.folder}/disk{number}", *(f"--join={n.bind}" for n in nodes)]
        nodes.append(Node(space, program, f"node{number}", f"127.0.0.1:{ports[number]}", *flags,
                          port=ports[NODES + number]))
        nodes[-1].start()
        for node in nodes:
            node.expect_members(len(nodes))
    check(wait_until_well(nodes[0]), "the new cluster is not well")

    def holders() -> set[tuple[str, ...]]:
        return {tuple(node.get("/queues/q0")["holders"]) for node in nodes}

    expect("the same two holders", lambda: [len(names) for names in holders()] == [2])
    names = holders().pop()
    return sorted(nodes, key=lambda node: (*names, node.name).index(node.name))


def main() -> None:
    program, batches = sys.argv[1], int(sys.argv[2]) // BATCH
    with workspace("bench") as space:
        first, _, third = nodes = start_cluster(space, program)
        client = Client(first)
        for number in range(batches):
            client.finish(client.add_batch(number), "10m")
        # Work that is left from those jobs would make the usual round look slower.
        expect("idle nodes", lambda: are_idle(nodes), PATIENCE_SECONDS)
        client, end = Client(third), time.monotonic() + USUAL_SECONDS
        before = client.rounds(lambda: time.monotonic() > end)
        with ThreadPoolExecutor() as pool:
            until_well = pool.submit(restart, first)
            after = client.rounds(until_well.done)
        client.add_batch(batches - 1)
        check(client.is_replayed, "the holders have forgotten the key of the last batch")
    for name, seconds in [("usual", statistics.median(stretches(before))),
                          ("stretch-before", max(stretches(before))),
                          ("stretch", max(stretches(after))),
                          ("round-before", max(before)), ("round", max(after))]:
        print(f"{name} {seconds * 1000:.3f}")
    print(f"well {until_well.result():.3f}")


if __name__ == "__main__":
    main()
