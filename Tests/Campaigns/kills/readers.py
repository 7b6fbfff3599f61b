# SPDX-License-Identifier: Apache-2.0
"""Programs that read a node's events over its restarts, and note what they get."""

import json
import subprocess
import threading
import time
from typing import Any

from kills.cluster import Cluster, Member
from kills.faults import Episode
from kills.inbox import Inbox
from lab.node import UnixConnection
from lab.waiting import NO_ANSWER

# How pingctl reports a gap. The last follows a restart with a clock that was set back.
GAP_WORDS = [" lost, because ", "may not have reached", "has no event with this number"]


def in_background(work: Any, *arguments: Any) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


class Reader:
    """What one reader has got from a node."""

    def __init__(self, node: Member, kind: str) -> None:
        self.node = node.name
        self.name = f"the {kind} at {node.name}"
        # The names of user events, and the texts of messages, in the order of their arrival.
        self.events: list[str] = []
        self.messages: list[str] = []
        # When the reader was told of a gap.
        self.gaps: list[float] = []
        # When the node said that a member is dead or has left, and the member's name.
        self.losses: list[tuple[float, str]] = []
        # By the name of a member: when the node last said that it is suspect, dead or has left.
        self.doubts: dict[str, float] = {}

    def has_gap(self, since: float) -> bool:
        return bool(self.gaps) and self.gaps[-1] >= since

    def is_overrun(self, episode: Episode) -> bool:
        """Whether a burst has displaced events at the node, and the reader was told of a gap."""
        return self.node in episode.flooded and self.has_gap(episode.begun)

    def has_lost(self, member: str, episode: Episode) -> bool:
        """Whether the node may have said in this episode that the member is dead or has left."""
        return self.is_overrun(episode) or any(
            at >= episode.begun and name == member for at, name in self.losses)


class StreamReader(Reader):
    """Follows GET /events, and resumes behind the last id. Also has the node's inbox."""

    def __init__(self, cluster: Cluster, node: Member) -> None:
        super().__init__(node, "reader")
        self.inbox = Inbox(node)
        # A message in the stream counts as fetched, and a journal then need not keep it.
        self.path = "/events?types=user-event,member-suspect,member-dead,member-leave" + (
            "" if cluster.variant.has_data else ",message")
        self.last = "0"
        in_background(self.follow, node)

    def follow(self, node: Member) -> None:
        while True:
            connection = UnixConnection(node.socket)
            try:
                connection.request("GET", self.path, headers={"Last-Event-ID": self.last})
                block: dict[str, str] = {}
                for line in connection.getresponse():
                    if line != b"\n":
                        field, _, value = line.decode().rstrip("\n").partition(": ")
                        block[field] = value
                        continue
                    if "data" in block:
                        self.note(block["event"], json.loads(block["data"]))
                    self.last, block = block.get("id", self.last), {}
            except NO_ANSWER:
                pass
            connection.close()
            time.sleep(0.1)

    def note(self, kind: str, data: dict[str, Any]) -> None:
        if kind == "user-event":
            self.events.append(data["name"])
        elif kind == "message":
            self.messages.append(data["text"])
        elif kind == "gap":
            self.gaps.append(time.monotonic())
        elif kind in ("member-suspect", "member-dead", "member-leave"):
            self.doubts[data["member"]["name"]] = time.monotonic()
            if kind != "member-suspect":
                self.losses.append((time.monotonic(), data["member"]["name"]))


class Handler(Reader):
    """Has `pingctl events` run a command for each user event."""

    def __init__(self, cluster: Cluster, node: Member) -> None:
        super().__init__(node, "handler")
        self.process = subprocess.Popen(
            node.pingctl("events", "--types", "user-event", "--after", "0",
                         "--reconnect", "1h", "--state", str(cluster.folder / "handler"))
            + ["--", "sh", "-c", 'echo "ran $PINGCTL_EVENT_NAME"'],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        in_background(self.follow)

    def follow(self) -> None:
        for line in self.process.stdout:
            if line.startswith("ran "):
                self.events.append(line.split()[1])
            elif any(words in line for words in GAP_WORDS):
                self.gaps.append(time.monotonic())
