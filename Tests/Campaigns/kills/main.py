# SPDX-License-Identifier: Apache-2.0
"""Runs episodes of faults in four clusters at once, and checks each promise after each."""

import argparse
import contextlib
import itertools
import os
import sys
import time
from collections.abc import Callable
from functools import partial

from kills import handlers, volume
from kills.backlog import Bursts, Consumption
from kills.cluster import HEALING_SECONDS, Cluster, Variant
from kills.connections import ForwardedConnections
from kills.detours import Detours
from kills.faults import Episode, Faults
from kills.illnesses import KINDS, FlowingMessages, Illnesses
from kills.promises import (
    Broadcasts,
    Calls,
    ConfirmedBatches,
    ConfirmedMessages,
    DurableBatches,
    DurableMessages,
    Events,
    Keys,
    MemberLists,
    Promise,
)
from kills.readers import Handler, StreamReader
from kills.recovery import Recovery
from kills.services import FollowingMessages, ServiceRequests
from lab.campaign import chosen, in_processes
from lab.network import enter_new_network
from lab.waiting import NO_ANSWER, check, expect, until
from lab.workspace import workspace

VARIANTS = [Variant(has_serf, has_data) for has_serf in (False, True) for has_data in (True, False)]
SHOWN_VIOLATIONS = 5
# Single links are cut before the first drawn fault, and again after so many.
LINK_PERIOD = 5
# A run of this length has no time for illnesses, and so needs no loop devices.
SHORT_MINUTES = 1
# These have nodes of their own, and follow the four clusters.
PARTS = {"volume": partial(volume.runs, volume.ONE), "handlers": handlers.runs,
         "two-volumes": partial(volume.runs, volume.TWO)}
USUAL_PARTS = ["volume", "handlers"]


