# SPDX-License-Identifier: Apache-2.0
"""Has a cluster with guests and its control take the same steps, and compares their servers."""

import argparse
import contextlib
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from guest.harm import Record, complaints, count_traffic, harms, table, traffic_of
from guest.members import Agent, ConsulAgent, Guest, Member, SerfAgent
from lab.campaign import chosen
from lab.network import Network, address
from lab.node import new_key
from lab.waiting import NO_ANSWER, until
from lab.workspace import workspace

SERVERS = ("server1", "server2", "server3")
CLIENTS = ("client1", "client2")
GUESTS = ("guest1", "guest2")
NAMES = SERVERS + CLIENTS + GUESTS
# A push/pull mends what gossip has missed, and each server begins one every 30 s.
AGREEMENT_SECONDS = 75
# Gossip among seven members takes a second.
GOSSIP_SECONDS = 5
# A healthy queue is empty after two seconds.
DRAINING_SECONDS = 20

# What is done, and to or by which member.
Step = tuple[str, str]
# A class of members, and the program that they run.
Kind = tuple[type[Member], Path]


def draw_round(draws: random.Random) -> Iterator[Step]:
    """Each action once for a client and for a guest. Other steps may come before a return."""
    waiting = [(action, names) for action in ("stop", "kill", "restart", "rotate")
               for names in (CLIENTS, GUESTS)]
    absent: set[str] = set()
    while waiting or absent:
        steps = [("join", name, ()) for name in sorted(absent)]
        steps += [(action, name, names) for action, names in waiting for name in names
                  if name not in absent]
        action, name, names = draws.choice(steps)
        if action == "join":
            absent.remove(name)
        else:
            waiting.remove((action, names))
        if action in ("stop", "kill"):
            absent.add(name)
        yield action, name


class Host:
    """A cluster of agents with its guests, and what its servers have seen."""

    def __init__(self, members: dict[str, Member]) -> None:
        self.members = members
        self.servers: list[Agent] = [members[name] for name in SERVERS]
        self.key = new_key()
        # The state in which the servers must list each member.
        self.wanted: dict[str, str] = {}
        self.record = Record()
        self.log_starts: list[int] = []

    def begin(self) -> None:
        """Starts all but the guests. Nothing counts until they come."""
        for name in SERVERS:
            self.join(name)
        if not until(AGREEMENT_SECONDS, lambda: all(one.is_ready() for one in self.servers)):
            raise TimeoutError("the servers have not started")
        for name in CLIENTS:
            self.join(name)
        self.settle()
        for server in self.servers:
            count_traffic(server)
            self.log_starts.append(server.log.stat().st_size)

    def join(self, name: str) -> None:
        self.members[name].start(self.key, self.servers[0])
        self.wanted[name] = "alive"

    def stop(self, name: str) -> None:
        self.members[name].end(self.members[name].leave_signal)
        self.wanted[name] = "left"

    def kill(self, name: str) -> None:
        self.members[name].end(signal.SIGKILL)
        self.wanted[name] = "failed"

    def restart(self, name: str) -> None:
        self.stop(name)
        self.join(name)

    def rotate(self, name: str) -> None:
        """A server stands in for a client of Consul, and for a pingd that refuses beforehand."""
        member = self.members[name] if self.members[name].can_change_keys else self.servers[0]
        before = self.servers[0].keys()
        former = set().union(*before)
        refusal = member.replace_keys(former)
        if refusal and isinstance(member, Guest) and self.servers[0].keys() == before:
            print(f"  pingctl has changed nothing: {refusal}", flush=True)
            refusal = self.servers[0].replace_keys(former)
        after = self.servers[0].keys()
        fresh = set().union(*after) - former
        if refusal or len(fresh) != 1 or any(keys != fresh for keys in after):
            kept = sum(bool(keys & former) for keys in after)
            self.fault(f"{kept} of {len(after)} pools have an old key after a rotation. {refusal}")
        self.key = min(fresh, default=self.key)

    def fault(self, text: str) -> None:
        self.record.faults.append(" ".join(text.split()))

    def misjudged(self) -> list[str]:
        return [f"{server.name} lists {name} as {states.get(name)}" for server in self.servers
                for states in [server.states()] for name, wanted in self.wanted.items()
                if states.get(name) != wanted]

    def queued(self) -> Counter[str]:
        return sum((Counter(server.queued()) for server in self.servers), Counter())

    def settle(self) -> None:
        """Waits until the servers agree and are quiet, and sees if they still get an event."""
        if not until(AGREEMENT_SECONDS, lambda: not self.misjudged()):
            self.fault(", ".join(self.misjudged()))
        # A flood may begin only when the news has gone round.
        time.sleep(GOSSIP_SECONDS)
        if not until(DRAINING_SECONDS, lambda: not self.queued()):
            depths = ", ".join(f"{count:,} in {name}" for name, count in self.queued().items())
            self.fault(f"the servers' queues do not drain: {depths}")
        self.record.events += 1
        event = f"step{self.record.events}"
        self.servers[self.record.events % len(SERVERS)].fire(event)
        if not until(GOSSIP_SECONDS, lambda: all(one.has_event(event) for one in self.servers)):
            self.record.late_events += 1

    def take(self, step: Step) -> None:
        known = len(self.record.faults)
        try:
            getattr(self, step[0])(step[1])
            self.settle()
        except (*NO_ANSWER, subprocess.TimeoutExpired) as error:
            self.fault(f"no answer: {error}")
        faults = self.record.faults
        faults[known:] = [f"after {' '.join(step)}: {text}" for text in faults[known:]]

    def read_servers(self) -> None:
        for server, start in zip(self.servers, self.log_starts, strict=True):
            self.record.traffic += traffic_of(server)
            self.record.lines += complaints(server.log.read_bytes()[start:].decode("latin-1"))


