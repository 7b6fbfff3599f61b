# SPDX-License-Identifier: Apache-2.0
"""The stack under load, with a doctor and every node's status that judge it all the time."""

import contextlib
import itertools
import math
import random
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from lab.waiting import Broken, until
from stack.checker import (
    JOB_SECONDS,
    VISITOR_SECONDS,
    Alert,
    AlertLook,
    Examination,
    Harm,
    Observations,
    Outage,
    false_alerts,
    false_statuses,
    false_verdicts,
    lies,
    status_delays,
    tested_verdicts,
    unexcused_failures,
    wrong_rows,
)
from stack.guide import Stack
from stack.hosts import Host, expect
from stack.pulses import Pulses
from stack.truth import Truth, add_kept_jobs
from stack.visitors import Entrance, Visitors

HEALING_SECONDS = 180
# After a node's second freeze, the finding `self-impaired` lasts for up to four minutes.
IMPAIRED_SECONDS = 90
# The longest `for` of the alert rules, and the time until Prometheus has seen the last action.
PENDING_SECONDS, SCRAPE_SECONDS = 1_800, 30
SHOWN_VIOLATIONS = 8
# What a worker logs.
FAILED_ATTEMPT = r"^pingctl: job \w+ \(attempt"


def refuse(violations: Iterable[str]) -> None:
    if found := list(violations):
        raise Broken(f"{len(found)} times:\n  " + "\n  ".join(found[:SHOWN_VIOLATIONS]))


def problems(report: Any) -> list[str]:
    return [f"{one['code']}: {one['summary']}" for one in report["findings"]
            if one["severity"] != "note"]


def heals(is_well: Callable[[], object], findings: Callable[[], list[str]]) -> bool:
    """Whether all gets well in time; only `self-impaired` may take longer."""
    return until(HEALING_SECONDS, is_well) or (
        any(one.startswith("self-impaired:") for one in findings())
        and until(IMPAIRED_SECONDS, is_well))


