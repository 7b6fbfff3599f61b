# SPDX-License-Identifier: Apache-2.0
"""The promise that two members reach each other while only the link between them is cut."""

import itertools
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from kills.cluster import HEALING_SECONDS, Cluster, Member
from kills.promises import Accepted, ConfirmedMessages
from kills.readers import StreamReader
from lab.waiting import NO_ANSWER, until


class Detours(ConfirmedMessages):
    """Messages and calls succeed at default timeouts. The workers of `Calls` reply."""

    name = "detoured"

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        self.numbers = itertools.count(1)
        super().__init__(cluster, readers)

    def request(self, node: Member, order: Accepted) -> bool:
        """Sends nothing: this promise has requests only while `cross` runs."""
        return False

    def prepare(self, first: Member, second: Member) -> None:
        """Waits for a direct lane, because by default only a pair that had one takes a detour."""
        if not until(HEALING_SECONDS,
                     lambda: self.is_direct(first, second) and self.is_direct(second, first)):
            self.broken.append(f"{first.name} and {second.name} have no direct lane")

    def is_direct(self, sender: Member, recipient: Member) -> bool:
        result = self.send(sender, recipient)
        return result["status"] == "delivered" and not result.get("detour")

    def cross(self, first: Member, second: Member, seconds: float) -> None:
        """Sends both ways. Returns after the last response, so that no repair can help one."""
        end = time.monotonic() + seconds
        with ThreadPoolExecutor(4) as pool:
            runs = [pool.submit(self.repeat_until, end, check, *pair)
                    for check in (self.check_message, self.check_call)
                    for pair in ((first, second), (second, first))]
        for run in runs:
            run.result()

    def repeat_until(
        self, end: float, check: Callable[[Member, Member], str], sender: Member, recipient: Member
    ) -> None:
        """`check` returns what was wrong, or an empty text."""
        while True:
            try:
                failure = check(sender, recipient)
            except NO_ANSWER as error:
                failure = f"no response ({error})"
            if failure:
                self.broken.append(f"from {sender.name} to {recipient.name}, {failure}")
            else:
                self.count += 1
            if time.monotonic() > end:
                return
            time.sleep(self.pause_seconds)

    def send(self, sender: Member, recipient: Member) -> dict[str, Any]:
        """Returns the recipient's result, or the code of the refusal as its status."""
        text = f"{self.name}.{sender.name}.{next(self.numbers)}"
        order = Accepted(text, sender.name, time.monotonic(), recipient.name)
        body = {"to": recipient.name, "text": text, "wait": "delivered"}
        status, answer = sender.ask("POST", "/send", body)
        if status == 200:
            self.accepted.append(order)
        return answer["results"][0] if status in (200, 202) else {"status": answer["code"]}

    def check_message(self, sender: Member, recipient: Member) -> str:
        result = self.send(sender, recipient)
        if result["status"] != "delivered":
            return f"a message ended as {result['status']}"
        if result.get("detour") not in self.cluster.names - {sender.name, recipient.name}:
            return "a result names no third member"
        return ""

    def check_call(self, sender: Member, recipient: Member) -> str:
        status, answer = sender.ask("POST", f"/rpc/{recipient.name}/upper", self.name)
        if status != 200:
            return f"a call failed with {answer['code']}"
        return "" if answer == self.name.upper() else f"a call got the reply {answer}"

    def violations(self) -> Iterator[str]:
        yield from self.broken
        yield from super().violations()
