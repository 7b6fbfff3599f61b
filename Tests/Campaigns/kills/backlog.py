# SPDX-License-Identifier: Apache-2.0
"""The promises about what an inbox keeps: bursts of durable messages wait for their readers."""

import itertools
import json
import random
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass

from kills.cluster import HEALING_SECONDS, Cluster, Member
from kills.consumers import Consumer, Habit
from kills.faults import Episode
from kills.promises import Promise
from kills.readers import StreamReader
from lab.waiting import NO_ANSWER, until

# An inbox keeps 10,000 messages that it does not owe.
BURST_MESSAGES = 15_000
BATCH_LINES = 2_500
# Where nodes know topics, one line in so many has this topic.
TOPIC, TOPIC_EVERY = "jobs", 500


@dataclass(frozen=True)
class Line:
    """An accepted message of a burst."""

    text: str
    # The id for GET /send/{id}.
    receipt: str
    topic: str


class Bursts(Promise):
    """Each message of a burst arrives once and in its order, or has a receipt that has failed."""

    name = "burst"

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        super().__init__(cluster, readers)
        self.sender, self.recipient = cluster.nodes[:2]
        self.has_topics = self.sender.ask("GET", f"/messages?topic={TOPIC}")[0] == 200
        self.number = 0
        self.lines: list[Line] = []
        self.failed: set[str] = set()
        self.sending: threading.Thread | None = None

    @property
    def kind(self) -> str:
        return f"{self.name}{self.number}"

    def begin(self, episode: Episode) -> None:
        self.lines, self.failed, self.sending = [], set(), None
        self.number += 1
        super().begin(episode)

    def start(self, sender: Member, recipient: Member) -> threading.Thread | None:
        """Begins this episode's burst. The thread ends when the sender has stored all of it."""
        if self.variant.has_data:
            self.sender, self.recipient = sender, recipient
            self.episode.words.append(f"burst from {sender.name} to {recipient.name}")
            self.episode.flooded.add(recipient.name)
            self.sending = threading.Thread(target=self.send, daemon=True)
            self.sending.start()
        return self.sending

    def send(self) -> None:
        for first in range(0, BURST_MESSAGES, BATCH_LINES):
            batch = [self.message(number) for number in range(first, first + BATCH_LINES)]
            if not (batch_id := self.store("\n".join(map(json.dumps, batch)), batch[0]["text"])):
                return
            self.lines += [Line(message["text"], f"{batch_id}.{line}", message.get("topic", ""))
                           for line, message in enumerate(batch, 1)]
            self.count += len(batch)

    def message(self, number: int) -> dict[str, str]:
        topic = {"topic": TOPIC} if self.has_topics and number % TOPIC_EVERY == 0 else {}
        return {"to": self.recipient.name, "text": f"{self.kind}.{number}", **topic}

    def store(self, body: str, key: str) -> str:
        """Repeats a batch under its idempotency key until it is stored, and returns its id."""
        end, reason = time.monotonic() + 2 * HEALING_SECONDS, ""
        while time.monotonic() < end and reason != "idempotency-key-interrupted":
            try:
                status, answer = self.sender.ask("POST", "/send/batch?durable=true", body, key=key)
                if status in (200, 202):
                    return answer["id"]
                reason = answer.get("code", str(status))
            except NO_ANSWER as error:
                reason = repr(error)
            time.sleep(0.2)
        self.broken.append(f"{self.sender.name} has not stored the batch of {key}: {reason}")
        return ""

    def status(self, line: Line) -> str:
        status, answer = self.sender.ask("GET", f"/send/{line.receipt}")
        return answer["results"][0]["status"] if status == 200 else "unknown"

    def complete(self) -> None:
        """Waits until the burst has left the outbox; only then may its late readers begin."""
        if self.sending:
            self.sending.join()
        if self.lines:
            last = self.lines[-1]
            until(2 * HEALING_SECONDS, lambda: self.status(last) not in ("queued", "sent"))

    def owed(self, node: Member) -> list[Line]:
        """The lines for a node whose failure the sender has not reported."""
        return [line for line in self.lines
                if node is self.recipient and line.text not in self.failed]

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        arrived = self.readers[self.recipient.name].inbox.read(self.kind)
        texts = set(arrived)
        absent = (line for line in self.owed(self.recipient) if line.text not in texts)
        self.failed.update(line.text for line in itertools.takewhile(
            lambda line: self.status(line) == "failed", absent))
        if missing := [line for line in self.owed(self.recipient) if line.text not in texts]:
            yield (f"{len(missing)} of {len(self.lines)} are not at {self.recipient.name}; the "
                   f"receipt of {missing[0].text} is {self.status(missing[0])}")
        if len(arrived) > len(texts):
            yield f"{len(arrived) - len(texts)} came twice to {self.recipient.name}"
        elif arrived != sorted(arrived, key=lambda text: int(text.partition(".")[2])):
            yield f"the burst came out of order to {self.recipient.name}"


