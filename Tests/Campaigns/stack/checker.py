# SPDX-License-Identifier: Apache-2.0
"""Judges what visitors, workers and the doctor saw, by docs/operate/failures.md.

Each "all is well" is held against the promises that were broken at that time.

Times are seconds on the monotonic clock, as in the hosts' logs.
"""

import enum
import math
from bisect import bisect
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

# A response that takes longer has failed. Lasting faults are longer, so waiting one out fails too.
SLOW_SECONDS = 12
# Until checks, probes or the balancer have noticed that a process has ended, or is silent.
CRASH_SECONDS, SILENCE_SECONDS = 3, 12
# For how long "all is well" may outlast a promise, unless a member has fallen silent.
TRUTH_SECONDS = 5
# Until a node has examined itself after requests began to fail.
EXAMINATION_SECONDS = 3
# For how long a node's status may be well after visitors, or only jobs, are affected.
VISITOR_SECONDS, JOB_SECONDS = 15, 90
# Failed requests with shorter pauses between them belong to one fault.
FAILURE_GAP_SECONDS = 3
# Until Prometheus knows of a change: a self-check, its list of targets, a scrape and an evaluation.
ALERT_SECONDS = 90
# The rules keep an alert for two minutes after a node has gone or started, plus a scrape and two
# evaluations.
KEPT_ALERT_SECONDS = 165
# From the last request of a job's attempt until its worker has logged the failure.
ATTEMPT_SECONDS = 2
# The finding of a node on an overloaded machine.
BUSY = "self-impaired"


@dataclass
class Request:
    gateway: str
    # What a POST orders; empty for a GET.
    item: str
    begin: float
    end: float = 0
    # 0 without a response.
    status: int = 0
    text: str = ""
    # What a GET asks for.
    path: str = "/"

    @property
    def is_good(self) -> bool:
        return self.status == (201 if self.item else 200)

    def __str__(self) -> str:
        what = f"POST {self.item}" if self.item else f"GET {self.path}"
        return (f"{what} at {self.gateway} from "
                f"{self.begin:.2f} to {self.end:.2f}: {self.status} {self.text[:120]!r}")


@dataclass(frozen=True)
class Examination:
    host: str
    begin: float
    end: float
    is_well: bool
    findings: list[str]

    @property
    def blames_machine(self) -> bool:
        """Whether it says only that a node gets too little of the processor."""
        return {text.partition(":")[0] for text in self.findings} == {BUSY}


class Harm(enum.Flag):
    """What an action takes away at its host, and so which failures the guarantees allow."""

    NONE = 0
    # The visitor's own node: the promise is only for "an application or another node".
    GATEWAY = enum.auto()
    # An instance: a POST that may have run there is not repeated. A GET is.
    SHOP = enum.auto()
    # The shop itself answers orders with 500, and a response is never repeated.
    ORDERS = enum.auto()
    # One end of forwarded connections: the worker's, or the only database's.
    WORKER = enum.auto()
    DATABASE = enum.auto()
    # Every instance of the shop: any request may be refused.
    SITE = enum.auto()


@dataclass
class Outage:
    host: str
    harm: Harm
    begin: float
    # From then on the cluster must know, and new requests must avoid the host.
    noticed: float = math.inf
    # When the repair began, and when it was complete.
    repair: float = math.inf
    end: float = math.inf
    # For how long a node's status may miss the fault; infinite if no visitor or job need notice.
    allowed_delay: float = math.inf
    # The promise that is broken from `held` until `repair`; empty if the fault need break none.
    breach: str = ""
    held: float = math.inf
    # When all was well again. Until then the host's own clients may pause, unless it `is_serving`.
    healed: float = math.inf
    is_serving: bool = False
    # Whether the node has stood still with its jobs in memory, so it must ask what was done.
    is_suspended: bool = False
    # True for a request that has failed in the way of a trouble, in which all processes run.
    symptom: Callable[[Request], bool] | None = None

    def excuses(self, request: Request) -> bool:
        if request.end < self.begin:
            return False
        if self.symptom:
            return request.begin < self.end and self.symptom(request)
        if Harm.ORDERS in self.harm:
            return bool(request.item) and request.status == 500 and request.begin < self.end
        if Harm.SITE in self.harm:
            return request.status in (502, 503) and request.begin < self.end
        if request.begin > self.noticed:
            return False
        if Harm.GATEWAY in self.harm and request.gateway == self.host:
            return True
        return Harm.SHOP in self.harm and bool(request.item) and request.status in (201, 502, 504)

    def excuses_job(self, host: str, time: float) -> bool:
        is_hit = Harm.DATABASE in self.harm or (Harm.WORKER in self.harm and host == self.host)
        return is_hit and self.begin < time < self.end + SILENCE_SECONDS


