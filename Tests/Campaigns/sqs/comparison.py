# SPDX-License-Identifier: Apache-2.0
"""Draws sequences of actions, and compares pingd's answers with those of moto's server.

The order of messages is free, so a poll takes all that are visible. No drawn time runs out.
"""

import random
from collections import Counter
from collections.abc import Callable
from typing import Any

from botocore.exceptions import ClientError

from lab.waiting import Broken, expect
from sqs.nodes import TOOLS, Site, client

MOTO = "http://127.0.0.1:5300"
MISSING = "AWS.SimpleQueueService.NonExistentQueue"
COUNTS = ["ApproximateNumberOfMessages" + kind for kind in ("", "NotVisible", "Delayed")]
ATTRIBUTES = [
    {"DataType": "String", "StringValue": "grüß \"dich\""},
    {"DataType": "Number", "StringValue": "-1.5"},
    {"DataType": "Number.int", "StringValue": "7"},
    {"DataType": "Binary", "BinaryValue": b"\0\xff"},
]

Step = Callable[["Side"], object]

# By the step, pingd's answer and moto's answer.
REASONS: dict[tuple[str, str, str], str] = {
    ("poll a deleted queue", "{}", MISSING):
        "every name works for messages: some frameworks never create their queue",
    ("an empty body", "MissingParameter", "accepted"): "SQS's model demands one character",
}


class Side:
    """One server, with the handles that it has given, by the bodies of their messages."""

    def __init__(self, url: str, name: str) -> None:
        self.sqs, self.name = client(url), name
        self.queue = self.sqs.create_queue(
            QueueName=name, Attributes={"VisibilityTimeout": "600"})["QueueUrl"]
        # It takes the flawed messages that a server accepts.
        self.spare = self.sqs.create_queue(QueueName="spare")["QueueUrl"]
        self.handles: dict[str, str] = {}

    def call(self, action: str, **parameters: object) -> dict:
        answer = getattr(self.sqs, action)(QueueUrl=self.queue, **parameters)
        for result in [answer, *answer.get("Successful", [])]:
            result.pop("MessageId", None)
        failed = {entry["Id"]: entry["Code"] for entry in answer.pop("Failed", [])}
        del answer["ResponseMetadata"]
        return answer | ({"Failed": failed} if failed else {})

    def attempt(self, action: str, **parameters: object) -> object:
        failed = getattr(self.sqs, action)(QueueUrl=self.spare, **parameters).get("Failed")
        return failed[0]["Code"] if failed else "accepted"

    def receive(self, names: list[str]) -> dict:
        seen = {}
        while messages := self.call(
                "receive_message", MaxNumberOfMessages=10, MessageAttributeNames=names,
                MessageSystemAttributeNames=["ApproximateReceiveCount"]).get("Messages"):
            for message in messages:
                self.handles[message["Body"]] = message.pop("ReceiptHandle")
                del message["MessageId"]
                seen[message["Body"]] = message
        return seen

    def entries(self, bodies: list[str], **fields: object) -> list[dict]:
        return [{"Id": f"e{index}", "ReceiptHandle": self.handles[body], **fields}
                for index, body in enumerate(bodies)]


def message(draw: random.Random) -> dict:
    sign = draw.choice("é🫖\t")
    fields: dict[str, Any] = {"MessageBody": f"{draw.random()} <{sign}>"}
    if names := draw.sample(["a", "B", "a.b", "z-1"], draw.randrange(4)):
        fields["MessageAttributes"] = {name: draw.choice(ATTRIBUTES) for name in names}
    if draw.random() < 0.2:
        fields["DelaySeconds"] = draw.choice([0, 900])
    return fields


def flaw(draw: random.Random) -> tuple[str, str, dict]:
    def attribute(name: str, kind: str, value: str) -> dict:
        return {"MessageBody": "a",
                "MessageAttributes": {name: {"DataType": kind, "StringValue": value}}}
    entry = {"Id": "a", "MessageBody": "a"}
    return draw.choice([
        ("an empty body", "send_message", {"MessageBody": ""}),
        ("a long delay", "send_message", {"MessageBody": "a", "DelaySeconds": 901}),
        ("an attribute's name", "send_message", attribute("a b", "String", "a")),
        ("an attribute's type", "send_message", attribute("a", "Text", "a")),
        ("no entry", "send_message_batch", {"Entries": []}),
        ("one id twice", "send_message_batch", {"Entries": [entry, entry]}),
        ("an entry's id", "send_message_batch", {"Entries": [entry | {"Id": "a.b"}]}),
        ("an entry's delay", "send_message_batch", {"Entries": [entry | {"DelaySeconds": 901}]}),
        ("eleven entries", "send_message_batch",
         {"Entries": [entry | {"Id": f"e{index}"} for index in range(11)]}),
        ("eleven messages", "receive_message", {"MaxNumberOfMessages": 11}),
        ("a long wait", "receive_message", {"WaitTimeSeconds": 21}),
        ("a handle", "delete_message", {"ReceiptHandle": "a"}),
        ("an entry's handle", "delete_message_batch",
         {"Entries": [{"Id": "a", "ReceiptHandle": "a"}]}),
        ("a handle to change", "change_message_visibility",
         {"ReceiptHandle": "a", "VisibilityTimeout": 5}),
        ("an unknown attribute", "get_queue_attributes", {"AttributeNames": ["Colour"]}),
    ])


