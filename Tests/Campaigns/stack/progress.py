# SPDX-License-Identifier: Apache-2.0
"""Judges whether queues kept moving, and whether each of their jobs ran as it should."""

import itertools
import math
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field

from stack.checker import Observations

# The longest pause in confirming or running jobs.
PAUSE_SECONDS = 10
# How late a job may run. A pause can be followed by a lease that has gone to a failed worker.
LATE_SECONDS = 2 * PAUSE_SECONDS
# Until an acknowledgement has reached the other members.
COPY_SECONDS = 1

Period = tuple[float, float]


@dataclass
class Flow:
    """Events that may not pause, unless the hosts of all their clients are away."""

    text: str
    hosts: Collection[str]
    # The first is the time at which the clients began.
    times: list[float]


@dataclass
class TrackedJob:
    # The flow of its queue's workers.
    flow: Flow
    delay: float
    # When its request began, and when that was confirmed with two copies.
    sent: float
    confirmed: float = math.inf
    acknowledged: float = math.inf
    runs: list[float] = field(default_factory=list)
    # The host of the last run's worker. A frozen node hands out late what it has been sent.
    worker: str = ""


def overlaps(groups: Iterable[Iterable[Period]]) -> list[Period]:
    """The periods that lie within one of each group."""
    return [(max(begin for begin, _ in periods), min(end for _, end in periods))
            for periods in itertools.product(*groups)]


def absences(flow: Flow, seen: Observations) -> list[Period]:
    return overlaps([(one.begin, one.healed) for one in seen.outages
                     if one.host == host and not one.is_serving] for host in flow.hosts)


def counted(begin: float, end: float, excused: Iterable[Period]) -> float:
    """The seconds from `begin` to `end` that lie in no excused period."""
    total = 0.0
    for start, stop in sorted(excused):
        if start < stop and begin < stop and start < end:
            total, begin = total + max(start - begin, 0), stop
    return total + max(end - begin, 0)


def pauses(flow: Flow, seen: Observations, now: float) -> Iterator[tuple[float, float]]:
    """The beginning and the counted length of each pause of more than two seconds."""
    excused = absences(flow, seen) + seen.stalls
    for begin, end in itertools.pairwise(sorted([*flow.times, now])):
        if end - begin > 2:
            yield begin, counted(begin, end, excused)


def long_pauses(flows: list[Flow], seen: Observations, now: float) -> Iterator[str]:
    for flow in flows:
        for begin, seconds in pauses(flow, seen, now):
            if seconds > PAUSE_SECONDS:
                yield f"from {begin:.2f} on, for {seconds:.1f} s, no job {flow.text}"


def wrong_runs(jobs: dict[str, TrackedJob], seen: Observations, now: float) -> Iterator[str]:
    """`jobs` are by their payloads."""
    # Two hosts may have both copies of a job.
    double_faults = [(max(one.begin, other.begin), min(one.end, other.end))
                     for one, other in itertools.combinations(seen.outages, 2)
                     if one.host != other.host]
    for text, job in jobs.copy().items():
        name, due, first = text[:40], job.confirmed + job.delay, min(job.runs, default=now)
        if first - due > LATE_SECONDS and LATE_SECONDS < (late := counted(
                due, first, double_faults + absences(job.flow, seen) + seen.stalls)):
            yield f"{name} was due at {due:.2f}, and had not run {late:.0f} s later"
        # The journal's clock stops within a second, and goes on by the time of day, at a reboot.
        if job.runs and first < job.sent + job.delay - 2:
            yield f"{name} ran {job.sent + job.delay - first:.0f} s before it was due"
        if len(job.runs) > 1 and any(
                one.is_suspended and one.host != job.worker and one.held < job.sent + job.delay
                and job.acknowledged + COPY_SECONDS < one.repair < job.runs[-1]
                for one in seen.outages):
            yield f"{name} was finished while a holder was away, and ran again after its return"
