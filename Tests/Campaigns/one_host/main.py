# SPDX-License-Identifier: Apache-2.0
"""Follows the page, and draws faults after each of its sections."""

import argparse
import contextlib
import math
import os
import random

from lab.campaign import chosen
from lab.intruders import Intruders
from lab.workspace import workspace
from one_host.actions import ACTIONS, ALWAYS, Action
from one_host.blog import Blog
from one_host.cluster import Cluster
from one_host.faults import RESTARTS
from one_host.trial import Trial, say
from stack.checker import Harm

# One restart of the single host is drawn for so many actions, up to one of each kind.
ACTIONS_A_RESTART = 3


def plan(options: argparse.Namespace, chance: random.Random) -> list[Action]:
    """Draws each action once before it draws any again."""
    named = [one for one in [ALWAYS, *ACTIONS] if one.__name__ in options.only]
    count, actions = max(options.actions, len(named)), []
    while len(actions) < count:
        actions += chance.sample(named or ACTIONS, len(named or ACTIONS))
    del actions[count:]
    actions.insert(count if named else chance.randint(0, count), ALWAYS)
    return actions


def try_one_host(trial: Trial, restarts: int) -> None:
    host = trial.cluster.first
    trial.watch(host)
    not_checked = trial.begin_fault(host, Harm.NONE)
    trial.visitors.start()
    trial.expect_visitors(host, not_checked)
    for way in trial.chance.sample(RESTARTS, min(restarts, len(RESTARTS))):
        say(f"one host: {way.__name__}")
        way(trial, host).end()
        trial.expect_health()


def add_second_host(trial: Trial) -> None:
    cluster = trial.cluster
    say("the second host is added")
    cluster.add_second_host()
    trial.cancel_messages(cluster.first)
    trial.set_members(cluster.hosts)
    trial.truth.kept = trial.clients.add_kept_jobs(cluster.first)
    trial.watch(cluster.second)


def run(options: argparse.Namespace) -> None:
    chosen(options.only, sorted(one.__name__ for one in [ALWAYS, *ACTIONS]))
    os.umask(0o022)
    with workspace("one-host") as space, contextlib.closing(
            Cluster(space.folder, options.programs)) as cluster:
        cluster.serve_the_site()
        intruders = Intruders(
            space, options.pingd, [], [f"{host.address}:7946" for host in cluster.hosts],
            lambda: [cluster.network.namespace(host.number) for host in cluster.hosts])
        trial = Trial(cluster, intruders, options.seed)
        actions = plan(options, trial.chance)
        not_added = trial.begin_fault(cluster.second, Harm.NONE)
        try_one_host(trial, math.ceil(options.actions / ACTIONS_A_RESTART))
        add_second_host(trial)
        trial.expect_visitors(cluster.second, not_added)
        trial.expect_health()
        for action in actions:
            say(f"two hosts: {action.__name__}")
            action(trial, *trial.chance.sample(cluster.hosts, 2))
            trial.expect_health()
        trial.finish()
        Blog(cluster).run()
        cluster.stop_first_application()
        print(f"nothing is wrong: {trial.summary()}; {intruders.finish()}")