def next_step(draw: random.Random, name: str, running: list[str]) -> tuple[str, Step]:
    """Removes the messages from `running` whose handles the step uses up."""
    kind = draw.choices(["send", "batch", "receive", "delete", "visibility", "count", "flaw", "set",
                         "create", "find", "list"], [4, 2, 4, 3, 3, 3, 4, 1, 1, 1, 1])[0]
    if kind in ("delete", "visibility") and running:
        bodies = draw.sample(running, draw.randint(1, min(10, len(running))))
        fields = {} if kind == "delete" else {"VisibilityTimeout": draw.choice([0, 700])}
        action = "delete_message" if kind == "delete" else "change_message_visibility"
        if not fields.get("VisibilityTimeout"):
            running[:] = [body for body in running if body not in bodies]
        if len(bodies) == 1:
            return kind, lambda side: side.call(
                action, ReceiptHandle=side.handles[bodies[0]], **fields)
        return kind, lambda side: side.call(
            action + "_batch", Entries=side.entries(bodies, **fields))
    if kind == "send":
        sent = message(draw)
        return kind, lambda side: side.call("send_message", **sent)
    if kind == "batch":
        entries = [message(draw) | {"Id": f"e{index}"} for index in range(draw.randint(1, 10))]
        return kind, lambda side: side.call("send_message_batch", Entries=entries)
    if kind == "flaw":
        label, action, parameters = flaw(draw)
        return label, lambda side: side.attempt(action, **parameters)
    if kind == "set":
        values = {"MessageRetentionPeriod": str(draw.randint(3_600, 1_209_600))}
        return kind, lambda side: [side.call("set_queue_attributes", Attributes=values),
                                   side.call("get_queue_attributes", AttributeNames=list(values))]
    if kind == "create":
        values = {"VisibilityTimeout": draw.choice(["600", "601"])}
        return kind, lambda side: side.sqs.create_queue(
            QueueName=name, Attributes=values)["QueueUrl"] == side.queue
    if kind == "find":
        wanted = draw.choice([name, "nowhere"])
        return kind, lambda side: side.sqs.get_queue_url(QueueName=wanted)["QueueUrl"] == side.queue
    if kind == "list":
        return kind, lambda side: side.sqs.list_queues(
            QueueNamePrefix=name)["QueueUrls"] == [side.queue]
    if kind == "count":
        return kind, lambda side: side.call("get_queue_attributes", AttributeNames=COUNTS)
    names = draw.choice([[], ["All"], ["a", "z-1"]])
    return "receive", lambda side: side.receive(names)


ENDING: list[tuple[str, Step]] = [
    ("purge", lambda side: side.call("purge_queue")),
    ("count", lambda side: side.call("get_queue_attributes", AttributeNames=COUNTS)),
    ("delete the queue", lambda side: side.call("delete_queue")),
    ("find", lambda side: side.sqs.get_queue_url(QueueName=side.name)),
    ("delete the queue", lambda side: side.call("delete_queue")),
    ("poll a deleted queue", lambda side: side.receive([])),
]


def answer(step: Step, side: Side) -> Any:
    try:
        return step(side)
    except ClientError as error:
        return error.response["Error"]["Code"]


def compare(site: Site, seeds: range, steps: int = 40) -> None:
    site.run("moto", TOOLS / "moto_server", "--host", "127.0.0.1", "--port", "5300")
    expect("moto", lambda: "Running on" in (site.folder / "moto.log").read_text())
    reasons: Counter[str] = Counter()
    for seed in seeds:
        draw, name = random.Random(seed), f"s{seed}-"
        sides = [Side(site.url(1 + seed % 3), name), Side(MOTO, name)]
        running: list[str] = []
        for index in range(steps + len(ENDING)):
            label, step = next_step(draw, name, running) if index < steps else ENDING[index - steps]
            own, other = (answer(step, side) for side in sides)
            if own != other:
                reason = REASONS.get((label, str(own), str(other)))
                if reason is None:
                    raise Broken(f"seed {seed}, step {index} ({label}): {own}; moto: {other}")
                reasons[reason] += 1
            elif label == "receive":
                running += sorted(own)
    site.end("moto")
    print(f"  {len(seeds)} sequences from seed {seeds[0]}")
    for reason, count in reasons.most_common():
        print(f"  {count} answers differ, because {reason}")