class Consumption(Promise):
    """Each consumer gets each message of its node, or has it as a dead letter.

    In each episode, one consumer of a node is slow, one is absent and one is killed. They become
    steady when the faults have ended and the burst has arrived.
    """

    name = "consumed"
    HABITS = [Habit.SLOW, Habit.ABSENT, Habit.KILLED]

    def __init__(
        self, cluster: Cluster, readers: dict[str, StreamReader], bursts: Bursts, seed: str
    ) -> None:
        super().__init__(cluster, readers)
        self.bursts, self.chance = bursts, random.Random(f"{seed} habits")
        topics = {"first": "", "second": "", "third": ""}
        if bursts.has_topics:
            topics["worker"] = TOPIC
        self.consumers = {
            node: [Consumer(cluster, node, name, seed, topic) for name, topic in topics.items()]
            for node in cluster.nodes if node.has_consumers}
        self.all = [consumer for consumers in self.consumers.values() for consumer in consumers]
        self.habits: dict[Consumer, Habit] = {}
        # What earlier episodes have checked: the messages of each inbox, and the reported losses.
        self.checked: dict[Member, int] = {}
        self.known_losses: dict[str, int] = {}
        self.losses: dict[str, int] = {}
        # A node owes messages only to the consumers that it knows.
        until(HEALING_SECONDS, lambda: all(consumer.state() for consumer in self.all))

    def begin(self, episode: Episode) -> None:
        self.known_losses = dict(self.losses)
        for node, consumers in self.consumers.items():
            self.checked[node] = len(self.readers[node.name].inbox.texts)
            habits = self.chance.sample(self.HABITS, 3) + [self.chance.choice(self.HABITS)]
            for consumer, habit in zip(consumers, habits, strict=False):
                consumer.habit = self.habits[consumer] = habit
        super().begin(episode)

    def complete(self) -> None:
        # The absent consumers come last, so that the node keeps the messages for them alone.
        absent = [consumer for consumer in self.all if consumer.habit is Habit.ABSENT]
        self.catch_up([consumer for consumer in self.all if consumer not in absent])
        for node in self.consumers:
            until(HEALING_SECONDS,
                  lambda inbox=self.readers[node.name].inbox: inbox.read() is not None)
        self.catch_up(absent)
        self.count = sum(len(consumer.consumed) for consumer in self.all)

    @staticmethod
    def catch_up(consumers: list[Consumer]) -> None:
        for consumer in consumers:
            consumer.habit = Habit.STEADY
        for consumer in consumers:
            consumer.catch_up(HEALING_SECONDS)

    def violations(self) -> Iterator[str]:
        for node, consumers in self.consumers.items():
            inbox, lines = self.readers[node.name].inbox, self.bursts.owed(node)
            inbox.read()
            # The other promises check that the inbox has what they have sent.
            owed = {*inbox.texts[self.checked[node]:], *(line.text for line in lines)}
            jobs = {line.text for line in lines if line.topic}
            losses = list(self.new_loss(f"{inbox.CONSUMER} at {node.name}", inbox.lost))
            for consumer in consumers:
                name = f"{consumer} ({self.habits[consumer].value})"
                losses += self.new_loss(str(consumer), consumer.state().get("lost", 0))
                if missing := consumer.lacks(jobs if consumer.topic else owed):
                    text = f"{name} lacks {len(missing)} messages, such as {min(missing)}"
                    if consumer.is_done():
                        losses.append(text)
                    else:
                        yield f"{text}, and is still behind"
                if consumer.topic and (foreign := consumer.consumed & (owed - jobs)):
                    yield f"{name} got {min(foreign)}, which lacks its topic"
            if losses and node.ask("GET", "/status")[1]["verdict"] == "well":
                yield f"{node.name} has lost messages, and its status is well"
            yield from losses

    def new_loss(self, consumer: str, lost: int) -> Iterator[str]:
        self.losses[consumer] = lost
        if new := lost - self.known_losses.get(consumer, 0):
            yield f"{consumer} has lost {new}"

    def summary(self) -> str:
        if not self.all:
            return super().summary()
        return (f"{super().summary()} ({sum(consumer.kills for consumer in self.all)} kills with "
                f"leases, {sum(len(consumer.dead_letters) for consumer in self.all)} dead letters)")

    def close(self) -> None:
        for consumer in self.all:
            consumer.close()
