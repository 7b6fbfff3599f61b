# SPDX-License-Identifier: Apache-2.0
"""Faults that leave a node alive but unfit, and the promise that the others do not wait for it."""

import contextlib
import itertools
import random
import signal
import time
from collections.abc import Iterator

from kills.cluster import Cluster, Member
from kills.faults import Burst, Episode
from kills.promises import Accepted, ConfirmedMessages
from kills.readers import StreamReader

KINDS = ["hang_disk", "fill_disk", "slow_disk", "stall_disk", "set_clock_back", "set_clock_ahead",
         "slow_links"]
# Messages must flow in the last seconds of an illness. Before that, they may pause for ten.
ILLNESS_SECONDS, PAUSE_SECONDS = 20, 10
# Beyond the longest time to live of a message, and the age of an idempotency key.
STEP_SECONDS = 8 * 86_400


class Illnesses:
    """Each kind is a method, whose context lasts as long as the illness."""

    def __init__(self, cluster: Cluster, seed: str, burst: Burst, kinds: list[str]) -> None:
        self.cluster, self.burst = cluster, burst
        self.chance, self.episode = random.Random(f"{seed} illnesses"), Episode()
        self.kinds = itertools.cycle(self.chance.sample(kinds, len(kinds)))

    def run(self, episode: Episode) -> None:
        """A burst leaves the ill node or goes to it, and begins just before the illness."""
        self.episode, kind = episode, next(self.kinds)
        node, other = self.chance.sample(self.cluster.nodes, 2)
        episode.words.append(f"{kind} at {node.name}")
        time.sleep(1)
        self.burst(*self.chance.sample([node, other], 2))
        time.sleep(self.chance.uniform(0, 1))
        with getattr(self, kind)(node):
            begin = time.monotonic()
            time.sleep(ILLNESS_SECONDS)
            episode.flowing = begin + PAUSE_SECONDS, time.monotonic()

    def hang_disk(self, node: Member) -> contextlib.AbstractContextManager[None]:
        self.episode.unreachable.add(node.name)
        return node.disk.hanging()

    def fill_disk(self, node: Member) -> contextlib.AbstractContextManager[None]:
        self.episode.unreachable.add(node.name)
        return node.disk.full()

    def slow_disk(self, node: Member) -> contextlib.AbstractContextManager[None]:
        self.episode.slow.add(node.name)
        return node.preload.slow_disk(self.chance.uniform(0.1, 0.5))

    def stall_disk(self, node: Member) -> contextlib.AbstractContextManager[None]:
        self.episode.unreachable.add(node.name)
        return node.preload.slow_disk(self.chance.uniform(2, 8))

    def set_clock_back(self, node: Member) -> contextlib.AbstractContextManager[None]:
        return self.step_clock(node, -STEP_SECONDS)

    def set_clock_ahead(self, node: Member) -> contextlib.AbstractContextManager[None]:
        return self.step_clock(node, STEP_SECONDS)

    @contextlib.contextmanager
    def step_clock(self, node: Member, seconds: int) -> Iterator[None]:
        """The node also starts with the wrong time, which is then corrected while it runs."""
        with node.preload.stepped_clock(seconds):
            time.sleep(2)
            node.end(signal.SIGTERM)
            self.episode.ended[node.name] = time.monotonic()
            node.start()
            yield

    @contextlib.contextmanager
    def slow_links(self, node: Member) -> Iterator[None]:
        """The node receives 256 kbit/s, behind a queue of half a second."""
        self.episode.unreachable.add(node.name)
        self.cluster.network.limit_rate(node.host, 256, 500, burst="4k")
        yield
        self.cluster.network.lift_limit(node.host)


class FlowingMessages(ConfirmedMessages):
    """During an illness, durable messages are delivered between each two nodes that it spares."""

    name = "flowing"
    pause_seconds = 0.5

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        # When each message was seen to be delivered.
        self.deliveries: dict[Accepted, float] = {}
        super().__init__(cluster, readers)

    def request(self, node: Member, order: Accepted) -> bool:
        """Sends to the ill node too, whose messages may not hold up those for the others."""
        waits = order.recipient not in self.episode.unreachable
        body = {"to": order.recipient, "text": order.text, "durable": True}
        body |= {"wait": "delivered", "timeout": "3s"} if waits else {}
        status = node.ask("POST", "/send", body)[0]
        if status == 200 and waits:
            self.deliveries[order] = time.monotonic()
        return status in (200, 202)

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        if not self.episode.flowing:
            return
        begin, end = self.episode.flowing
        flowed = {(order.sender, order.recipient) for order, at in self.deliveries.items()
                  if begin < at < end}
        spared = sorted(self.cluster.names - self.episode.unreachable - self.episode.slow)
        for sender, recipient in sorted(set(itertools.permutations(spared, 2)) - flowed):
            yield f"no message went from {sender} to {recipient} in {end - begin:.0f} s"
