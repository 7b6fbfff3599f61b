# SPDX-License-Identifier: Apache-2.0
"""Nodes that end in order and stay away, while plain messages and long polls go on.

A next process that comes within seconds would make up for what the former one has dropped.
"""

import contextlib
import itertools
import json
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from lab.waiting import Broken
from stack.actions import WEBS, WORKERS, Action, forwards_of, shops
from stack.disks import PULSE
from stack.guide import DATABASE, Stack
from stack.hosts import Host, expect
from stack.steady import Clients, WrongResponse, ask
from stack.trial import Trial, refuse

# Longer than a sender keeps its messages for a member that has left.
REBOOT_SECONDS = 60
SEND_PAUSE_SECONDS, JOB_PAUSE_SECONDS, POLLERS = 0.02, 0.05, 4
# At this rate for each receiver, the backlog takes twice the 5 s that requests get.
BACKLOG_JOBS, BACKLOG_JOB_BYTES, KILOBITS = 240, 100_000, 16_000
SETTINGS = "/etc/pingd/pingd.yaml"


class Traffic:
    """A witness sends plain messages to the hosts, and adds jobs for which their workers poll."""

    def __init__(self, trial: Trial, hosts: list[Host]) -> None:
        self.stack, self.hosts = trial.stack, hosts
        self.witness = self.stack.hosts[DATABASE]
        self.topic = f"departure{len(trial.seen.outages)}"
        # At the holder itself, a poll needs no call whose reply could be dropped.
        self.queue = trial.pulses.queue_of(self.witness, f"{PULSE}-{self.topic}-")
        self.received: set[str] = set()
        self.senders, self.workers = Clients(), Clients()
        self.senders.add("job", self.witness.name, "", self.add, JOB_PAUSE_SECONDS)
        self.workers.add("poll", self.witness.name, "", partial(self.work, self.witness), 0.5)
        for host in hosts:
            self.senders.add("message", self.witness.name, host.name, partial(self.send, host),
                             SEND_PAUSE_SECONDS)
            for _ in range(POLLERS):
                self.workers.add("poll", host.name, "", partial(self.work, host), JOB_PAUSE_SECONDS)

    def ask(self, host: Host, path: str, body: object = None) -> dict:
        text = None if body is None else json.dumps(body)
        return json.loads(ask((host.address, 8946), path, text, self.stack.credentials))

    def send(self, host: Host, text: str) -> None:
        message = {"to": host.name, "topic": self.topic, "text": text}
        if (status := self.ask(self.witness, "/send", message)["results"][0]["status"]) == "queued":
            raise WrongResponse(status)

    def add(self, text: str) -> None:
        """A job whose only lease reaches no worker never runs."""
        self.ask(self.witness, f"/queues/{self.queue}/jobs?attempts=1", {"text": text})

    def work(self, host: Host, _: str) -> None:
        path = f"/queues/{self.queue}"
        if jobs := self.ask(host, f"{path}/lease?wait=5s&lease=1h", {})["jobs"]:
            self.received.update(job["text"] for job in jobs)
            self.ask(self.witness, f"{path}/ack", {"tokens": [job["token"] for job in jobs]})

    def confirmed(self, kind: str, target: str = "") -> set[str]:
        return {one.text for one in self.senders.attempts
                if (one.kind, one.target) == (kind, target) and not one.error}

    def await_senders(self) -> None:
        now = time.monotonic()
        expect("each sender to be served", lambda: self.senders.have_all_succeeded(since=now))

    def violations(self) -> Iterator[str]:
        """Ends the senders, and waits for what they were promised."""
        self.senders.stop()
        with contextlib.suppress(Broken):
            expect("the last jobs", lambda: self.confirmed("job") <= self.received, 30)
        if stranded := self.confirmed("job") - self.received:
            yield f"{len(stranded)} confirmed jobs have reached no worker"
        for host in self.hosts:
            copies = Counter(self.stack.inbox(host, self.topic))
            if lost := self.confirmed("message", host.name) - set(copies):
                yield f"{host.name} never got {len(lost)} messages that were sent"
            if max(copies.values(), default=0) > 1:
                yield f"{host.name} got a message twice"


