# SPDX-License-Identifier: Apache-2.0
"""The faults of the campaign, and the record of what one round of them has done to which node."""

import random
import signal
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from cluster import GOSSIP_TO_THE_DEAD_SECONDS, Cluster, Node, until


@dataclass
class Episode:
    """One round: faults begin, last, and end. The promises are checked before the next round."""

    begun: float = field(default_factory=time.monotonic)
    words: list[str] = field(default_factory=list)
    # By the name of a node: when its process had ended.
    ended: dict[str, float] = field(default_factory=dict)
    killed: set[str] = field(default_factory=set)
    # Nodes that were frozen or cut off.
    unreachable: set[str] = field(default_factory=set)

    def is_spared(self, name: str) -> bool:
        return name not in self.ended and name not in self.unreachable


class Faults:
    """Draws faults from a seed. Each method begins one, and returns the function that ends it."""

    def __init__(self, cluster: Cluster, seed: str) -> None:
        self.cluster = cluster
        self.chance = random.Random(seed)
        self.episode = Episode()
        self.kinds = self.deal()

    def deal(self) -> Iterator[Callable[[Node], Callable[[], None]]]:
        """Each kind once before any comes again, so that a short run has most of them."""
        while True:
            kinds = [self.kill, self.stop, self.freeze, self.cut, self.split, self.fail_power,
                     self.restart_cut_off]
            self.chance.shuffle(kinds)
            yield from kinds

    def run(self, episode: Episode, meanwhile: Callable[[], None]) -> None:
        """Causes one fault or two; `meanwhile` may be called before they end."""
        self.episode = episode
        first, second = self.chance.sample(self.cluster.nodes, 2)
        is_double, is_long, is_busy = (self.chance.random() < share for share in (0.3, 0.7, 0.5))
        other = self.chance.choice([self.kill, self.stop, self.freeze])
        seconds = self.chance.uniform(0, 3) + (8 + GOSSIP_TO_THE_DEAD_SECONDS if is_long else 0)
        time.sleep(self.chance.uniform(0.5, 1.5))
        for node in self.chance.sample(self.cluster.nodes, 2):
            node.send(signal.SIGHUP)
        kind = next(self.kinds)
        endings = [kind(first)]
        if is_double and kind != self.fail_power:
            endings.append(other(second))
        episode.words.append(f"for {seconds:.1f} s")
        time.sleep(seconds)
        if is_busy:
            meanwhile()
        self.chance.shuffle(endings)
        for end in endings:
            end()
            time.sleep(self.chance.uniform(0, 1.5))

    def end(self, node: Node, number: signal.Signals) -> None:
        node.end(number)
        self.episode.ended[node.name] = time.monotonic()
        if number == signal.SIGKILL:
            self.episode.killed.add(node.name)

    def kill(self, node: Node) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} killed")
        self.end(node, signal.SIGKILL)
        return node.start

    def stop(self, node: Node) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} stopped")
        self.end(node, signal.SIGTERM)
        return node.start

    def freeze(self, node: Node) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} frozen")
        self.episode.unreachable.add(node.name)
        node.send(signal.SIGSTOP)
        return lambda: node.send(signal.SIGCONT)

    def cut(self, node: Node) -> Callable[[], None]:
        self.episode.words.append(f"{node.name} cut off")
        self.episode.unreachable.add(node.name)
        self.cluster.cut(node, True)
        return lambda: self.cluster.cut(node, False)

    def split(self, node: Node) -> Callable[[], None]:
        partner = self.chance.choice([other for other in self.cluster.nodes if other is not node])
        first, second = self.cut(node), self.cut(partner)
        return lambda: (first(), second())

    def restart_cut_off(self, node: Node) -> Callable[[], None]:
        reconnect = self.cut(node)
        self.chance.choice([self.kill, self.stop])(node)()
        return reconnect

    def fail_power(self, late: Node) -> Callable[[], None]:
        """Kills all nodes at once; one of them comes back later than the others."""
        self.episode.words.append(f"power failure, {late.name} late")
        for node in self.cluster.nodes:
            node.send(signal.SIGKILL)
        for node in self.cluster.nodes:
            self.end(node, signal.SIGKILL)
        for node in self.cluster.nodes:
            if node is not late:
                node.start()
                until(30, lambda: node.ask("GET", "/healthz")[0] == 200)
        return late.start