class Trial:
    def __init__(self, stack: Stack, entrance: Entrance, seed: int) -> None:
        self.stack, self.chance = stack, random.Random(seed)
        self.versions = (f"v{number}" for number in itertools.count(2))
        self.visitors = Visitors(stack.webs, entrance, seed)
        self.seen = Observations(self.visitors.requests)
        # The doctor is not asked at this host, which may not answer.
        self.target: Host | None = None
        self.truth = Truth(stack.hosts, add_kept_jobs(stack), self.visitors, self.seen)
        self.pulses = Pulses(stack, self.seen)
        self.longest_pause = 0.0
        threading.Thread(target=self.examine, daemon=True).start()
        threading.Thread(target=self.ask_prometheus, daemon=True).start()
        for host in stack.hosts.values():
            threading.Thread(target=self.ask_status, args=(host,), daemon=True).start()
        self.expect_health()
        self.visitors.start()

    def examine(self) -> None:
        for host in itertools.cycle(self.stack.hosts.values()):
            begin = time.monotonic()
            if host is not self.target and (report := self.stack.get(host, "/doctor")):
                findings = problems(report) + [str(gap) for gap in report.get("unchecked", [])]
                self.seen.examinations.append(
                    Examination(host.name, begin, time.monotonic(), report["ok"], findings))
            if self.visitors.stopped.wait(0.7):
                return

    def ask_status(self, host: Host) -> None:
        while not self.visitors.stopped.wait(1):
            begin = time.monotonic()
            if report := self.stack.get(host, "/status"):
                self.seen.statuses.append(
                    Examination(host.name, begin, time.monotonic(), report["ok"], problems(report)))

    def ask_prometheus(self) -> None:
        while not self.visitors.stopped.wait(5):
            self.look_at_alerts()

    def look_at_alerts(self) -> AlertLook:
        answer = self.stack.prometheus("alerts").get("alerts")
        pending, firing = ([Alert(one["labels"]["alertname"], one["labels"].get("instance", ""))
                            for one in answer or [] if one["state"] == state]
                           for state in ("pending", "firing"))
        look = AlertLook(time.monotonic(), pending, firing)
        if answer is not None:
            self.seen.alerts.append(look)
        return look

    @contextlib.contextmanager
    def outage(self, host: Host, harm: Harm) -> Iterator[Outage]:
        outage = Outage(host.name, harm, time.monotonic())
        self.seen.outages.append(outage)
        self.target = host
        yield outage
        self.target, outage.end = None, time.monotonic()
        outage.repair = min(outage.repair, outage.end)

    def is_whole(self) -> bool:
        """Whether each web host knows a healthy shop at both, so that one may be taken away."""
        webs = self.stack.webs
        return self.visitors.are_all_ready() and all(
            len(self.stack.get(host, "/members?service=shop").get("members", [])) == len(webs)
            for host in webs)

    def expect_health(self) -> None:
        expect("both shops", self.is_whole)
        now, examinations = time.monotonic(), self.seen.examinations
        if not heals(lambda: any(one.is_well and one.begin > now for one in examinations[-1:]),
                     lambda: [finding for one in examinations[-1:] for finding in one.findings]):
            raise Broken(f"the doctor does not get well: {examinations[-1:]}")
        for host in self.stack.hosts.values():
            if host.runs("pingd.service") and not self.heals(host):
                raise Broken(f"{host.name} does not get well: {self.stack.get(host, '/status')}")
        for outage in self.seen.outages:
            outage.healed = min(outage.healed, time.monotonic())

    def heals(self, host: Host) -> bool:
        return heals(lambda: self.stack.get(host, "/status").get("ok"),
                     lambda: problems(self.stack.get(host, "/status") or {"findings": []}))

    def becomes_well(self, host: Host, seconds: float) -> bool:
        return until(seconds, lambda: self.stack.get(host, "/status").get("ok"))

    def judge(self) -> None:
        now = time.monotonic()
        expect("open requests", lambda: self.visitors.have_ended(before=now))
        self.seen.failed_jobs = [(host.name, *line) for host in self.stack.workers
                                 for line in host.logged(FAILED_ATTEMPT)]
        refuse([*lies(self.seen), *unexcused_failures(self.seen), *false_verdicts(self.seen),
                *false_statuses(self.seen), *false_alerts(self.seen), *self.pulses.violations()])

    def await_alerts(self) -> None:
        """Lets each alert that planned work has begun either fire or end."""
        time.sleep(SCRAPE_SECONDS)
        expect("pending alerts", lambda: not self.look_at_alerts().pending, PENDING_SECONDS)

    def finish(self) -> None:
        """Lets the workers do the remaining jobs, and compares the rows with the orders."""
        def violations() -> list[str]:
            return list(wrong_rows(self.seen.requests, self.stack.sql("SELECT item FROM orders")))

        if self.seen.first_fault == math.inf:
            self.await_alerts()
        self.judge()
        self.longest_pause = self.pulses.longest_pause()
        refuse(self.pulses.finish())
        self.visitors.stopped.set()
        self.judge()
        with contextlib.suppress(Broken):
            expect("the last rows", lambda: not violations())
        refuse(violations())

    def summary(self) -> str:
        requests, examinations = self.seen.requests, self.seen.examinations
        tested = {id(one) for _, verdicts in tested_verdicts(self.seen) for _, one in verdicts}
        ran = sum(bool(job.runs) for job in self.pulses.jobs.values())
        pulses = (f"; {ran} further jobs ran, and paused for at most "
                  f"{max(self.longest_pause, 2):.1f} s" if self.pulses.jobs else "")
        return (f"{len(requests)} requests, "
                f"{sum(bool(one.item) and one.is_good for one in requests)} confirmed orders; "
                f"{sum(bool(one.end) and not one.is_good for one in requests)} requests and "
                f"{len(self.seen.failed_jobs)} attempts at jobs failed; the doctor was well "
                f"{sum(one.is_well for one in examinations)} of {len(examinations)} times; "
                f"of {len(self.seen.statuses)} statuses, the last that was wrongly well came "
                f"{self.longest_delay(VISITOR_SECONDS):.1f} s after visitors were affected, and "
                f"{self.longest_delay(JOB_SECONDS):.1f} s after jobs were; none warned during "
                f"{len(self.seen.quiet_times)} planned actions; {len(tested)} verdicts "
                "came while a promise was broken, and none was well" + pulses)

    def longest_delay(self, limit: float) -> float:
        return max((delay for _, delay, allowed in status_delays(self.seen) if allowed == limit),
                   default=0)
