# SPDX-License-Identifier: Apache-2.0
"""Judges what clients saw of one planned restart. Nothing is excused."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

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

    def failed_requests(self) -> Iterator[str]:
        for one in self.attempts:
            if one.error:
                yield f"a new request failed: {one}"

    def wrong_messages(self) -> Iterator[str]:
        for host, texts in self.inboxes.items():
            copies = Counter(texts)
            for one in self.attempts:
                is_owed = one.kind == DURABLE and not one.error and one.host != host
                if is_owed and not copies[one.text]:
                    yield f"{host} never got a confirmed message: {one}"
                elif copies[one.text] > 1:
                    yield f"{host} got a message twice: {one}"

    def repeated_tasks(self) -> Iterator[str]:
        last: dict[str, TaskRun] = {}
        for run in self.runs:
            former, last[run.task] = last.get(run.task), run
            if former:
                yield (f"a task that was finished at {former.host} at {former.end:.2f} ran again "
                       f"at {run.host} at {run.end:.2f}")

    def violations(self) -> list[str]:
        """One sentence for each kind of failure, with the first case."""
        found: dict[str, list[str]] = {}
        for text in (*self.failed_requests(), *self.wrong_messages(), *self.repeated_tasks()):
            found.setdefault(text.split(" at ")[0], []).append(text)
        return [f"{len(texts)} times, first: {texts[0]}" for texts in found.values()]