def in_both(hosts: list[Host], work: Callable[[Host], None]) -> None:
    """Both clusters run equally long under the same load, so their counts can be compared."""
    with ThreadPoolExecutor() as threads:
        list(threads.map(work, hosts))


def compare(hosts: list[Host], steps: list[Step]) -> int:
    """Takes the steps, and returns the exit code. The second host is the control."""
    in_both(hosts, Host.begin)
    for step in steps:
        print(*step, flush=True)
        in_both(hosts, partial(Host.take, step=step))
    in_both(hosts, Host.read_servers)
    guest, control = (host.record for host in hosts)
    print(*table(guest, control), sep="\n")
    found = list(harms(guest, control))
    for text in found:
        print(f"HARM: {text}")
    for text in control.faults:
        print(f"THE CONTROL HAS FAILED: {text}")
    return 2 if control.faults else int(bool(found))


def compare_beside(agent: Kind, guest: Kind, steps: list[Step], network: Network,
                   folder: Path) -> int:
    """Makes a cluster of agents with such guests, and its control. Returns the exit code."""
    with contextlib.ExitStack() as ends:
        def member(name: str, kind: type[Member], program: Path, place: Path) -> Member:
            number = len(network.keepers)
            network.add_host(number)
            made = kind(name, program, address(number), network.on(number), place)
            ends.callback(made.space.close)
            return made

        hosts = [Host({name: member(name, *(kind if name in GUESTS else agent), folder / place)
                       for name in NAMES})
                 for kind, place in [(guest, "pingd"), (agent, "control")]]
        try:
            return compare(hosts, steps)
        except TimeoutError as error:
            print(error)
            return 2


def run(options: argparse.Namespace) -> int:
    kinds = {"consul": (ConsulAgent, options.consul or shutil.which("consul")),
             "serf": (SerfAgent, shutil.which("serf"))}
    programs = [(title, *kinds[title]) for title in chosen(options.only, kinds) or kinds]
    if not all(program for *_, program in programs):
        print("soak: there is no consul in PATH, and Debian 12 has no package of it. Name one with "
              "--consul PROGRAM, or use --only serf", file=sys.stderr)
        return 69
    os.umask(0o077)
    draws = random.Random(options.seed)
    steps = [("join", name) for name in GUESTS]
    steps += [step for _ in range(options.rounds) for step in draw_round(draws)]
    network, code = Network(0), 0
    with workspace("guest") as space:
        for title, kind, program in programs:
            print(f"Beside {title}:", flush=True)
            code = max(code, compare_beside((kind, program), (Guest, options.pingd), steps,
                                            network, space.folder / title))
        if code:
            sys.exit(code)
    print("No harm.")
    return 0
