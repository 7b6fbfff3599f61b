# SPDX-License-Identifier: Apache-2.0
"""A class for each promise (docs/operate/failures.md): it makes requests, and compares what the
nodes have accepted with what happened."""

import collections
import itertools
import json
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from kills.cluster import Cluster, Member
from kills.faults import Episode
from kills.readers import Reader, StreamReader, in_background
from lab.waiting import NO_ANSWER


@dataclass(frozen=True)
class Accepted:
    text: str
    sender: str
    # When the request began.
    at: float
    recipient: str = ""


class Promise:
    """Calls `request` for each node, again and again while `is_active` is set."""

    name = ""
    pause_seconds = 0.3

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        self.cluster, self.variant, self.readers = cluster, cluster.variant, readers
        self.is_active = threading.Event()
        self.episode = Episode()
        # What the nodes have accepted in this episode, and how much in all.
        self.accepted: list[Accepted] = []
        self.count = 0
        # What was wrong at once.
        self.broken: list[str] = []
        self.locks = [threading.Lock() for _ in cluster.nodes]
        for node, lock in zip(cluster.nodes, self.locks, strict=True):
            in_background(self.repeat, node, lock)

    def repeat(self, node: Member, lock: threading.Lock) -> None:
        others = [other.name for other in self.cluster.nodes if other is not node]
        for number in itertools.count(1):
            self.is_active.wait()
            with lock:
                text = f"{self.name}.{node.name}.{number}"
                order = Accepted(text, node.name, time.monotonic(), others[number % len(others)])
                try:
                    accepted = self.requests(node, order) if self.is_active.is_set() else []
                    self.accepted.extend(accepted)
                    self.count += len(accepted)
                except NO_ANSWER:
                    pass
            time.sleep(self.pause_seconds)

    def begin(self, episode: Episode) -> None:
        self.episode, self.accepted, self.broken = episode, [], []
        self.is_active.set()

    def wait_for_requests(self) -> None:
        for lock in self.locks:
            with lock:
                pass

    def complete(self) -> None:
        """Finishes what the episode has begun, after the faults and the requests have ended."""

    def summary(self) -> str:
        return f"{self.count} {self.name}"

    def requests(self, node: Member, order: Accepted) -> list[Accepted]:
        """What the node has accepted of the requests that are made for one order."""
        return [order] if self.request(node, order) else []

    def request(self, node: Member, order: Accepted) -> bool:
        """Whether the node has accepted it."""
        return False

    def violations(self) -> Iterator[str]:
        """What is wrong with this episode by now; time may still mend it."""
        yield from self.broken

    def repeated(self, texts: list[str]) -> list[str]:
        own = {order.text for order in self.accepted}
        return [text for text, n in collections.Counter(texts).items() if n > 1 and text in own]

    def may_forget(self, name: str) -> bool:
        """Whether the node has restarted without a data directory."""
        return name in self.episode.ended and not self.variant.has_data


class ConfirmedMessages(Promise):
    """Sends with default options: each message that got 200 must be in its recipient's inbox."""

    name = "confirmed"

    def request(self, node: Member, order: Accepted) -> bool:
        body = {"to": order.recipient, "text": order.text}
        return node.ask("POST", "/send", body)[0] == 200

    def inboxes(self) -> dict[str, list[str]]:
        return {name: reader.inbox.read(self.name) for name, reader in self.readers.items()}

    def violations(self) -> Iterator[str]:
        for name, inbox in self.inboxes().items():
            texts = set(inbox)
            forgotten = self.episode.ended[name] if self.may_forget(name) else 0
            yield from (f"{text} came twice" for text in self.repeated(inbox))
            for order in self.accepted:
                if order.recipient == name and order.at > forgotten and order.text not in texts:
                    yield f"{order.text} is not at {name}"


class DurableMessages(ConfirmedMessages):
    name = "durable"

    def request(self, node: Member, order: Accepted) -> bool:
        body = {"to": order.recipient, "text": order.text, "durable": True}
        return self.store(node, "/send", body, order.text)

    def store(self, node: Member, path: str, body: dict[str, Any] | str, key: str) -> bool:
        """Repeats the request under its idempotency key until the outcome is known."""
        while self.variant.has_data and self.is_active.is_set():
            try:
                status, answer = node.ask("POST", path, body, key=key)
                if status in (200, 202) or answer["code"] == "idempotency-key-interrupted":
                    return status in (200, 202)
            except NO_ANSWER:
                pass
            time.sleep(0.2)
        return False

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        for name, inbox in self.inboxes().items():
            yield from (f"{text} came late at {name}" for text in overtaken(inbox, self.accepted))


def batch_for(order: Accepted, cluster: Cluster) -> tuple[list[Accepted], str]:
    """The messages of a batch, for all other nodes in turn, and its body."""
    name, sender, number = order.text.split(".")
    others = sorted(cluster.names - {sender})
    messages = [
        Accepted(f"{name}.{sender}.{int(number) * 100 + line}", sender, order.at,
                 others[line % len(others)])
        for line in range(12)]
    return messages, "\n".join(
        json.dumps({"to": message.recipient, "text": message.text}) for message in messages)


