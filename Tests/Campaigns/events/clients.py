# SPDX-License-Identifier: Apache-2.0
"""A publisher and a subscriber, which note what they have sent and seen."""

import contextlib
import itertools
import json
import threading
import time
from collections.abc import Iterable

from lab.node import Node
from lab.waiting import NO_ANSWER

NAME, GAP = "cache.drop", ""
PUBLISH_SECONDS, RECONNECT_SECONDS = 0.2, 0.2


class Publisher:
    def __init__(self, node: Node) -> None:
        self.node, self.numbers = node, itertools.count()
        # When the request of each accepted event began.
        self.accepted: dict[str, float] = {}
        self.is_wanted = threading.Event()
        threading.Thread(target=self.repeat, daemon=True).start()

    def publish(self) -> None:
        text, begin = f"{self.node.name}-{next(self.numbers)}", time.monotonic()
        with contextlib.suppress(*NO_ANSWER):
            if self.node.ask("POST", f"/events/{NAME}", text)[0] == 202:
                self.accepted[text] = begin

    def repeat(self) -> None:
        while self.is_wanted.wait():
            self.publish()
            time.sleep(PUBLISH_SECONDS)


class Subscriber:
    """Reconnects like an EventSource."""

    def __init__(self, node: Node, path: str) -> None:
        self.node, self.path, self.last_id = node, path, ""
        # The time and the text of each event; a gap has no text.
        self.seen: list[tuple[float, str]] = []
        threading.Thread(target=self.follow, daemon=True).start()

    def __str__(self) -> str:
        return f"{self.path} at {self.node.name}"

    def follow(self) -> None:
        while True:
            with contextlib.suppress(*NO_ANSWER), contextlib.closing(self.node.connect()) as stream:
                stream.request("GET", self.path, headers={"Last-Event-ID": self.last_id})
                self.read(stream.getresponse())
            time.sleep(RECONNECT_SECONDS)

    def read(self, lines: Iterable[bytes]) -> None:
        fields: dict[str, str] = {}
        for line in lines:
            if line != b"\n":
                name, _, value = line.decode().rstrip("\n").partition(": ")
                fields[name] = value
                continue
            self.last_id = fields.get("id", self.last_id)
            if "data" in fields:
                text = GAP if fields.get("event") == "gap" else json.loads(fields["data"])["text"]
                self.seen.append((time.monotonic(), text))
            fields = {}

    def gaps(self) -> list[float]:
        return [at for at, text in self.seen if text == GAP]

    def unnoticed(self, accepted: dict[str, float]) -> list[str]:
        """The events that have not come, and that no gap has followed."""
        texts, last_gap = {text for _, text in self.seen}, max(self.gaps(), default=0)
        return [text for text, sent in accepted.items() if text not in texts and sent > last_gap]

    def repeated(self) -> list[str]:
        runs = itertools.groupby((text for _, text in self.seen), lambda text: text == GAP)
        lists = [list(run) for is_gap, run in runs if not is_gap]
        return [text for texts in lists for text in set(texts) if texts.count(text) > 1]
