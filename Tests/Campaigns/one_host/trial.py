# SPDX-License-Identifier: Apache-2.0
"""One or two hosts under load, and what they must have done after a start and after a fault."""

import contextlib
import math
import random
import ssl
import threading
import time
from collections.abc import Callable
from dataclasses import replace

from lab.intruders import Intruders
from lab.waiting import Broken, check, until
from one_host.checker import RETURN_SECONDS, SERVING_SECONDS, Checker, Fault, is_success
from one_host.clients import JOB, KINDS, LocalClients, StrictVisitors
from one_host.cluster import READY_PATH, Cluster
from stack.checker import Examination, Harm, Observations, lies, wrong_rows
from stack.hosts import Host, expect
from stack.restart_checker import DURABLE, Restart
from stack.trial import heals, problems, refuse
from stack.truth import Truth
from stack.visitors import Entrance

LOOK_SECONDS = 0.25
# Until jobs and messages that have waited are done, once all is well.
BACKLOG_SECONDS = 60


def say(text: str) -> None:
    print(f"{time.monotonic():.2f} {text}\n", end="", flush=True)


class Trial:
    """Begins when the first host serves the site."""

    def __init__(self, cluster: Cluster, intruders: Intruders, seed: int) -> None:
        self.cluster, self.intruders, self.chance = cluster, intruders, random.Random(seed)
        trust = ssl.create_default_context(cafile=cluster.files / "trusted.pem")
        self.visitors = StrictVisitors(cluster.hosts, Entrance(443, READY_PATH, trust), seed)
        self.seen, self.clients = Observations(self.visitors.requests), LocalClients(cluster)
        self.faults: list[Fault] = []
        self.truth = Truth({cluster.first.name: cluster.first}, set(), self.visitors, self.seen)
        self.truth.confirmed = lambda: self.confirmed_jobs(before=math.inf)
        # For each sender, the times in which its durable messages need not arrive.
        self.cancelled: list[tuple[str, float, float]] = []
        # Up to this time, all confirmed messages are known to have arrived.
        self.delivered_until = 0.0
        # When each host's pingd has last started.
        self.starts: dict[str, float] = {}
        self.certificates, self.longest_start, self.longest_return = 1, 0.0, 0.0

    def watch(self, host: Host) -> None:
        def ask_status() -> None:
            while not self.visitors.stopped.wait(1):
                begin = time.monotonic()
                if report := self.cluster.get(host, "/status"):
                    findings = [f"{one['code']}: {one['summary']}" for one in report["findings"]]
                    self.seen.statuses.append(
                        Examination(host.name, begin, time.monotonic(), report["ok"], findings))

        threading.Thread(target=ask_status, daemon=True).start()
        self.clients.start(host)

    def begin_fault(self, host: Host, harm: Harm, notice: float = math.inf) -> Fault:
        now = time.monotonic()
        fault = Fault(host.name, harm, now, noticed=now + notice)
        self.faults.append(fault)
        self.seen.outages.append(fault)
        return fault

    def set_members(self, hosts: list[Host]) -> None:
        """Tells the judge of "all is well" which hosts the operator counts on."""
        self.truth.hosts, self.truth.gateways = {host.name: host for host in hosts}, set(hosts)

    def is_member(self, host: Host) -> bool:
        return host.name in self.truth.hosts

    def cancel_messages(self, sender: Host) -> None:
        """The sender has just got to know the other host; its earlier messages may be gone."""
        self.cancelled.append((sender.name, self.delivered_until, time.monotonic()))

    def within(self, seconds: float, since: float, what: str, lacks: Callable[[], list[str]]
               ) -> float:
        """Waits until nothing lacks, and returns how long that took. Stalls do not count."""
        while True:
            self.intruders.check()
            begin = time.monotonic()
            if not (lacking := lacks()):
                return time.monotonic() - since
            # A stall that has just ended is noted during this pause.
            time.sleep(LOOK_SECONDS)
            if begin > self.seen.postponed(since + seconds, since):
                raise Broken(f"{seconds} s after {what}:\n  " + "\n  ".join(lacking))

    def lacks_at_balancer(self, host: Host, since: float) -> list[str]:
        if self.visitors.backends[host.name].ready_at < since:
            return ["its ready path has not answered 200, so the balancer sends it no visitor"]
        return [] if any(one.gateway == host.name and one.begin > since and one.is_good
                         for one in self.seen.requests) else ["it has served no visitor"]

    def lacks_for_clients(self, host: Host, since: float) -> list[str]:
        attempts = [one for one in self.clients.attempts if one.host == host.name
                    and one.begin > since and one.end < math.inf]
        lacking = []
        for kind in KINDS:
            own = [one for one in attempts if one.kind == kind]
            if not any(map(is_success, own)):
                lacking.append(f"no {kind} has succeeded: {own[-1] if own else 'none has ended'}")
        jobs = {one.text for one in attempts if one.kind == JOB and is_success(one)}
        if jobs and not jobs & self.clients.finished_jobs():
            lacking.append("none of the jobs that it has accepted has run")
        return lacking

    def lacks_in_status(self, host: Host, missing: Host, since: float) -> list[str]:
        own = [one for one in self.seen.statuses if one.host == host.name and one.begin > since]
        if any(not one.is_well and missing.name in " ".join(one.findings) for one in own):
            return []
        return [f"its status does not report that {missing.name} is missing: {own[-1:]}"]

    def expect_service(self, host: Host, fault: Fault, is_alone: bool = False) -> None:
        """Ends a fault in which the host's pingd was to start. `is_alone` if the other is away."""
        def started() -> float:
            shown = host.run("systemctl show --value -p ExecMainStartTimestampMonotonic pingd")
            return int(shown) / 1e6

        expect(f"the start of pingd at {host.name}", lambda: started() > fault.begin)
        start, other = started(), self.cluster.other(host)
        self.starts[host.name], fault.repair = start, min(fault.repair, start)

        def lacks() -> list[str]:
            lacking = self.lacks_at_balancer(host, start) + self.lacks_for_clients(host, start)
            if not lacking:
                fault.end = min(fault.end, time.monotonic())
            if is_alone and self.is_member(other):
                lacking += self.lacks_in_status(host, other, start)
            return lacking

        took = self.within(SERVING_SECONDS, start, f"the start of pingd at {host.name}", lacks)
        check(started() == start, f"pingd has started once more at {host.name}")
        self.longest_start = max(self.longest_start, took)
        say(f"    {host.name} serves {took:.1f} s after its start")

    def expect_visitors(self, host: Host, fault: Fault) -> None:
        """Ends a fault once the balancer uses the host, whose node runs already."""
        now = time.monotonic()
        self.within(SERVING_SECONDS, now, f"the balancer could reach {host.name}",
                    lambda: self.lacks_at_balancer(host, now))
        fault.end = time.monotonic()

    def expect_return(self, since: float) -> None:
        """Both nodes run, and have just become able to reach each other."""
        def lacks() -> list[str]:
            states = {host: self.cluster.state(self.cluster.other(host), at=host)
                      for host in self.cluster.hosts}
            return [f"{host.name} lists the other host as {state or 'nothing'}"
                    for host, state in states.items() if state != "alive"]

        took = self.within(RETURN_SECONDS, since, "the end of the silence", lacks)
        self.longest_return = max(self.longest_return, took)
        say(f"    the hosts list each other as alive after {took:.1f} s")

    def confirmed_jobs(self, before: float) -> set[str]:
        return {one.text for one in self.clients.attempts
                if one.kind == JOB and is_success(one) and one.end < before}

    def undone(self, before: float) -> list[str]:
        """The jobs and messages that were confirmed before that time, and are lost or doubled."""
        attempts = [
            replace(one, kind="cancelled message") if any(
                sender == one.host and begin <= one.end and one.begin < end
                for sender, begin, end in self.cancelled) else one
            for one in self.clients.attempts if one.kind == DURABLE and one.end < before]
        found = [f"the confirmed job {item} has not run"
                 for item in sorted(self.confirmed_jobs(before) - self.clients.finished_jobs())]
        if len(self.truth.hosts) > 1:
            inboxes = {host.name: self.clients.inbox(host) for host in self.cluster.hosts}
            found += Restart(attempts, inboxes).wrong_messages()
        return found

    def certificate(self, host: Host) -> bytes:
        with contextlib.closing(self.visitors.backends[host.name].connect()) as connection:
            return connection.sock.getpeercert(binary_form=True)

    def expect_health(self) -> None:
        """No fault is left, so all must get well, and nothing that was confirmed may be lost."""
        now, hosts = time.monotonic(), list(self.truth.hosts.values())

        def reports() -> list[dict]:
            return [self.cluster.get(host, "/status") for host in hosts]

        def are_well() -> bool:
            last = {one.host: one for one in self.seen.statuses if one.begin > now}
            return all(host.name in last and last[host.name].is_well for host in hosts)

        if not heals(are_well, lambda: [text for report in reports() if report
                                        for text in problems(report)]):
            raise Broken(f"all does not get well: {reports()}")
        until(BACKLOG_SECONDS, lambda: not self.undone(before=now))
        refuse(self.undone(before=now))
        if len(hosts) > 1:
            self.delivered_until = now
        expect("one certificate", lambda: len(set(map(self.certificate, hosts))) == 1)
        check(self.cluster.pebble.orders == self.certificates,
              f"{self.cluster.pebble.orders} certificates were ordered, not {self.certificates}")
        self.truth.expect_kept_jobs()
        self.judge()
        say(f"    all is well after {time.monotonic() - now:.1f} s")

    def checker(self) -> Checker:
        return Checker([host.name for host in self.cluster.hosts], self.faults, self.seen)

    def judge(self) -> None:
        self.intruders.check()
        now = time.monotonic()
        expect("open requests", lambda: not self.checker().open_requests(now, time.monotonic()))
        check(not self.truth.failure, f"the judge has failed: {self.truth.failure!r}")
        checker, ended = self.checker(), [one for one in self.seen.requests if one.end]
        refuse([*lies(self.seen), *checker.failed_requests(),
                *checker.failed_attempts(self.clients.attempts),
                *wrong_rows(ended, self.cluster.lines("orders"))])

    def finish(self) -> None:
        self.clients.stop()
        self.expect_health()
        self.visitors.stopped.set()

    def summary(self) -> str:
        requests = self.seen.requests
        messages = sum(one.kind == DURABLE and is_success(one) for one in self.clients.attempts)
        return (f"{len(requests)} requests, of which faults excuse "
                f"{sum(not one.is_good for one in requests if one.end)}; "
                f"{len(self.confirmed_jobs(math.inf))} jobs and {messages} durable messages; "
                f"a start took at most {self.longest_start:.1f} s, and a return "
                f"{self.longest_return:.1f} s")
