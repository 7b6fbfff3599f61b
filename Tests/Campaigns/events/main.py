# SPDX-License-Identifier: Apache-2.0
"""Runs both clusters at once, and judges the subscribers after each action."""

import argparse
import contextlib
import random
import signal
import subprocess
import time
from collections.abc import Iterator
from functools import partial

from events.clients import NAME, Publisher, Subscriber
from lab.campaign import chosen, in_processes
from lab.network import Network, address, enter_new_network
from lab.node import Node, new_key
from lab.waiting import STEP_SECONDS, check, expect, until
from lab.workspace import Workspace, workspace

KINDS = ["lanes", "serf"]
# Events that each node publishes in a calm spell.
CALM_EVENTS = 5


class Cluster:
    def __init__(self, space: Workspace, options: argparse.Namespace, kind: str) -> None:
        self.kind, self.network, key = kind, Network(4), new_key()
        self.nodes: list[Node] = []
        for host in range(4):
            flags = ["--join", f"{address(0)},{address(1)}", "--shutdown-timeout", "1s"]
            flags += ["--serf"] if kind == "serf" else []
            flags += ["--data-dir", str(space.folder / f"data{host}")] if host != 2 else []
            node = Node(space, options.pingd, f"web{host}", f"{address(host)}:7946", *flags,
                        before=self.network.on(host))
            node.environment["PINGD_KEY"] = key
            node.start()
            self.nodes.append(node)
        self.expect_members()
        paths = [f"/events?name={NAME}"] + ([] if options.streams_only else ["/events/cache.*"])
        self.subscribers = [Subscriber(node, path) for node in self.nodes[:3] for path in paths]
        self.publishers = [Publisher(node) for node in self.nodes]
        expect("the subscribers", lambda: all(one.last_id for one in self.subscribers))

    def expect_members(self) -> None:
        for node in self.nodes:
            node.expect_members(len(self.nodes))
            node.expect_ready()

    def accepted(self) -> dict[str, float]:
        return {text: at for one in self.publishers for text, at in one.accepted.copy().items()}

    def judge(self, after: str) -> None:
        """Judges while nothing is published, since any later gap would excuse a loss."""
        def complaints() -> list[str]:
            return [f"{one} has neither a gap nor {missed[:5]}" for one in self.subscribers
                    if (missed := one.unnoticed(self.accepted()))]

        until(STEP_SECONDS, lambda: not complaints())
        wrong = complaints() + [f"{one} got {twice[:5]} twice" for one in self.subscribers
                                if (twice := one.repeated())]
        check(not wrong, f"{self.kind}, after {after}: {'; '.join(wrong)}")

    def stay_calm(self) -> None:
        gaps = [len(one.gaps()) for one in self.subscribers]
        for _ in range(CALM_EVENTS):
            for publisher in self.publishers:
                publisher.publish()
        self.judge("a calm spell")
        check(gaps == [len(one.gaps()) for one in self.subscribers],
              f"{self.kind}: a subscriber has got a gap while all was well")

    @contextlib.contextmanager
    def publishing(self) -> Iterator[None]:
        for publisher in self.publishers[:len(self.nodes)]:
            publisher.is_wanted.set()
        yield
        for publisher in self.publishers:
            publisher.is_wanted.clear()

    def end_and_start(self, host: int, how: signal.Signals) -> None:
        self.nodes[host].end(how)
        # Without a data directory, a crash that nobody has seen leaves no trace.
        self.expect_absent(host)
        self.nodes[host].start()

    def expect_absent(self, host: int) -> None:
        gone = self.nodes[host]
        for node in self.nodes:
            if node is not gone:
                expect(f"{node.name} to give {gone.name} up",
                       lambda node=node: node.states()[gone.name] in ("dead", "left"))

    def cut_off(self, host: int) -> None:
        """The host accepts an event before the others call it dead, and one afterwards."""
        self.network.separate({host})
        self.publishers[host].publish()
        self.expect_absent(host)
        time.sleep(1)
        self.publishers[host].publish()

    def restart(self, host: int) -> None:
        self.end_and_start(host, signal.SIGTERM)

    def kill(self, host: int) -> None:
        self.end_and_start(host, signal.SIGKILL)

    def cut(self, host: int) -> None:
        self.cut_off(host)
        self.network.separate(set())

    def cut_and_kill(self, host: int) -> None:
        self.cut_off(host)
        self.nodes[host].end()
        self.network.separate(set())
        self.nodes[host].start()

    def lose_last_host(self) -> None:
        self.cut_off(3)
        lost = self.nodes.pop()
        lost.end()
        subprocess.run(self.nodes[0].pingctl("forget", lost.name, "--yes"), check=True,
                       capture_output=True)
        self.judge("the loss of a host")


def run_cluster(options: argparse.Namespace, kind: str) -> None:
    enter_new_network()
    chance = random.Random(options.seed)
    with workspace(f"events-{kind}") as space:
        cluster = Cluster(space, options, kind)
        cluster.stay_calm()
        actions = [cluster.restart, cluster.kill, cluster.cut, cluster.cut_and_kill]
        for action in chance.sample(actions * options.rounds, len(actions) * options.rounds):
            host = chance.randrange(3)
            print(f"{kind}: {action.__name__} of web{host}", flush=True)
            with cluster.publishing():
                action(host)
            cluster.expect_members()
            cluster.judge(f"{action.__name__} of web{host}")
        cluster.lose_last_host()
        accepted = cluster.accepted()
        missed = sum(len(accepted.keys() - {text for _, text in one.seen})
                     for one in cluster.subscribers)
        print(f"{kind}: nothing is wrong: {len(cluster.subscribers)} subscribers of "
              f"{len(accepted)} events have missed {missed} in all, each with a gap", flush=True)


def run(options: argparse.Namespace) -> int:
    kinds = chosen(options.only, KINDS) or KINDS
    return in_processes(partial(run_cluster, options, kind) for kind in kinds)
