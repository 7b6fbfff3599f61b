# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions of a posted message, until its recipient has confirmed it.

The recipient's inbox is full, so that each message pushes one out.
"""

import http.client
import json
from collections.abc import Callable
from dataclasses import dataclass

from counting import Nodes
from lab.workspace import workspace

Message = dict[str, object]
SHAPES: list[Callable[[int], Message]] = [
    lambda number: {"to": "node0", "text": f"this is the note {number:07}"},
    lambda number: {"json": {"job": 7 * number, "of": f"u{number % 997}"}, "to": "node0"},
    lambda number: {"to": "node0", "key": f"k{number % 997}", "value": 7 * number},
]


@dataclass(frozen=True)
class Load:
    """A single message counts at its sender, and a batch at both nodes."""

    title: str
    rounds: int
    size: int = 1


LOADS: dict[str, Load] = {
    "send": Load("POST /send alone, at the sender", rounds=300),
    "messages": Load("a message in batches, at both nodes", rounds=3, size=1000),
}


def order(number: int) -> dict[str, object]:
    """An application's JSON of 181 bytes, whose quotation marks need escapes in a page."""
    return {"event": "order.paid", "order": 100_000 + number, "customer": f"c-{number:06}",
            "currency": "EUR", "total": 4990,
            "items": [{"sku": "A-1001", "count": 2}, {"sku": "B-2002", "count": 1}],
            "at": "2027-01-04T05:48:32Z"}


def post(link: http.client.HTTPConnection, messages: list[Message]) -> None:
    kind = "json" if len(messages) == 1 else "x-ndjson"
    if len(messages) == 1:
        path, body = "/send", json.dumps(messages[0])
    else:
        path = "/send/batch"
        body = "".join(json.dumps(message, separators=(",", ":")) + "\n" for message in messages)
    link.request("POST", path, body, {"Content-Type": f"application/{kind}"})
    response = link.getresponse()
    if (text := response.read()) and response.status != 200:
        raise RuntimeError(text)


def count(load: Load, program: str) -> int:
    """Returns the count of the dearest shape."""
    with workspace("bench") as space:
        # With several threads, chance would decide whether a client shares one with the lane.
        nodes = Nodes(space, program, 2, options=("--http-threads=1",))
        link = nodes.all[1].connect()
        for shape in SHAPES * 4:
            post(link, [shape(number) for number in range(1000)])
        counts: list[int] = []
        for shape in SHAPES:
            nodes.count()
            for first in range(0, load.rounds * load.size, load.size):
                post(link, [shape(number) for number in range(first, first + load.size)])
            recipient, sender = nodes.count()
            counts.append(sender if load.size == 1 else sender + recipient)
        return max(counts) // (load.rounds * load.size)
