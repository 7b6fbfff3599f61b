# SPDX-License-Identifier: Apache-2.0
"""Steady producers and workers, whose pauses `progress` judges.

The orders cannot show pauses, because their workers also wait for the database.
"""

import contextlib
import itertools
import threading
import time
from collections.abc import Callable, Iterator

from lab.waiting import Broken
from stack.checker import Observations
from stack.disks import PULSE
from stack.guide import Stack
from stack.hosts import NAMES, Host, expect
from stack.progress import Flow, TrackedJob, long_pauses, pauses, wrong_runs

BEAT_SECONDS, LEASE_SECONDS = 1, 5
# Every other job has this delay, so that each fault meets jobs that wait.
DELAY_SECONDS = 6


class Pulses:
    """Each host is the first holder of one queue. That has clients there, and at two others."""

    def __init__(self, stack: Stack, seen: Observations) -> None:
        self.stack, self.seen = stack, seen
        self.flows: list[Flow] = []
        # The flow of the workers of each queue.
        self.queues: dict[str, Flow] = {}
        self.jobs: dict[str, TrackedJob] = {}
        self.strange_payloads: list[str] = []
        self.numbers = itertools.count()
        self.production_end, self.work_end = threading.Event(), threading.Event()

    def start(self) -> None:
        for number, name in enumerate(NAMES):
            queue = self.queue_of(self.stack.hosts[name])
            own, second, third = (self.stack.hosts[NAMES[(number + step) % len(NAMES)]]
                                  for step in range(3))
            self.queues[queue] = self.flow(f"of {queue} ran", second, third)
            for host in second, third:
                self.repeat(self.work_end, 0.1, self.work, queue, host)
            # Two hosts may stop at once, and a queue without a producer would seem to pause.
            for host in own, second, third:
                flow = self.flow(f"of {queue} was confirmed at {host.name}", host)
                self.repeat(self.production_end, BEAT_SECONDS, self.produce, queue, host, flow)
        print("first holders:", *map("=".join, zip(self.queues, NAMES, strict=True)), flush=True)

    def queue_of(self, host: Host, prefix: str = PULSE) -> str:
        names = (f"{prefix}{number}" for number in range(200))
        return next(name for name in names if name not in self.queues
                    and self.stack.get(host, f"/queues/{name}").get("holders", [])[:1]
                    == [host.name])

    def flow(self, text: str, *hosts: Host) -> Flow:
        self.flows.append(Flow(text, [host.name for host in hosts], [time.monotonic()]))
        return self.flows[-1]

    @staticmethod
    def repeat(end: threading.Event, pause: float, step: Callable[..., None], *values: object
               ) -> None:
        def run() -> None:
            while not end.wait(pause):
                step(*values)

        threading.Thread(target=run, daemon=True).start()

    def produce(self, queue: str, host: Host, flow: Flow) -> None:
        self.add(queue, host, "", DELAY_SECONDS * (len(flow.times) % 2))
        flow.times.append(time.monotonic())

    def add(self, queue: str, host: Host, filling: str, delay: int) -> TrackedJob:
        """Sends new jobs until one is on two disks.

        They have no idempotency keys, whose rows would slow the nodes more with each minute.
        """
        path = f"/queues/{queue}/jobs?minCopies=2&backoff=1s&delay={delay}s"
        while True:
            text = f"{queue}.{next(self.numbers)} {filling}"
            job = self.jobs[text] = TrackedJob(self.queues[queue], delay, time.monotonic())
            if self.stack.post(host, path, {"text": text}):
                job.confirmed = time.monotonic()
                return job
            if self.work_end.wait(0.25):
                return job

    def work(self, queue: str, host: Host) -> None:
        path = f"/queues/{queue}/lease?limit=20&wait=20s&lease={LEASE_SECONDS}s"
        leased = self.stack.post(host, path).get("jobs", [])
        if not leased:
            return
        self.queues[queue].times.append(time.monotonic())
        jobs = [self.jobs[one["text"]] for one in leased if one.get("text") in self.jobs]
        self.strange_payloads += [str(one) for one in leased if one.get("text") not in self.jobs]
        for job in jobs:
            job.worker = host.name
            job.runs.append(time.monotonic())
        tokens = {"tokens": [one["token"] for one in leased]}
        if self.stack.post(host, f"/queues/{queue}/ack", tokens).get("done") == len(leased):
            for job in jobs:
                job.acknowledged = min(job.acknowledged, time.monotonic())

    def violations(self) -> Iterator[str]:
        now = time.monotonic()
        yield from (f"a worker got what was never sent: {one[:300]}"
                    for one in self.strange_payloads)
        if not self.production_end.is_set():
            yield from long_pauses(self.flows, self.seen, now)
        yield from wrong_runs(self.jobs, self.seen, now)

    def longest_pause(self, since: float = 0) -> float:
        """Pauses of up to two seconds count as 0."""
        now = time.monotonic()
        return max((seconds for flow in self.flows
                    for begin, seconds in pauses(flow, self.seen, now)
                    if since < begin + seconds), default=0)

    def finish(self) -> list[str]:
        """Returns the violations, once the workers have had time for the last jobs."""
        def waiting() -> list[str]:
            return [f"{text[:40]} was confirmed, and never ran"
                    for text, job in self.jobs.copy().items()
                    if job.confirmed < time.monotonic() and not job.runs]

        self.production_end.set()
        with contextlib.suppress(Broken):
            expect("the last jobs", lambda: not waiting())
        self.work_end.set()
        return waiting() + list(self.violations())
