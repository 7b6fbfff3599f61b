# SPDX-License-Identifier: Apache-2.0
"""Measures bodies, batches and a durable backlog between two sites that are 80 ms apart.

    distance.py [PROGRAM [PART...]]

Without PROGRAM, bodies go straight to the application. The parts are bodies, batches and backlogs.
networks.bash runs this file.

A router holds each packet for 40 ms in each direction, and a second series limits the link to 50
Mbit/s. A body is sent for 6 s, and its first 2 s are left out of the rate. A request at the start
of a download is slow, because it shares the connection and waits for TCP's slow start.
"""

import base64
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from hosts import APPLICATION_PORT, Hosts, hosts_of, script
from lab.network import Network, address
from lab.node import Node
from lab.waiting import expect

NEAR, FAR = 0, 1
ROUND_TRIP_MILLISECONDS = 80
LIMITED_MEGABITS = 50
PROXY_PORT = 8080
# Batches that are sent at once.
SENDERS = 4
SEND_SECONDS, DRAIN_SECONDS = 3, 5


@dataclass(frozen=True)
class Size:
    name: str
    payload_bytes: int
    # Messages in a batch, and in a backlog.
    lines: int
    backlog: int

    def batch(self, recipient: Node) -> bytes:
        texts = (base64.b64encode(os.urandom(self.payload_bytes * 3 // 4)).decode()
                 for _ in range(self.lines))
        return "\n".join(json.dumps({"to": recipient.name, "text": t}) for t in texts).encode()

    def figures(self, kind: str, per_second: float) -> Iterator[str]:
        yield f"{kind}-{self.name}-rate {per_second:.0f}"
        yield f"{kind}-{self.name}-byte-rate {per_second * self.payload_bytes / 1e6:.2f}"


SIZES = [Size("small", 24, 10_000, 100_000), Size("large", 10_000, 100, 10_000)]


def start_pair(hosts: Hosts, program: str, has_data: bool = False) -> list[Node]:
    nodes: list[Node] = []
    for host in NEAR, FAR:
        flags = ["--proxy-listen", f"127.0.0.1:{PROXY_PORT}"]
        flags += ["--data-dir", str(hosts.folder / f"data{host}")] if has_data else []
        nodes.append(hosts.start_node(host, NEAR, [program, *flags]))
        for node in nodes:
            node.expect_members(len(nodes))
    return nodes


def measure_bodies(network: Network, program: str) -> Iterator[str]:
    with hosts_of(network) as hosts:
        hosts.start(FAR, script("transfers.py", "serve", address(FAR), APPLICATION_PORT))
        expect("the application", lambda: subprocess.check_output(
            [*network.on(FAR), "ss", "-Hltn", f"sport = {APPLICATION_PORT}"]))
        target = address(FAR), APPLICATION_PORT, ""
        if program:
            target = "127.0.0.1", PROXY_PORT, f"/proxy/{start_pair(hosts, program)[FAR].name}"
        client = script("transfers.py", "measure", *target, ROUND_TRIP_MILLISECONDS / 1000)
        yield from subprocess.check_output([*network.on(NEAR), *client], text=True).splitlines()


def send_batches(sender: Node, batch: bytes, seconds: float) -> float:
    """Returns the messages that were delivered per second."""
    def repeat(_: int) -> int:
        delivered = 0
        while time.monotonic() < begun + seconds:
            answer = sender.call("POST", "/send/batch?wait=delivered&timeout=50s", batch)
            if answer["delivered"] != answer["messages"]:
                sys.exit(f"bench: a batch was not delivered: {answer['results'][0]}")
            delivered += answer["delivered"]
        return delivered

    begun = time.monotonic()
    with ThreadPoolExecutor(SENDERS) as pool:
        return sum(pool.map(repeat, range(SENDERS))) / (time.monotonic() - begun)


def measure_batches(network: Network, program: str) -> Iterator[str]:
    with hosts_of(network) as hosts:
        near, far = start_pair(hosts, program)
        for size in SIZES:
            batch = size.batch(far)
            # Lets the windows grow.
            send_batches(near, batch, 1)
            yield from size.figures("batches", send_batches(near, batch, SEND_SECONDS))


def drain(sender: Node, backlog: int) -> float:
    """Returns the messages per second that leave the outbox, from the first confirmation on."""
    samples: list[tuple[float, int]] = []
    deadline, waiting = time.monotonic() + 90, backlog
    while waiting and time.monotonic() < deadline:
        time.sleep(0.02)
        waiting = sender.get("/outbox")["messages"]
        if waiting < backlog:
            samples.append((time.monotonic(), waiting))
            deadline = samples[0][0] + DRAIN_SECONDS
    if len(samples) < 2:
        sys.exit(f"bench: the outbox was not seen to drain; {waiting} messages wait")
    return (samples[0][1] - waiting) / (samples[-1][0] - samples[0][0])


def measure_backlogs(network: Network, program: str) -> Iterator[str]:
    for size in SIZES:
        with hosts_of(network) as hosts:
            near, far = start_pair(hosts, program, has_data=True)
            far.end(signal.SIGTERM)
            batch = size.batch(far)
            for _ in range(size.backlog // size.lines):
                near.call("POST", "/send/batch?durable=true", batch)
            far.start()
            yield from size.figures("backlog", drain(near, size.backlog))


PARTS = {"bodies": measure_bodies, "batches": measure_batches, "backlogs": measure_backlogs}


def main() -> None:
    program, *parts = sys.argv[1:] or ["", "bodies"]
    network = Network(2)
    network.impair("distance", [f"{NEAR},{FAR}"] * 2, "both", "delay", ROUND_TRIP_MILLISECONDS // 2)
    for link in "unlimited", "limited":
        for host in NEAR, FAR:
            network.allow_large_packets(host)
            if link == "limited":
                network.limit_rate(host, 1000 * LIMITED_MEGABITS, ROUND_TRIP_MILLISECONDS)
        for part in parts or PARTS:
            for figure in PARTS[part](network, program):
                print(f"{link}-{figure}", flush=True)


if __name__ == "__main__":
    main()
