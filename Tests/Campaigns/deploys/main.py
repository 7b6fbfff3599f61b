# SPDX-License-Identifier: Apache-2.0
"""Runs drawn actions in four clusters at once, and checks what the clients saw of each."""

import argparse
import itertools
import os
import random
import time
from collections.abc import Callable, Iterator
from functools import partial

from deploys.actions import ACTIONS, Service
from deploys.checker import Episode, violations
from deploys.fleet import Clients, Host, start_hosts
from lab.campaign import in_processes
from lab.network import Network
from lab.waiting import Broken, expect
from lab.workspace import workspace

CLUSTERS, INSTANCES = 4, 3
SHOWN_VIOLATIONS = 5
Action = Callable[[Service, Host], None]


def draw_actions(seed: int, cluster: int, end: float) -> Iterator[Action]:
    chance = random.Random(seed)
    for round_number in itertools.count():
        for action in chance.sample(ACTIONS, len(ACTIONS))[cluster::CLUSTERS]:
            if round_number > 0 and time.monotonic() > end:
                return
            yield action


def run_episode(service: Service, action: Action) -> list[str]:
    """Returns the promises that were broken."""
    host = service.chance.choice(service.hosts)
    episode = service.episode = Episode([f"{action.__name__.replace('_', ' ')} at {host.name}"])
    os.truncate(service.folder / "arrivals", 0)
    found = []
    with Clients([service.front.socket] * 2, pause=0.03) as results:
        try:
            expect("the first responses", lambda: results)
            action(service, host)
            service.expect_whole()
        except Broken as error:
            found.append(str(error))
    episode.results += results
    return found + list(violations(episode, service.arrivals(), INSTANCES))


def run_cluster(number: int, network: Network, options: argparse.Namespace) -> None:
    end = time.monotonic() + options.minutes * 60
    has_data, first = number % 2 == 1, number * (INSTANCES + 1)
    name = f"cluster {number}" + ("+data" if has_data else "")
    episodes = requests = excused = 0
    with workspace("deploys") as space:
        front, *hosts = start_hosts(space, network, options.pingd,
                                    range(first, first + INSTANCES + 1), has_data)
        service = Service(front, hosts, has_data, f"{options.seed} {number}")
        service.expect_whole()
        for episodes, action in enumerate(draw_actions(options.seed, number, end), 1):
            # How much an episode draws can depend on timing; the next one must not.
            service.chance.seed(f"{options.seed} {number} {episodes}")
            if found := run_episode(service, action):
                raise Broken(f"{name} in episode {episodes} ({', '.join(service.episode.words)}), "
                             f"{len(found)} times:\n  " + "\n  ".join(found[:SHOWN_VIOLATIONS]))
            requests += len(service.episode.results)
            excused += sum(result.status != 200 for result in service.episode.results)
    print(f"{name}: {episodes} episodes, {requests} requests; {excused} met a crash or a drawn 500")


def run(options: argparse.Namespace) -> int:
    network = Network(CLUSTERS * (INSTANCES + 1))
    return in_processes(partial(run_cluster, number, network, options)
                        for number in range(CLUSTERS))
