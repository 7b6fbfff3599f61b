# SPDX-License-Identifier: Apache-2.0
"""The faults of the campaign, and the record of what one round of them has done to which node."""

import random
import signal
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Protocol

from kills.cluster import GOSSIP_TO_THE_DEAD_SECONDS, HEALING_SECONDS, Cluster, Member
from lab.waiting import until

# Begins a burst from one node to another. The thread, if there is one, ends when it is stored.
Burst = Callable[[Member, Member], threading.Thread | None]


class LinkTraffic(Protocol):
    """The requests between the two ends of a link, before it is cut and while it is."""

    def prepare(self, first: Member, second: Member) -> None: ...

    def cross(self, first: Member, second: Member, seconds: float) -> None: ...


@dataclass
class Episode:
    """One round: faults begin, last, and end. The promises are checked before the next round."""

    begun: float = field(default_factory=time.monotonic)
    words: list[str] = field(default_factory=list)
    # By the name of a node: when its process had ended.
    ended: dict[str, float] = field(default_factory=dict)
    killed: set[str] = field(default_factory=set)
    # Nodes that were frozen or cut off, whose forwarder hung up, or whose disk or link was ill.
    unreachable: set[str] = field(default_factory=set)
    # Nodes that got a burst, which has more messages than a node keeps events.
    flooded: set[str] = field(default_factory=set)
    # Nodes whose disk was slow, but must keep every promise that has no time limit.
    slow: set[str] = field(default_factory=set)
    # A period of an illness in which messages must flow between the other nodes.
    flowing: tuple[float, float] | None = None

    def is_spared(self, name: str) -> bool:
        return name not in self.ended and name not in self.unreachable