class ConfirmedBatches(ConfirmedMessages):
    name = "batched"
    pause_seconds = 0.7

    def requests(self, node: Member, order: Accepted) -> list[Accepted]:
        messages, body = batch_for(order, self.cluster)
        status, answer = node.ask("POST", "/send/batch", body)
        if status not in (200, 202):
            return []
        behind = {result["line"] for result in answer["results"]}
        return [message for line, message in enumerate(messages, 1) if line not in behind]

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        for name, inbox in self.inboxes().items():
            yield from (f"{text} came late at {name}" for text in overtaken(inbox, self.accepted))


class DurableBatches(DurableMessages):
    name = "durable-batched"
    pause_seconds = 0.7

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        # The batches of which it is not known whether the node has stored them.
        self.unclear: list[set[str]] = []
        super().__init__(cluster, readers)

    def requests(self, node: Member, order: Accepted) -> list[Accepted]:
        messages, body = batch_for(order, self.cluster)
        if self.store(node, "/send/batch?durable=true", body, order.text):
            return messages
        if self.variant.has_data:
            self.unclear.append({message.text for message in messages})
        return []

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        arrived = set().union(*self.inboxes().values())
        for texts in self.unclear:
            if texts & arrived and texts - arrived:
                yield f"{min(texts - arrived)} is missing, but others of its batch have arrived"


def overtaken(texts: list[str], accepted: list[Accepted]) -> Iterator[str]:
    """The accepted texts that first came after a later one of the same sender."""
    own, highest = {order.text for order in accepted}, collections.Counter()
    for text in dict.fromkeys(texts):
        if text in own:
            _, sender, number = text.split(".")
            if int(number) < highest[sender]:
                yield text
            highest[sender] = int(number)


class Broadcasts(Promise):
    name = "broadcasts"
    pause_seconds = 0.7

    def request(self, node: Member, order: Accepted) -> bool:
        return node.ask("POST", "/broadcast", {"text": order.text})[0] == 202

    def violations(self) -> Iterator[str]:
        for name, reader in self.readers.items():
            messages = reader.inbox.read(self.name) if self.variant.has_data else reader.messages
            if not self.may_forget(name):
                yield from (f"{text} came twice" for text in self.repeated(messages))
            texts = set(messages)
            for order in self.accepted:
                is_owed = (
                    name != order.sender and all(map(self.episode.is_spared, (name, order.sender)))
                    and not self.readers[order.sender].has_lost(name, self.episode))
                if is_owed and order.text not in texts:
                    yield f"{order.text} is not at {name}"


class Events(Promise):
    name = "events"
    pause_seconds = 0.7
    # In a Serf cluster, for so long after a node's end an event may have a time that it has had.
    CLOCK_LAG_SECONDS = 3

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader], handler: Reader) -> None:
        self.all_readers: list[Reader] = [*readers.values(), handler]
        # By reader: how many of its events earlier episodes have checked.
        self.checked: dict[str, int] = {}
        super().__init__(cluster, readers)

    def begin(self, episode: Episode) -> None:
        self.checked = {reader.name: len(reader.events) for reader in self.all_readers}
        super().begin(episode)

    def request(self, node: Member, order: Accepted) -> bool:
        return node.ask("POST", f"/events/{order.text}", "")[0] == 202

    def violations(self) -> Iterator[str]:
        for reader in self.all_readers:
            events, checked = list(reader.events), self.checked[reader.name]
            seen = set(events[:checked])
            for text in events[checked:]:
                if text in seen and (self.variant.has_serf or not self.may_forget(reader.node)):
                    yield f"{reader.name} got {text} again"
                seen.add(text)
            if not self.variant.has_serf:
                late = overtaken(events[checked:], self.accepted)
                yield from (f"{reader.name} got {text} late" for text in late)
            for order in self.accepted:
                if order.text in seen or self.may_vanish(order) or reader.is_overrun(self.episode):
                    continue
                if not self.may_be_lost(order, reader.node):
                    yield f"{reader.name} did not get {order.text}"
                elif not reader.has_gap(self.episode.begun):
                    yield f"{reader.name} got neither {order.text} nor a gap"

    def is_lost_with_sender(self, order: Accepted) -> bool:
        return order.at < self.episode.ended.get(order.sender, 0)

    def may_vanish(self, order: Accepted) -> bool:
        """Whether no node of a Serf cluster need have heard of the event when its sender ended."""
        has_failed = order.sender in self.episode.killed | self.episode.unreachable
        return self.variant.has_serf and has_failed and self.is_lost_with_sender(order)

    def may_be_lost(self, order: Accepted, receiver: str) -> bool:
        episode = self.episode
        if receiver in episode.ended and self.variant.has_serf:
            # The receiver cannot tell a new event with an early Lamport time from an old one.
            is_early = order.at < episode.ended[receiver] + self.CLOCK_LAG_SECONDS
            return is_early or self.may_forget(receiver) or not episode.is_spared(order.sender)
        if order.at < episode.ended.get(receiver, 0):
            return True
        is_away = (not episode.is_spared(receiver) or order.sender in episode.unreachable
                   or self.readers[order.sender].has_lost(receiver, episode))
        if self.is_lost_with_sender(order):
            return order.sender in episode.killed or is_away
        return self.may_forget(order.sender) and is_away