@contextlib.contextmanager
def amid_traffic(trial: Trial, hosts: list[Host]) -> Iterator[None]:
    """The hosts' nodes end within this block, and must run again at its end."""
    traffic = Traffic(trial, hosts)
    try:
        traffic.await_senders()
        with contextlib.ExitStack() as outages:
            for host in hosts:
                outages.enter_context(trial.outage(host, forwards_of(host)))
            yield
        traffic.await_senders()
        refuse(traffic.violations())
    finally:
        traffic.senders.stopped.set()
        traffic.workers.stopped.set()
    messages = sum(len(traffic.confirmed("message", host.name)) for host in hosts)
    print(f"    {messages} messages and {len(traffic.confirmed('job'))} jobs arrived", flush=True)


def reboot_for_a_minute(trial: Trial, host: Host) -> None:
    before = shops(host)
    with amid_traffic(trial, [host]):
        host.power_off(is_orderly=True)
        time.sleep(REBOOT_SECONDS)
        host.boot()
    expect(f"{before} to run again", lambda: shops(host) == before)


def add_backlog(stack: Stack, holders: list[Host], prefix: str) -> str:
    """Returns the name of a queue that only these hosts have."""
    names = {host.name for host in holders}
    queue = next(name for name in (f"{prefix}{number}" for number in range(1_000))
                 if set(stack.get(holders[0], f"/queues/{name}").get("holders", [])) == names)
    for number in range(BACKLOG_JOBS):
        job = {"text": f"{number} ".ljust(BACKLOG_JOB_BYTES, ".")}
        if not stack.post(holders[0], f"/queues/{queue}/jobs?minCopies=2", job):
            raise Broken(f"job {number} of the backlog was refused")
    return queue


def work_off(stack: Stack, host: Host, queue: str) -> set[str]:
    numbers: set[str] = set()
    while jobs := stack.post(host, f"/queues/{queue}/lease?limit=20&wait=5s").get("jobs"):
        numbers.update(job["text"].split()[0] for job in jobs)
        stack.post(host, f"/queues/{queue}/ack", {"tokens": [job["token"] for job in jobs]})
    return numbers


def retire_holders(trial: Trial, host: Host) -> None:
    """An autoscaler ends both holders of a backlog, this host first or both at once."""
    stack = trial.stack
    holders = [host, *(stack.hosts[name] for name in WORKERS[1:] if name != host.name)]
    others = [one for one in stack.hosts.values() if one not in holders]
    queue = add_backlog(stack, holders, f"{PULSE}-backlog{len(trial.seen.outages)}-")
    with amid_traffic(trial, holders):
        for one in holders:
            one.run(f"echo 'leave-on-stop: true' >>{SETTINGS}; systemctl reload pingd")
        for one in others:
            stack.network.limit_rate(one.number, KILOBITS, 50)
        begin = time.monotonic()
        with ThreadPoolExecutor(trial.chance.choice([1, 2])) as pool:
            list(pool.map(Host.run, holders, itertools.repeat("systemctl stop pingd")))
        print(f"    the holders retired in {time.monotonic() - begin:.0f} s", flush=True)
        for one in others:
            stack.network.lift_limit(one.number)
        if missing := BACKLOG_JOBS - len(work_off(stack, others[0], queue)):
            raise Broken(f"{missing} of {BACKLOG_JOBS} jobs have stayed on the retired hosts")
        for one in holders:
            one.run(f"sed -i '/^leave-on-stop:/d' {SETTINGS}; systemctl start pingd worker")


# Each action, with the hosts among which the seed draws.
DEPARTURES: list[tuple[Action, list[str]]] = [
    (reboot_for_a_minute, WEBS + WORKERS[1:]), (retire_holders, WORKERS[1:])]
