# SPDX-License-Identifier: Apache-2.0
"""Counts what a recipient with a journal takes for 181 bytes of JSON, and for their reading."""

import contextlib
import functools
import itertools

from counted_messages import order, post
from counting import Nodes
from lab.workspace import workspace

TITLES: dict[str, str] = {
    "stored": "a JSON message alone, at a journal",
    "stored-batch": "the same in batches",
    "read": "a JSON message read in pages",
    "read-older": "the same from the journal's file",
}
PAGE: int = 1000


@functools.cache
def count(program: str) -> dict[str, int]:
    """A consumer is registered, and the inbox is full."""
    with workspace("bench") as space:
        nodes = Nodes(space, program, 2, has_disks=True, options=("--http-threads=1",))
        recipient, sender = nodes.all
        numbers = itertools.count()
        with contextlib.closing(sender.connect()) as link:

            def send(requests: int, size: int) -> int:
                for _ in range(requests):
                    post(link, [{"to": "node0", "json": order(next(numbers))} for _ in range(size)])
                return nodes.count()[0] // (requests * size)

            send(11, PAGE)
            recipient.get("/messages?consumer=counted&start=next")
            send(16, 1)
            counts = {"stored": send(64, 1), "stored-batch": send(3, PAGE)}
        last = recipient.get(f"/messages?after={2**62}")["next"] - 1

        def read(after: int, pages: int) -> int:
            for _ in range(pages):
                if len(recipient.get(f"/messages?limit={PAGE}&after={after}")["messages"]) != PAGE:
                    raise RuntimeError("a page is not full")
            return nodes.count()[0] // (pages * PAGE)

        # Only the newest page is in memory.
        newest, older = last - PAGE, last - 2 * PAGE
        read(newest, 1)
        read(older, 1)
        return counts | {"read": read(newest, 8), "read-older": read(older, 4)}
