# SPDX-License-Identifier: Apache-2.0
"""Upgrades the guide's stack from an earlier release, node by node."""

import itertools
import json
import threading
import time
from collections.abc import Iterator

from lab.waiting import Broken

from stack import actions
from stack.actions import WEBS, Action
from stack.disks import PULSE
from stack.guide import MONITOR, Stack
from stack.hosts import NAMES, Host, expect
from stack.restarts import restart, upgrade
from stack.trial import Trial

BACKLOG_JOBS = 1_000


class Backlog:
    """Jobs of the earlier release that are due, and that a slow worker has not reached yet."""

    QUEUE = f"{PULSE}-backlog"

    def __init__(self, stack: Stack) -> None:
        self.stack, self.limit = stack, 1
        # Every tenth is too large for its row.
        orders = [{"item": f"{number}".ljust(20 if number % 10 else 1_500, ".")}
                  for number in range(BACKLOG_JOBS)]
        self.added = {order["item"] for order in orders}
        self.received: set[str] = set()
        stack.add_jobs(self.QUEUE, orders, "minCopies=2")
        threading.Thread(target=self.work, daemon=True).start()

    def work(self) -> None:
        """Always has a job, because a queue whose due jobs do not move is not well."""
        path = f"/queues/{self.QUEUE}"
        for host in itertools.cycle(self.stack.hosts.values()):
            jobs = self.stack.post(host, f"{path}/lease?limit={self.limit}&wait=1s").get("jobs", [])
            self.received.update(json.loads(job["text"])["item"] for job in jobs)
            time.sleep(0.5)
            tokens = {"tokens": [job["token"] for job in jobs]}
            for other in self.stack.hosts.values() if jobs else ():
                if self.stack.post(other, f"{path}/ack", tokens):
                    break
            if self.added <= self.received:
                return

    def finish(self) -> None:
        print(f"{len(self.added - self.received)} jobs of the backlog still wait", flush=True)
        self.limit = 1_000
        expect("each job of the backlog to run", lambda: self.added <= self.received)
        if strange := self.received - self.added:
            raise Broken(f"a worker got what was never sent: {min(strange)}")


def runs_release(host: Host) -> bool:
    program = host.run("readlink /proc/$(systemctl show --value -p MainPID pingd)/exe")
    return program.strip().endswith("pingd-old")


def plan(trial: Trial) -> Iterator[tuple[Action, str]]:
    """Upgrades the hosts in a drawn order, and deploys and replaces the key in each mixture."""
    stack = trial.stack
    yield actions.add_fifth_host, "back3"
    yield actions.add_alerts, MONITOR
    yield actions.start_pulses, MONITOR
    backlog = Backlog(stack)
    stack.packages.offer("pingd-new")
    orders = stack.pebble.orders
    for name in trial.chance.sample(NAMES, len(NAMES)):
        yield upgrade, name
        if runs_release(stack.hosts[name]):
            raise Broken(f"{name} still runs {stack.packages.release}")
        yield actions.deploy, trial.chance.choice(WEBS)
        yield actions.rotate_keys, trial.chance.choice(NAMES)
    yield restart, trial.chance.choice(NAMES)
    backlog.finish()
    if crashed := [host.name for host in stack.hosts.values() if has_crashed(host)]:
        raise Broken(f"systemd has restarted the nodes of {crashed}")
    if stack.pebble.orders != orders:
        raise Broken("an upgraded gateway has ordered its certificate again")


def has_crashed(host: Host) -> bool:
    return bool(host.logged("^pingd.service: Scheduled restart job"))
