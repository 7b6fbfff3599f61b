# SPDX-License-Identifier: Apache-2.0
"""Compares what clients and applications saw in an episode with what is promised."""

import collections
from collections.abc import Iterator
from dataclasses import dataclass, field

from deploys.fleet import Result

# After a crash, a node may use a connection whose end it has not seen yet.
CRASH_SECONDS = 1
# Fewer requests say nothing about a share.
LEAST_SAMPLE = 100


@dataclass(frozen=True)
class Arrival:
    """A request, as an application has noted it."""

    at: float
    instance: str
    method: str
    path: str


@dataclass(frozen=True)
class Period:
    instance: str
    start: float
    end: float


@dataclass
class Episode:
    """What an action has caused, and so what it excuses or forbids."""

    words: list[str]
    results: list[Result] = field(default_factory=list)
    # Each instance that was killed, or whose node was.
    crashes: list[Period] = field(default_factory=list)
    drains: list[Period] = field(default_factory=list)
    # When an instance has answered 500.
    errors: Period | None = None


def is_excused(result: Result, episode: Episode) -> bool:
    if episode.errors and (result.status, result.text) == (500, episode.errors.instance):
        return True
    crashes = sum(result.start < crash.end + CRASH_SECONDS and crash.start < result.end
                  for crash in episode.crashes)
    # A GET that may have been sent is repeated once, and a POST never.
    return result.status == 502 and crashes >= (2 if result.method == "GET" else 1)


def most_runs(method: str, path: str) -> int:
    if method == "POST" or path.startswith("/slow/"):
        return 1
    return 2 if path.startswith("/kill/") else 5


def violations(episode: Episode, arrivals: list[Arrival], instances: int) -> Iterator[str]:
    runs = collections.Counter((each.method, each.path) for each in arrivals)
    for result in episode.results:
        request = f"{result.method} {result.path}"
        if result.status == 200 and not runs[result.method, result.path]:
            yield f"{request} got 200, but has reached no application"
        if result.status != 200 and not is_excused(result, episode):
            yield (f"{request} got {result.status} after {result.end - result.start:.2f} s: "
                   + result.text.strip()[:300])
    for (method, path), count in runs.items():
        if count > most_runs(method, path):
            yield f"{method} {path} has run {count} times"
    for drain in episode.drains:
        for each in arrivals:
            if each.instance == drain.instance and drain.start < each.at < drain.end:
                yield f"{each.method} {each.path} has reached {each.instance} after its drain"
    if errors := episode.errors:
        served = [each.instance for each in arrivals if errors.start < each.at < errors.end]
        count = served.count(errors.instance)
        if len(served) >= LEAST_SAMPLE and count > len(served) / instances:
            yield f"{errors.instance} has attracted {count} of {len(served)} requests with errors"