class Calls(Promise):
    name = "calls"
    pause_seconds = 0.5
    NOT_CARRIED_OUT = {"unknown-member", "unknown-method", "member-not-alive", "busy", "no-lane",
                       "unreachable", "shutting-down", "members-not-known"}

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        self.refused: dict[str, str] = {}
        self.served: set[str] = set()
        super().__init__(cluster, readers)
        for node in cluster.nodes:
            in_background(self.serve, node)

    def serve(self, node: Member) -> None:
        while True:
            try:
                status, call = node.ask("GET", "/rpc/next?methods=upper&wait=5s")
                if status == 200:
                    self.served.add(call["text"])
                    node.ask("POST", f"/rpc/{call['id']}/reply", call["text"].upper())
            except NO_ANSWER:
                status = 0
            time.sleep(0 if status == 200 else 0.1)

    def begin(self, episode: Episode) -> None:
        self.refused = {}
        super().begin(episode)

    def request(self, node: Member, order: Accepted) -> bool:
        status, answer = node.ask("POST", f"/rpc/{order.recipient}/upper?timeout=2s", order.text)
        if status == 200 and answer != order.text.upper():
            self.broken.append(f"{order.text} got the reply {answer}")
        elif status != 200 and answer["code"] in self.NOT_CARRIED_OUT:
            self.refused[order.text] = answer["code"]
            if answer["code"] == "unknown-member" and not self.may_forget(node.name):
                self.broken.append(f"{node.name} calls {order.recipient} unknown")
        return status == 200

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        for text in self.served.intersection(self.refused):
            yield f"{text} was carried out in spite of {self.refused[text]}"


class MemberLists(Promise):
    """Asks for the targets of Prometheus, and has pingctl keep a file of the living members."""

    name = "members"
    pause_seconds = 0.5

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        super().__init__(cluster, readers)
        self.node = cluster.nodes[0].name
        # Each version of the file, when its command ran.
        self.files: list[tuple[float, set[str]]] = []
        self.process = subprocess.Popen(
            cluster.nodes[0].pingctl("members", "-o", "template={{name}}", "--watch",
                                     "--reconnect", "1h", "--file", str(cluster.folder / "members"))
            + ["--", "xargs", "echo", "loaded"],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        in_background(self.follow)

    def follow(self) -> None:
        for line in self.process.stdout:
            if line.startswith("loaded"):
                self.files.append((time.monotonic(), set(line.split()[1:])))

    def request(self, node: Member, order: Accepted) -> bool:
        status, groups = node.ask("GET", "/sd/prometheus?port=1&state=alive,suspect,dead,left")
        if status == 200:
            names = {group["labels"]["__meta_pingd_name"] for group in groups}
            if len(names) < (2 if self.may_forget(node.name) else Cluster.SIZE):
                self.broken.append(f"the targets at {node.name} are {sorted(names)}")
        return status == 200

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        episode = self.episode
        for at, names in self.files:
            for name in self.cluster.names - names if at >= episode.begun else ():
                if episode.is_spared(name) and not self.may_lack(name):
                    yield f"the file of {self.node} lacked {name}, which was well"
        if not self.files or self.files[-1][1] != self.cluster.names:
            yield f"the file of {self.node} was not loaded with all members"

    def may_lack(self, name: str) -> bool:
        begun = self.episode.begun
        if not self.may_forget(self.node):
            return self.readers[self.node].has_lost(name, self.episode)
        # Such a node learns only the members that are alive for the member that it joins.
        return any(reader.doubts.get(name, 0) >= begun for reader in self.readers.values())


class Keys(Promise):
    name = "rotations"

    def rotate(self) -> None:
        """Replaces the keys while members are away, then copies the new ones to these."""
        spared = [node for node in self.cluster.nodes if self.episode.is_spared(node.name)]
        if not spared:
            return
        rotation = subprocess.run(
            spared[0].pingctl("keys", "rotate", "--timeout", "2s"),
            capture_output=True, text=True)
        self.episode.words.append(f"rotation with exit code {rotation.returncode}")
        self.count += rotation.returncode == 0
        keyring = spared[0].keyring.read_text()
        if rotation.returncode == 0 and len(json.loads(keyring)) != 1:
            self.broken.append("a rotation has left keys behind")
        for node in self.cluster.nodes:
            if json.loads(keyring)[0] in json.loads(node.keyring.read_text()):
                continue
            if node.name not in rotation.stderr:
                self.broken.append(f"{node.name} is locked out, and was not named")
            node.keyring.write_text(keyring)
            if node.is_running:
                node.send(signal.SIGHUP)