class Faults:
    """Draws faults from a seed. Each method begins one, and returns the function that ends it."""

    def __init__(self, cluster: Cluster, seed: str, burst: Burst) -> None:
        self.cluster, self.burst = cluster, burst
        self.chance = random.Random(seed)
        self.link_chance = random.Random(f"{seed} links")
        self.episode = Episode()
        self.kinds = self.deal()

    def deal(self) -> Iterator[Callable[[Member], Callable[[], None]]]:
        """Each kind once before any comes again, so that a short run has most of them."""
        while True:
            kinds = [self.kill, self.stop, self.freeze, self.cut, self.split, self.fail_power,
                     self.restart_cut_off, self.hang_up]
            self.chance.shuffle(kinds)
            yield from kinds

    def run_forwarded(self, episode: Episode) -> None:
        """Kills the node behind the forwarder, with a burst for it; later the forwarder hangs up.

        Every campaign has this episode, because a short one would seldom draw it.
        """
        self.episode = episode
        node = self.cluster.forwarded
        start = self.kill(node)
        self.store_burst(self.chance.choice(self.others(node)), node)
        time.sleep(3)
        start()
        until(HEALING_SECONDS, self.cluster.is_whole)
        forward = self.hang_up(node)
        time.sleep(2)
        forward()

    def run_hang(self, episode: Episode) -> None:
        """Freezes a node, whose system goes on accepting bytes; then all lose power.

        Every campaign has this episode too: no node has a message that was only sent afterwards.
        """
        self.episode = episode
        time.sleep(1)
        self.freeze(self.cluster.nodes[1])
        time.sleep(2)
        self.fail_power(self.cluster.nodes[1])()

    def run_cut_links(self, episode: Episode, traffic: LinkTraffic) -> None:
        """Cuts one link both ways, and after its repair another or the same one in one direction.

        All nodes count as spared, so every other promise must hold as it does without a fault.
        """
        self.episode = episode
        for is_mutual in (True, False):
            first, second = self.link_chance.sample(self.cluster.nodes, 2)
            seconds = self.link_chance.uniform(3, 7)
            directions = [(first, second), (second, first)] if is_mutual else [(first, second)]
            episode.words.append(f"link from {first.name} to {second.name} cut "
                                 f"{'both ways' if is_mutual else 'one way'} for {seconds:.1f} s")
            traffic.prepare(first, second)
            for sender, receiver in directions:
                ends = [str(sender.host), str(receiver.host)]
                self.cluster.network.impair("link", ends, "both", "drop", 0)
            traffic.cross(first, second, seconds)
            self.cluster.network.mend("link")

    def run(self, episode: Episode, meanwhile: Callable[[], None]) -> None:
        """Causes one fault or two; `meanwhile` may be called before they end."""
        self.episode = episode
        first, second = self.chance.sample(self.cluster.nodes, 2)
        is_double, is_long, is_busy = (self.chance.random() < share for share in (0.3, 0.7, 0.5))
        other = self.chance.choice([self.kill, self.stop, self.freeze])
        seconds = self.chance.uniform(0, 3) + (8 + GOSSIP_TO_THE_DEAD_SECONDS if is_long else 0)
        third = self.chance.choice(self.others(first, second))
        burst = self.chance.choice(["to", "from", "while away", "while away", "", "", ""])
        drops = self.chance.random() < 0.5
        time.sleep(self.chance.uniform(0.5, 1.5))
        if burst in ("to", "from"):
            self.burst(*((third, first) if burst == "to" else (first, third)))
        time.sleep(self.chance.uniform(0, 1))
        for node in self.chance.sample(self.cluster.nodes, 2):
            node.send(signal.SIGHUP)
        kind = next(self.kinds)
        endings = [kind(first)]
        if is_double and kind != self.fail_power:
            endings.append(other(second))
        episode.words.append(f"for {seconds:.1f} s")
        if burst == "while away":
            self.store_burst(third, first)
        time.sleep(seconds)
        if drops:
            episode.words.append("connections of the forwarder dropped")
            self.cluster.forwarder.command("drop")
        if is_busy:
            meanwhile()
        self.chance.shuffle(endings)
        for end in endings:
            end()
            time.sleep(self.chance.uniform(0, 1.5))

    def others(self, *nodes: Member) -> list[Member]:
        return [node for node in self.cluster.nodes if node not in nodes]

    def store_burst(self, sender: Member, recipient: Member) -> None:
        if sending := self.burst(sender, recipient):
            sending.join()

    def end(self, node: Member, number: signal.Signals) -> None:
        node.end(number)
        self.episode.ended[node.name] = time.monotonic()
        if number == signal.SIGKILL:
            self.episode.killed.add(node.name)

    def kill(self, node: Member) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} killed")
        self.end(node, signal.SIGKILL)
        return node.start

    def stop(self, node: Member) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} stopped")
        self.end(node, signal.SIGTERM)
        return node.start

    def freeze(self, node: Member) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} frozen")
        self.episode.unreachable.add(node.name)
        node.send(signal.SIGSTOP)
        return lambda: node.send(signal.SIGCONT)

    def cut(self, node: Member) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} cut off")
        self.episode.unreachable.add(node.name)
        self.cluster.cut(node, True)
        return lambda: self.cluster.cut(node, False)

    def hang_up(self, _: Member) -> Callable[[], None]:
        """Has the forwarder lose its connections and close new ones, although its node runs."""
        self.episode.words.append("the forwarder hangs up")
        self.episode.unreachable.add(self.cluster.forwarded.name)
        self.cluster.forwarder.command("hang-up")
        return lambda: self.cluster.forwarder.command("forward")

    def split(self, node: Member) -> Callable[[], None]:
        partner = self.chance.choice(self.others(node))
        first, second = self.cut(node), self.cut(partner)
        return lambda: (first(), second())

    def restart_cut_off(self, node: Member) -> Callable[[], None]:
        reconnect = self.cut(node)
        self.chance.choice([self.kill, self.stop])(node)()
        return reconnect

    def fail_power(self, late: Member) -> Callable[[], None]:
        """Kills all nodes at once; one of them comes back later than the others."""
        self.episode.words.append(f"power failure, {late.name} late")
        for node in self.cluster.nodes:
            node.send(signal.SIGKILL)
        for node in self.cluster.nodes:
            self.end(node, signal.SIGKILL)
        for node in self.cluster.nodes:
            if node is not late:
                node.start()
                until(30, lambda node=node: node.ask("GET", "/healthz")[0] == 200)
        return late.start
