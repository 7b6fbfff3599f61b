# SPDX-License-Identifier: Apache-2.0
"""Judges what clients saw of one planned restart. Only the stop of a release excuses anything."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from stack.checker import ATTEMPT_SECONDS, ReleasedStop
from stack.steady import Attempt

DURABLE = "durable message to all"


@dataclass(frozen=True)
class TaskRun:
    task: str
    host: str
    end: float


@dataclass
class Restart:
    attempts: list[Attempt]
    # The texts of the durable messages in each host's inbox.
    inboxes: dict[str, list[str]] = field(default_factory=dict)
    runs: list[TaskRun] = field(default_factory=list)
    released_stop: ReleasedStop | None = None

    def excuses(self, host: str, target: str, begin: float, end: float) -> bool:
        return bool(self.released_stop and self.released_stop.excuses(host, target, begin, end))

    def failed_requests(self) -> Iterator[str]:
        for one in self.attempts:
            if one.error and not self.excuses(one.host, one.target, one.begin, one.end):
                yield f"a new request failed: {one}"

    def wrong_messages(self) -> Iterator[str]:
        for host, texts in self.inboxes.items():
            copies = Counter(texts)
            for one in self.attempts:
                is_owed = one.kind == DURABLE and not one.error and one.host != host
                # A release that stops must still deliver what it has confirmed.
                is_left_out = self.released_stop and self.released_stop.host == host and (
                    self.excuses(one.host, host, one.begin, one.end))
                if is_owed and not copies[one.text] and not is_left_out:
                    yield f"{host} never got a confirmed message: {one}"
                elif copies[one.text] > 1:
                    yield f"{host} got a message twice: {one}"

    def repeated_tasks(self) -> Iterator[str]:
        last: dict[str, TaskRun] = {}
        for run in self.runs:
            former, last[run.task] = last.get(run.task), run
            if former and not self.excuses(former.host, "", former.end,
                                           former.end + ATTEMPT_SECONDS):
                yield (f"a task that was finished at {former.host} at {former.end:.2f} ran again "
                       f"at {run.host} at {run.end:.2f}")

    def violations(self) -> list[str]:
        """One sentence for each kind of failure, with the first case."""
        found: dict[str, list[str]] = {}
        for text in (*self.failed_requests(), *self.wrong_messages(), *self.repeated_tasks()):
            found.setdefault(text.split(" at ")[0], []).append(text)
        return [f"{len(texts)} times, first: {texts[0]}" for texts in found.values()]