@dataclass
class Breach:
    """A promise of "all is well", and a time during all of which it was broken."""

    text: str
    begin: float
    end: float


@dataclass(frozen=True)
class Alert:
    name: str
    # Empty if it is about the whole cluster.
    host: str


@dataclass(frozen=True)
class AlertLook:
    time: float
    pending: list[Alert]
    firing: list[Alert]

    @property
    def is_quiet(self) -> bool:
        return not self.pending and not self.firing


@dataclass
class Observations:
    requests: list[Request] = field(default_factory=list)
    examinations: list[Examination] = field(default_factory=list)
    # The answers of every node's GET /status; `findings` has only errors and warnings.
    statuses: list[Examination] = field(default_factory=list, kw_only=True)
    # Planned work that affects nothing: its name, beginning and end.
    quiet_times: list[tuple[str, float, float]] = field(default_factory=list, kw_only=True)
    outages: list[Outage] = field(default_factory=list)
    # The worker's host, the time, and the line of its log.
    failed_jobs: list[tuple[str, float, str]] = field(default_factory=list)
    breaches: list[Breach] = field(default_factory=list)
    # The times in which the machine has run no thread of the judge, and perhaps none of a node.
    stalls: list[tuple[float, float]] = field(default_factory=list)
    # Prometheus's answers, and when the first action began that is not planned.
    alerts: list[AlertLook] = field(default_factory=list)
    first_fault: float = math.inf

    def note(self, broken: dict[str, str], lasting: dict[str, Breach], begin: float, end: float
             ) -> dict[str, Breach]:
        """Adds a look from `begin` to `end`. Takes the last look's breaches; returns its own."""
        found = {}
        for subject, text in broken.items():
            if subject in lasting:
                found[subject] = lasting[subject]
                found[subject].end = begin
            else:
                found[subject] = Breach(text, end, end)
                self.breaches.append(found[subject])
        return found

    def postponed(self, limit: float, since: float) -> float:
        """A time limit whose clock starts at `since`, and stops while the machine stalls."""
        for begin, end in self.stalls:
            if since < end and begin < limit:
                limit += end - max(begin, since)
        return limit


def unexcused_failures(seen: Observations) -> Iterator[str]:
    for request in seen.requests:
        has_failed = not request.is_good or request.end - request.begin > SLOW_SECONDS
        if request.end and has_failed and not any(one.excuses(request) for one in seen.outages):
            yield f"a request failed: {request}"
    for host, time, line in seen.failed_jobs:
        if not any(outage.excuses_job(host, time) for outage in seen.outages):
            yield f"a job failed at {host} at {time:.2f}: {line}"


def failed_requests(seen: Observations) -> list[Request]:
    """Leaves out the symptoms of troubles: `lies` judges those, with their own time to notice."""
    troubles = [one for one in seen.outages if one.symptom]
    return [request for request in seen.requests if request.end and not request.is_good
            and not any(one.excuses(request) for one in troubles)]


def false_verdicts(seen: Observations) -> Iterator[str]:
    failures = [(request.begin, request.end) for request in failed_requests(seen)]
    failures += [(time, time) for _, time, _ in seen.failed_jobs]
    starts = sorted(outage.begin for outage in seen.outages)
    span = EXAMINATION_SECONDS
    for one in seen.examinations:
        if not one.is_well:
            continue
        said = f"the doctor at {one.host} was well from {one.begin:.2f} to {one.end:.2f}"
        periods = [[end for _, end in failures if first < end < first + span]
                   for first in (one.begin - 2 * span, one.begin - span)]
        # Only a new request shows that the fault goes on. One that went to a host without power
        # fails when TCP repeats it, which may be seconds after that host is back.
        periods.append([end for begin, end in failures if one.end < begin < one.end + span])
        # The failures of two faults in a row do not make one that lasts.
        faults = [{bisect(starts, time) for time in ends} for ends in periods]
        if set.intersection(*faults):
            yield f"{said}, while requests failed"
        elif any(out.noticed < one.begin and one.end < out.repair
                 for out in seen.outages if not out.symptom):
            yield f"{said}, during a fault"


def failing_periods(seen: Observations) -> list[tuple[float, float]]:
    periods: list[tuple[float, float]] = []
    for time in sorted(request.end for request in failed_requests(seen)):
        is_same = periods and time - periods[-1][1] <= FAILURE_GAP_SECONDS
        periods.append((periods.pop()[0] if is_same else time, time))
    return periods


