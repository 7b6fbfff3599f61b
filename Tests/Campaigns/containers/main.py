# SPDX-License-Identifier: Apache-2.0
"""Follows the page, and draws rounds after each of its sections about Compose."""

import argparse
import contextlib
import os
import random
import shutil
import subprocess

from certificates.authority import Pebble, resolve
from containers import defaults, images
from containers.actions import ACTIONS, Action
from containers.deploys import DEPLOYS, deploy
from containers.host import Host
from containers.page import CONTAINER_ADDRESS, block
from containers.rounds import Rounds, say
from containers.visitors import OFFICE, Visitors
from lab.campaign import chosen
from lab.intruders import Intruders
from lab.network import Network, address
from lab.waiting import check
from lab.workspace import Workspace, workspace


def plan(actions: list[Action], count: int, chance: random.Random) -> list[Action]:
    """Draws each action once before it draws any again."""
    drawn: list[Action] = []
    while len(drawn) < count:
        drawn += chance.sample(actions, len(actions))
    return drawn[:count]


def add_second_host(first: Host, second: Host) -> None:
    first.save_logs()
    first.run(block("Add a second host", 0))
    shutil.copytree(first.folder, second.folder, dirs_exist_ok=True)
    second.run(block("Add a second host", 1))


def start_intruders(space: Workspace, network: Network, hosts: list[Host]) -> Intruders:
    """The uninvited nodes run on the first host, which reaches its container without a port."""
    hosts[0].run("docker run --rm --entrypoint cat built /usr/bin/pingd >../pingd\n"
                 "chmod +x ../pingd")
    targets = [f"{one}:7946" for one in (CONTAINER_ADDRESS, *(host.address for host in hosts))]
    return Intruders(space, space.folder / "pingd", network.on(0), targets,
                     lambda: [path for host in hosts for path in host.networks()])


def try_compose(hosts: list[Host], rounds: Rounds, pebble: Pebble,
                options: argparse.Namespace) -> None:
    first, second = hosts
    actions = [one for one in ACTIONS if one.__name__ in options.only] or ACTIONS
    first.run(block("Serve a site with Compose", 0))
    first.run(block("Serve a site with Compose", 1))
    rounds.add(first)
    orders = pebble.orders
    for action in plan(actions, options.rounds, rounds.chance):
        rounds.run(action)
    say("the second host is added")
    add_second_host(first, second)
    rounds.add(second)
    for action in plan(actions, len(actions), rounds.chance):
        rounds.run(action)
    rounds.finish()
    check(pebble.orders == orders, f"{pebble.orders - orders} certificates were ordered again")
    check(rounds.handovers or options.only or options.rounds < len(ACTIONS),
          "no address has gone to the other application, so the rounds prove nothing")
    for host in hosts:
        host.save_logs()
        host.run("docker compose down")


def run(options: argparse.Namespace) -> None:
    chosen(options.only, [one.__name__ for one in ACTIONS])
    os.umask(0o022)
    with workspace("containers") as space, contextlib.ExitStack() as ending:
        network = Network(2)
        subprocess.run(["ip", "address", "add", OFFICE, "dev", "lo"], check=True)
        resolve([f"{name}.example.com" for name in images.APPLICATIONS], address(0), space.folder)
        pebble = ending.enter_context(contextlib.closing(Pebble(space.folder)))
        visitors = Visitors(pebble.root)
        hosts = [ending.enter_context(contextlib.closing(Host(space, network, number)))
                 for number in range(2)]
        images.pack_application(space.folder / "application.tar")
        for host in hosts:
            images.load(host, options.image, pebble)
        intruders = start_intruders(space, network, hosts)
        # An intruder that got in is the likely cause of any other failure.
        ending.callback(intruders.check)
        rounds = Rounds(visitors, intruders, options.seed)
        defaults.check_packaged_file(hosts[0])
        try_compose(hosts, rounds, pebble, options)
        in_rounds = len(visitors.visits)
        say("pingctl run deploys")
        in_deploys = deploy(hosts[0], visitors)
        defaults.check_unnamed_member(hosts[1])
        print(f"nothing is wrong: {in_rounds} requests in {rounds.count} rounds, in which "
              f"{rounds.handovers} addresses went to the other application; "
              f"{in_deploys} requests in {DEPLOYS} deploys; {intruders.finish()}")
