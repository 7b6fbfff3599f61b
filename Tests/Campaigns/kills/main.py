# SPDX-License-Identifier: Apache-2.0
"""The campaign of scripts/soak --kills: faults with real processes, and a check of each promise.

Runs as root of a network namespace of its own. Four clusters run at once, with and without --serf
and --data-dir. Exits with 1 if a promise of docs/api/guarantees.md was broken.
"""

import argparse
import itertools
import multiprocessing
import os
import random
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from kills.backlog import Bursts, Consumption
from kills.cluster import HEALING_SECONDS, NO_ANSWER, Cluster, Variant, until
from kills.connections import ForwardedConnections
from kills.detours import Detours
from kills.faults import Episode, Faults
from kills.illnesses import KINDS, FlowingMessages, Illnesses
from kills.promises import (
    Broadcasts, Calls, ConfirmedBatches, ConfirmedMessages, DurableBatches, DurableMessages, Events,
    Keys, MemberLists, Promise)
from kills.readers import Handler, StreamReader
from kills.recovery import Recovery
from kills.services import FollowingMessages, ServiceRequests

VARIANTS = [Variant(has_serf, has_data) for has_serf in (False, True) for has_data in (True, False)]
SHOWN_VIOLATIONS = 5
# Single links are cut before the first drawn fault, and again after so many.
LINK_PERIOD = 5
# A run of this length has no time for illnesses, and so needs no loop devices.
SHORT_MINUTES = 1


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
        goes_on = self.run_episode(self.faults.run_forwarded)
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


def run_variant(number: int, options: argparse.Namespace) -> None:
    folder = Path(tempfile.mkdtemp(prefix=f"pingd-{VARIANTS[number]}-"))
    can_sicken = VARIANTS[number].has_data and options.has_illnesses
    cluster = Cluster(number, VARIANTS[number], options.programs, folder, can_sicken)
    campaign, has_held = None, False
    try:
        if not until(HEALING_SECONDS, cluster.is_whole):
            sys.exit(f"{cluster.variant}: the nodes do not find each other; see {folder}")
        campaign = Campaign(cluster, options.seed, options.only)
        has_held = campaign.run(options.minutes * 60)
    finally:
        if campaign:
            campaign.close()
        cluster.close()
    if not has_held:
        sys.exit(f"{cluster.variant}: the logs of the nodes are in {folder}")
    shutil.rmtree(folder)


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--minutes", type=float, required=True)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    parser.add_argument("--only", action="append", choices=KINDS, default=[])
    options = parser.parse_args()
    options.has_illnesses = bool(options.only) or options.minutes > SHORT_MINUTES
    if options.has_illnesses and not os.access("/dev/loop-control", os.W_OK):
        if options.only:
            sys.exit("soak: only root can mount the disks of illnesses; use sudo")
        print("no illnesses are drawn, because only root can mount their disks")
        options.has_illnesses = False
    print("seed", options.seed, flush=True)
    os.umask(0o077)
    # Each run then ends its nodes.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    runs = [multiprocessing.Process(target=run_variant, args=(number, options))
            for number, variant in enumerate(VARIANTS) if variant.has_data or not options.only]
    for run in runs:
        run.start()
    try:
        for run in runs:
            run.join()
    except KeyboardInterrupt:
        for run in runs:
            run.join(1)
            run.terminate()
        return 130
    return 1 if any(run.exitcode for run in runs) else 0


if __name__ == "__main__":
    sys.exit(main())
