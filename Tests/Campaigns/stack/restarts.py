# SPDX-License-Identifier: Apache-2.0
"""Planned restarts and upgrades of a node, among clients that `restart_checker` judges."""

import contextlib
import json
import time
from functools import partial

from lab.waiting import Broken
from stack.applications import Celery, Pool, Programs
from stack.checker import Harm
from stack.disks import PULSE
from stack.guide import DATABASE, commands
from stack.hosts import Host, expect
from stack.restart_checker import DURABLE, Restart
from stack.steady import FAILURES, Clients, ask, require
from stack.trial import Trial, refuse

# Between a client's requests. Tasks come no faster than one of Celery's workers takes them.
PAUSE_SECONDS, TASK_PAUSE_SECONDS = 0.1, 0.25
METHOD, TASK = "repeat", "Celery task"


def restart(trial: Trial, host: Host) -> None:
    among_clients(trial, host, "systemctl restart pingd")


def upgrade(trial: Trial, host: Host) -> None:
    among_clients(trial, host, commands("Upgrade"))


class Load:
    """The clients of one restart: at the host, and at a peer that needs the host."""

    def __init__(self, trial: Trial, host: Host, ends: contextlib.ExitStack) -> None:
        self.stack, self.host = trial.stack, host
        self.peer = trial.chance.choice([one for one in self.stack.workers if one is not host])
        self.topic = f"restart{len(trial.seen.outages)}"
        self.clients = Clients()
        self.seen = Restart(self.clients.attempts)
        programs = ends.enter_context(contextlib.closing(Programs(self.stack, host)))
        # The host is the queue's first holder, so that the peer's worker needs it too.
        queue = trial.pulses.queue_of(host, f"{PULSE}-{self.topic}-")
        self.celery = Celery(programs, [host, self.peer], queue)
        for one in host, self.peer:
            programs.serve_calls(one, METHOD)
        for one in host, self.peer:
            expect(f"the worker for calls at {one.name}", partial(self.serves_calls, one))
        pools = {one: ends.enter_context(contextlib.closing(Pool()))
                 for one in (host, self.peer) if one in self.stack.workers}
        ends.callback(self.clients.stopped.set)
        self.clients.add(TASK, host.name, "", self.celery.send, TASK_PAUSE_SECONDS)
        expect("Celery's workers", lambda: self.have_workers_run(since=0))
        self.add_clients(pools)

    def add_clients(self, pools: dict[Host, Pool]) -> None:
        add = partial(self.clients.add, pause=PAUSE_SECONDS)
        for one, other in (self.host, self.peer), (self.peer, self.host):
            add(DURABLE, one.name, "", partial(self.send, one))
            add("call", one.name, other.name, partial(self.call, one, other))
        for one, pool in pools.items():
            with self.stack.network.entered(one.number):
                add("forwarded connection", one.name, DATABASE, pool.use)

    def ask(self, host: Host, path: str, body: str | None = None) -> bytes:
        return ask((host.address, 8946), path, body, self.stack.credentials)

    def send(self, host: Host, text: str) -> None:
        self.ask(host, "/send", json.dumps({"text": text, "topic": self.topic, "durable": True}))

    def call(self, host: Host, target: Host, text: str) -> None:
        require(self.ask(host, f"/rpc/{target.name}/{METHOD}?timeout=50s", text).decode(), text)

    def serves_calls(self, host: Host) -> bool:
        with contextlib.suppress(*FAILURES):
            self.call(host, host, "ready")
            return True
        return False

    def have_workers_run(self, since: float) -> bool:
        return {self.host.name, self.peer.name} == {
            run.host for run in self.celery.runs() if run.end > since}

    def await_each_client(self) -> None:
        now = time.monotonic()
        expect("each client to be served", lambda: self.clients.have_all_succeeded(since=now))
        expect("a task at each of Celery's workers", lambda: self.have_workers_run(since=now))

    def have_tasks_ended(self) -> bool:
        queue = self.stack.get(self.peer, f"/queues/{self.celery.queue}")
        return not queue.get("notKnown") and queue.get("waiting") == queue.get("running") == 0

    def finish(self) -> None:
        """Stops the clients, and waits until the nodes owe nothing more."""
        self.clients.stop()
        for one in self.host, self.peer:
            expect(f"the outbox of {one.name} to be empty",
                   lambda one=one: self.stack.get(one, "/outbox").get("recipients") == [])
        self.seen.inboxes = {name: self.stack.inbox(one, self.topic)
                             for name, one in self.stack.hosts.items()}
        expect("Celery's queue to be empty", self.have_tasks_ended)
        self.seen.runs = self.celery.runs()
        sent = {one.text for one in self.seen.attempts if one.kind == TASK and not one.error}
        if lost := sent - {run.task for run in self.seen.runs}:
            raise Broken(f"{len(lost)} confirmed tasks never ran")


def among_clients(trial: Trial, host: Host, script: str) -> None:
    with contextlib.ExitStack() as ends:
        load = Load(trial, host, ends)
        load.await_each_client()
        try:
            with trial.outage(host, Harm.NONE) as outage:
                outage.is_serving = True
                host.run(script)
            load.await_each_client()
            load.finish()
        except (Broken, *FAILURES) as error:
            findings = trial.stack.get(host, "/status").get("findings")
            refuse([f"{error}; the findings at {host.name}: {findings}", *load.seen.violations()])
        refuse(load.seen.violations())
    attempts = load.seen.attempts
    waits = [one.end - one.begin for one in attempts if one.end > outage.begin]
    print(f"    {len(attempts)} requests of other clients, of which "
          f"{sum(bool(one.error) for one in attempts)} failed; the longest took {max(waits):.1f} s",
          flush=True)
