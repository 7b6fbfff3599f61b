# SPDX-License-Identifier: Apache-2.0
"""Runs actions under visitors, and judges each round by what Docker lists and visitors get."""

import json
import random
import time

from containers.actions import Action
from containers.host import Host
from containers.images import APPLICATIONS
from containers.resolver import ANSWERS, Resolver
from containers.visitors import EVERYBODY, Visitors
from lab.intruders import Intruders
from lab.waiting import Broken, check, until

PINGCTL = "docker compose exec pingd pingctl"
# A lookup that began before the containers were back may take 10 s to fail.
RECOVERY_SECONDS = 30
CALM_SECONDS = 1


def say(text: str) -> None:
    print(time.strftime("%T", time.gmtime()), text, flush=True)


class Rounds:
    def __init__(self, visitors: Visitors, intruders: Intruders, seed: int) -> None:
        self.intruders = intruders
        self.visitors, self.resolver, self.chance = visitors, Resolver(), random.Random(seed)
        self.hosts: list[Host] = []
        self.count = 0
        # How often an address has gone from one application to the other.
        self.handovers = 0
        self.owners: dict[tuple[str, str], str] = {}
        # These fail the run at its end, so that they cannot hide a wrong application.
        self.complaints: list[str] = []

    def add(self, host: Host) -> None:
        self.hosts.append(host)
        self.visitors.start(host, EVERYBODY)
        self.judge(f"the start of {host.name}")

    def run(self, action: Action) -> None:
        self.count += 1
        host = self.chance.choice(self.hosts)
        self.resolver.answer = self.chance.choice(list(ANSWERS))
        name = (f"round {self.count} ({action.__name__} at {host.name}, "
                f"the resolver says {self.resolver.answer})")
        began = time.time()
        action(host, self.chance)
        seconds = self.judge(name)
        visits = self.visitors.since(began)
        say(f"{name}: served after {seconds:.1f} s; "
            f"{sum(visit.has_failed for visit in visits)} of {len(visits)} requests failed")

    def judge(self, name: str) -> float:
        """Returns how long it took until all replicas served."""
        began = time.time()
        replicas = self.note_replicas()
        if not until(RECOVERY_SECONDS, lambda: not self.lacks(name, replicas, began)):
            self.complain(name, self.lacks(name, replicas, began))
        seconds = time.time() - began
        for host in self.hosts:
            self.check_members(name, host)
        self.check_applications(name)
        return seconds

    def note_replicas(self) -> set[str]:
        replicas = set()
        for host in self.hosts:
            for one in host.containers():
                if one.service in APPLICATIONS:
                    place = host.name, one.address
                    self.handovers += self.owners.get(place, one.service) != one.service
                    self.owners[place] = one.service
                    replicas.add(one.id)
        return replicas

    def lacks(self, name: str, replicas: set[str], began: float) -> str:
        """Says why the sites are not served in full yet; empty if they are."""
        self.check_applications(name)
        visits = self.visitors.since(began)
        failed = [visit for visit in visits if visit.has_failed]
        calm = self.visitors.since(max((visit.began for visit in failed), default=began))
        if failed and time.time() - failed[-1].began < CALM_SECONDS:
            return f"requests still fail: {failed[-1]}"
        for host in self.hosts:
            served = [one for one in calm if one.gateway == host.name and not one.has_failed]
            if idle := replicas - {visit.container for visit in served}:
                return f"{host.name} sends no request to {', '.join(sorted(idle))}"
            if waiting := set(EVERYBODY) - {visit.visitor for visit in served}:
                return f"{host.name} does not respond to {waiting}"
        return ""

    def check_applications(self, name: str) -> None:
        self.intruders.check()
        if wrong := [visit for visit in self.visitors.visits if visit.is_wrong]:
            self.save_state()
            raise Broken(f"{name}: {len(wrong)} responses of the wrong application; {wrong[0]}")

    def check_members(self, name: str, host: Host) -> None:
        if host.attempt(f"{PINGCTL} wait --well --timeout {RECOVERY_SECONDS}s").returncode != 0:
            self.complain(name, f"{host.name} says: {host.attempt(f'{PINGCTL} status').stdout}")
        members = json.loads(host.run(f"{PINGCTL} members -o json"))["members"]
        names = sorted(member["name"] for member in members)
        if names != [one.name for one in self.hosts]:
            self.complain(name, f"{host.name} has the members {names}")

    def complain(self, name: str, complaint: str) -> None:
        self.save_state()
        self.complaints.append(f"{name}: {complaint}")
        say(f"WRONG: {self.complaints[-1]}")

    def save_state(self) -> None:
        """Puts pingd's view into the log of commands."""
        for host in self.hosts:
            host.attempt(f"date -u; {PINGCTL} services shop; {PINGCTL} services admin; "
                         f"{PINGCTL} status")

    def finish(self) -> None:
        self.visitors.stop()
        self.check_applications("the end of the rounds")
        check(not self.complaints, "\n".join(self.complaints))