class Campaign:
    """One cluster, its readers and its promises."""

    def __init__(self, cluster: Cluster, seed: int, only: list[str]) -> None:
        self.cluster, self.only = cluster, only
        readers = {node.name: StreamReader(cluster, node) for node in cluster.nodes}
        bursts = Bursts(cluster, readers)
        self.faults = Faults(cluster, f"{seed} {cluster.variant}", bursts.start)
        self.illnesses = Illnesses(cluster, f"{seed} {cluster.variant}", bursts.start,
                                   only or KINDS)
        self.consumption = Consumption(cluster, readers, bursts, f"{seed} {cluster.variant}")
        self.handler = Handler(cluster, cluster.nodes[0])
        self.lists, self.keys = MemberLists(cluster, readers), Keys(cluster, readers)
        self.events = Events(cluster, readers, self.handler)
        self.detours = Detours(cluster, readers)
        self.promises: list[Promise] = [
            kind(cluster, readers)
            for kind in (ConfirmedMessages, DurableMessages, ConfirmedBatches, DurableBatches,
                         Broadcasts, Calls, ServiceRequests, FollowingMessages, Recovery,
                         ForwardedConnections)
        ] + [self.events, self.lists, self.keys, bursts, self.consumption, self.detours]
        if cluster.can_sicken:
            self.promises.append(FlowingMessages(cluster, readers))
        self.episodes = self.failures = 0

    def say(self, text: str) -> None:
        print(f"{self.cluster.variant}: {text}", flush=True)

    def run_episode(self, cause_faults: Callable[[Episode], None]) -> bool:
        """Returns false if the cluster has not healed, so that no further episode can tell more."""
        episode = Episode()
        for promise in self.promises:
            promise.begin(episode)
        cause_faults(episode)
        has_healed = until(HEALING_SECONDS, self.cluster.is_whole)
        # A sender without a data directory reveals its restart with its next event.
        healed = time.monotonic()
        until(30, lambda: not has_healed or self.cluster.names <= {
            order.sender for order in self.events.accepted if order.at > healed})
        for promise in self.promises:
            promise.is_active.clear()
        for promise in self.promises:
            promise.wait_for_requests()
        for promise in self.promises if has_healed else ():
            promise.complete()
        # After a first failure the campaign has failed anyway, and need not wait so long.
        seconds = 20 if self.failures else HEALING_SECONDS
        violations = {"cluster": ["it has not healed"]}
        if has_healed:
            # A second look after a success could meet a suspicion that a busy machine has caused.
            violations = {} if until(seconds, lambda: not self.violations()) else self.violations()
        self.episodes += 1
        self.failures += bool(violations)
        for name, found in violations.items():
            self.say(f"BROKEN in episode {self.episodes} ({', '.join(episode.words)}): {name}, "
                     f"{len(found)} times: {'; '.join(found[:SHOWN_VIOLATIONS])}")
        return has_healed

    def violations(self) -> dict[str, list[str]]:
        try:
            found = {promise.name: list(promise.violations()) for promise in self.promises}
        except NO_ANSWER as error:
            return {"cluster": [f"a node does not answer: {error}"]}
        return {name: texts for name, texts in found.items() if texts}

    def run(self, seconds: float) -> bool:
        end = time.monotonic() + seconds
        # Without faults, so that each reader has begun, and has heard of each sender.
        goes_on = self.run_episode(lambda episode: episode.words.append("no fault"))
        if self.only:
            goes_on = goes_on and all(self.run_episode(self.illnesses.run) for _ in self.only)
            while goes_on and time.monotonic() < end:
                goes_on = self.run_episode(self.illnesses.run)
        elif goes_on:
            self.run_faults(end)
        counts = ", ".join(promise.summary() for promise in self.promises)
        self.say(f"{self.episodes} episodes, {self.failures} with a broken promise; {counts}")
        return self.failures == 0

    def run_faults(self, end: float) -> None:
        goes_on = all(map(self.run_episode, (self.faults.run_forwarded, self.faults.run_hang)))
        for turn in itertools.count():
            if goes_on and turn % LINK_PERIOD == 0:
                goes_on = self.run_episode(
                    lambda episode: self.faults.run_cut_links(episode, self.detours))
            goes_on = goes_on and self.run_episode(
                lambda episode: self.faults.run(episode, self.keys.rotate))
            if self.cluster.can_sicken:
                goes_on = goes_on and self.run_episode(self.illnesses.run)
            if not goes_on or time.monotonic() > end:
                return

    def close(self) -> None:
        for process in (self.handler.process, self.lists.process):
            process.kill()
        self.consumption.close()


def run_variant(variant: Variant, options: argparse.Namespace, only: list[str],
                has_illnesses: bool) -> None:
    enter_new_network()
    with workspace(str(variant)) as space, contextlib.closing(
            Cluster(space, variant, options.pingd, variant.has_data and has_illnesses)) as cluster:
        expect(f"the nodes of {variant} to find each other", cluster.is_whole, HEALING_SECONDS)
        with contextlib.closing(Campaign(cluster, options.seed, only)) as campaign:
            check(campaign.run(options.minutes * 60), f"a promise of {variant}; see above")


def run_clusters(options: argparse.Namespace, illnesses: list[str]) -> int:
    has_illnesses = bool(illnesses) or options.minutes > SHORT_MINUTES
    if has_illnesses and not os.access("/dev/loop-control", os.W_OK):
        if illnesses:
            sys.exit("soak: only root can mount the disks of illnesses; use sudo")
        print("no illnesses are drawn, because only root can mount their disks", flush=True)
        has_illnesses = False
    return in_processes(partial(run_variant, variant, options, illnesses, has_illnesses)
                        for variant in VARIANTS if variant.has_data or not illnesses)


def run(options: argparse.Namespace) -> int:
    only = chosen(options.only, [*KINDS, *PARTS])
    illnesses = [name for name in only if name in KINDS]
    os.umask(0o077)
    code = run_clusters(options, illnesses) if illnesses or not only else 0
    # Beside the clusters' bursts, a refusal would be slow for lack of a processor.
    return code | in_processes(run for name, runs in PARTS.items() if name in (only or USUAL_PARTS)
                               for run in runs(options.pingd, options.seed))
