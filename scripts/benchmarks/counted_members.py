# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions that one changed member costs a node, among few and among many.

This script plays the other members, each with pingd's tags and an instance of one service. After
each change it asks for the catalogue, so that work on demand counts too. A round without changes is
subtracted.
"""

import http.client
import json
import random
import socket
import time

from counting import Nodes
from lab.node import free_ports
from lab.waiting import expect
from lab.workspace import workspace

SIZES: tuple[int, int] = (100, 5000)
KINDS: tuple[str, ...] = ("a changed tag", "a join", "a leave")
CHANGES: int = 20
# The lowest count of these rounds counts; a self-check, which comes by the clock, spoils one.
ROUNDS: int = 3
ALIVE, DEAD = b"\4", b"\5"


def packed(value: int | str | bytes | dict[str, int | str | bytes]) -> bytes:
    """The part of MessagePack that these messages need."""
    if isinstance(value, int):
        return b"\xce" + value.to_bytes(4)
    if isinstance(value, dict):
        pairs = (packed(key) + packed(item) for key, item in value.items())
        return bytes([0x80 + len(value)]) + b"".join(pairs)
    raw = value.encode() if isinstance(value, str) else value
    return b"\xda" + len(raw).to_bytes(2) + raw


class Cluster:
    """The members that a node hears of."""

    def __init__(self, nodes: Nodes, wire: socket.socket) -> None:
        self.nodes, self.wire = nodes, wire
        self.link = nodes.all[0].connect()
        self.last: int = 9000
        self.port: int = free_ports(1)[0]
        self.tags: dict[str, object] = json.loads(self.get("/members/node0"))["meta"]
        self.tags |= {"role": "web", "pingd.svc": "shop:hfit000000:80"}

    def get(self, path: str) -> bytes:
        self.link.request("GET", path)
        return self.link.getresponse().read()

    def tell(self, number: int, incarnation: int, has_left: bool = False) -> None:
        name = f"member-{number:05}.example"
        message: dict[str, int | str | bytes] = {"Incarnation": incarnation, "Node": name}
        if has_left:
            message["From"] = name
        else:
            message |= {"Addr": bytes([127, 1, number // 250, 1 + number % 250]), "Port": self.port}
            message["Meta"] = json.dumps({**self.tags, "build": f"{number}.{incarnation}"})
            message["Vsn"] = bytes([1, 5, 2, 0, 0, 0])
        packet = (DEAD if has_left else ALIVE) + packed(message)
        self.wire.sendto(packet, ("127.0.0.1", self.nodes.gossip[0]))

    def await_change(self, number: int, incarnation: int) -> None:
        path, text = f"/members/member-{number:05}.example", f'"incarnation":{incarnation},'
        expect("a change to arrive", lambda: text.encode() in self.get(path))

    def settle(self, events: http.client.HTTPResponse) -> None:
        """Lets one more member join; its event comes when all earlier changes have been handled."""
        self.last += 1
        self.tell(self.last, 1)
        if not any(f"member-{self.last:05}".encode() in line for line in events):
            raise RuntimeError("the events have ended")

    def count(
        self, numbers: list[int], incarnation: int, tells: bool, events: http.client.HTTPResponse
    ) -> int:
        """Counts a change of each member; with its third incarnation, a member leaves."""
        self.nodes.count()
        for number in numbers:
            if tells:
                self.tell(number, incarnation, has_left=incarnation == 3)
            time.sleep(0.05)
            self.get("/services/other")
        self.settle(events)
        (total,) = self.nodes.count()
        for number in numbers:
            self.await_change(number, incarnation)
        return total


def count(size: int, program: str) -> list[int]:
    """Returns a count for each of KINDS."""
    with workspace("bench") as space, socket.socket(type=socket.SOCK_DGRAM) as wire:
        nodes = Nodes(space, program, 1, is_quiet=True)
        cluster = Cluster(nodes, wire)
        numbers = random.Random(size).sample(range(9000), size + ROUNDS * CHANGES)
        for index, number in enumerate(numbers[:size], start=1):
            cluster.tell(number, 1)
            if index % 50 == 0:
                cluster.await_change(number, 1)
        reader = nodes.all[0].connect()
        reader.request("GET", "/events?types=service-update")
        events = reader.getresponse()
        cluster.settle(events)
        rounds: list[list[int]] = []
        for first in range(0, ROUNDS * CHANGES, CHANGES):
            old, new = numbers[first:][:CHANGES], numbers[size + first :][:CHANGES]
            steps = ((old, 1), (old, 2), (new, 1), (old, 3))
            rounds.append([cluster.count(*step, step != steps[0], events) for step in steps])
        idle, *counts = map(min, zip(*rounds, strict=True))
        return [(total - idle) // CHANGES for total in counts]
