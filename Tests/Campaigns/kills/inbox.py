# SPDX-License-Identifier: Apache-2.0
"""The campaign's copy of a node's inbox, which the checks compare with what was accepted."""

import collections
from typing import Any

from kills.cluster import Member


class Inbox:
    """Reads only when an episode is checked, so the node must keep the messages until then.

    Without consumers, it is the first reader, to which the node owes its messages. A message
    that a consumer has leased is not owed to a first reader, so beside consumers it is one too.
    """

    CONSUMER = "campaign"

    def __init__(self, node: Member) -> None:
        self.node = node
        # The texts in the order of their arrival: all, and by the part before the first dot.
        self.texts: list[str] = []
        self.kinds: dict[str, list[str]] = collections.defaultdict(list)
        self.numbers: set[int] = set()
        self.last = 0
        # How many messages the node has said that it deleted before this consumer had them.
        self.lost = 0
        self.read()

    def read(self, kind: str = "") -> list[str]:
        """Fetches what is new, and returns all texts of a kind."""
        while page := self.lease() if self.node.has_consumers else self.fetch():
            numbers = [message["seq"] for message in page]
            for message in page:
                # A lease may be repeated. A message that has arrived twice has two numbers.
                if message["seq"] not in self.numbers:
                    self.texts.append(message["text"])
                    self.kinds[message["text"].partition(".")[0]].append(message["text"])
            self.numbers.update(numbers)
            self.last = numbers[-1]
            if self.node.has_consumers:
                self.node.ask("POST", "/messages/ack", {"consumer": self.CONSUMER, "seqs": numbers})
        return self.kinds[kind]

    def fetch(self) -> list[dict[str, Any]]:
        return self.node.ask("GET", f"/messages?after={self.last}&limit=1000")[1]["messages"]

    def lease(self) -> list[dict[str, Any]]:
        lease = self.node.ask("GET", f"/messages?consumer={self.CONSUMER}&limit=1000")[1]
        self.lost += lease["lost"]
        return self.lease() if lease["lost"] and not lease["messages"] else lease["messages"]