def status_delays(seen: Observations) -> Iterator[tuple[Examination, float, float]]:
    """Each status that was well during a fault, with the fault's age then, and the age allowed."""
    faults = [(*period, float(VISITOR_SECONDS)) for period in failing_periods(seen)]
    faults += [(one.begin, one.repair, one.allowed_delay)
               for one in seen.outages if one.allowed_delay < math.inf]
    for status in (one for one in seen.statuses if one.is_well):
        for begin, end, allowed in faults:
            if begin < status.begin and status.end < end:
                yield status, status.begin - begin, allowed


def false_statuses(seen: Observations) -> Iterator[str]:
    for status, delay, allowed in status_delays(seen):
        if delay > allowed:
            yield f"{status.host} was well at {status.begin:.2f}, {delay:.0f} s into a fault"
    for one in seen.statuses:
        if not one.findings:
            continue
        for name, begin, end in seen.quiet_times:
            if begin < one.begin and one.end < end:
                yield f"{one.host} warned at {one.begin:.2f}, during {name}: {one.findings}"


def deadline(breach: Breach, seen: Observations) -> float:
    """When every node must know of a breach. A stalled machine stops the clock."""
    silences = [one.noticed for one in seen.outages
                if one.begin <= breach.begin <= one.end and one.noticed < math.inf]
    return seen.postponed(max([breach.begin + TRUTH_SECONDS, *silences]), since=breach.begin)


def tested_verdicts(seen: Observations) -> Iterator[tuple[Breach, list[tuple[str, Examination]]]]:
    """Each lasting breach, with the commands and verdicts that must not be well because of it."""
    faults = [Breach(one.breach, one.held, one.repair) for one in seen.outages if one.breach]
    verdicts = [("status", one) for one in seen.statuses]
    verdicts += [("doctor", one) for one in seen.examinations]
    for breach in faults + seen.breaches:
        if breach.end > breach.begin + TRUTH_SECONDS:
            limit = deadline(breach, seen)
            yield breach, [(command, one) for command, one in verdicts if one.end < breach.end
                           and one.begin > limit]


def lies(seen: Observations) -> list[str]:
    """One sentence for each kind of breach; a lost disk breaks the same promise for many jobs."""
    found: dict[str, str] = {}
    for breach, verdicts in tested_verdicts(seen):
        if well := [(command, one) for command, one in verdicts if one.is_well]:
            speakers = sorted({f"{command} at {one.host}" for command, one in well})
            first, last = (pick(one.begin for _, one in well) - breach.begin for pick in (min, max))
            found.setdefault(breach.text, (
                f"from {breach.begin:.2f} on {breach.text}, but all was well {first:.0f} to "
                f"{last:.0f} s later: {', '.join(speakers)}"))
    return list(found.values())


def false_alerts(seen: Observations) -> list[str]:
    """The alerts and the statuses must agree, once Prometheus has had its time."""
    found: dict[object, str] = {}
    for look in list(seen.alerts):
        start = look.time - ALERT_SECONDS
        recent = [one for one in seen.statuses if start < one.begin < look.time]
        # The hosts answer each second, so fewer statuses mean that they were away.
        is_watched = len(recent) >= ALERT_SECONDS
        is_kept = any(one.begin < look.time < one.end + KEPT_ALERT_SECONDS for one in seen.outages)
        for alert in look.firing:
            if look.time < seen.first_fault:
                found.setdefault(alert, f"planned work has raised {alert} at {look.time:.2f}")
            elif is_watched and not is_kept and all(one.is_well for one in recent):
                found.setdefault(alert, f"{alert} fired at {look.time:.2f}, and all was well")
        has_watched = any(start - 10 < one.time <= start for one in seen.alerts)
        if is_watched and has_watched and look.is_quiet:
            codes = [{text.partition(":")[0] for text in one.findings} for one in recent]
            for code in set.intersection(*codes):
                found.setdefault(code, f"{code} had no alert at {look.time:.2f}")
    return list(found.values())


def wrong_rows(requests: list[Request], items: list[str]) -> Iterator[str]:
    """The shop gives each execution of a POST a new id, so a second one makes a second row."""
    rows = Counter(items)
    for request in requests:
        if request.item and request.is_good and not rows[request.item]:
            yield f"a confirmed order has no row: {request}"
        elif rows[request.item] > 1:
            yield f"an order was executed twice: {request}"
        elif rows[request.item] and request.status == 503:
            yield f"a refused order was executed: {request}"
