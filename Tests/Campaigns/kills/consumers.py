# SPDX-License-Identifier: Apache-2.0
"""Processes of `pingctl consume` that are slow, absent or killed, and what they have consumed."""

import enum
import json
import os
import random
import select
import subprocess
import time
from typing import Any

from kills.cluster import Cluster, Member
from kills.readers import in_background
from lab.waiting import NO_ANSWER, until


class Habit(enum.Enum):
    STEADY = "steady"
    # Reads about 100 messages a second.
    SLOW = "slow"
    # Has no process.
    ABSENT = "absent"
    # Stops reading again and again, and is then killed with its leases open.
    KILLED = "killed"


class Consumer:
    """A named consumer. This object is the worker behind the pipe of its pingctl.

    With a topic, pingctl runs a command for each message instead, which writes to that pipe.
    """

    def __init__(self, cluster: Cluster, node: Member, name: str, seed: str,
                 topic: str = "") -> None:
        self.node, self.name, self.topic = node, name, topic
        self.chance = random.Random(f"{seed} {node.name} {name}")
        self.habit = Habit.STEADY
        self.consumed: set[str] = set()
        self.dead_letters: set[str] = set()
        self.last_dead_letter = 0
        # How often pingctl was killed while the consumer had leases.
        self.kills = 0
        self.log = cluster.folder / f"{node.name}.{name}.log"
        self.command = node.pingctl("consume", name, "--lease", "5s", "--reconnect", "1h")
        self.command += (["--topic", topic, "--", "sh", "-c", 'echo "$(cat)"'] if topic
                         else ["-o", "ndjson"])
        self.is_closed = False
        self.process: subprocess.Popen[bytes] | None = None
        in_background(self.supervise)

    def __str__(self) -> str:
        return f"{self.name} at {self.node.name}"

    @property
    def is_wanted(self) -> bool:
        return self.habit is not Habit.ABSENT and not self.is_closed

    def supervise(self) -> None:
        while not self.is_closed:
            if self.is_wanted:
                with open(self.log, "ab") as log, subprocess.Popen(
                        self.command, stdout=subprocess.PIPE, stderr=log) as process:
                    self.process = process
                    try:
                        self.work(process.stdout.fileno())
                    finally:
                        process.kill()
                    # A command has done its work when it has written; a worker, when it has read.
                    if self.topic:
                        self.consumed.update(process.stdout.read().decode().split())
            time.sleep(0.3)

    def work(self, pipe: int) -> None:
        """Reads lines, and returns when pingctl has ended or is to be killed."""
        rest, kill_at = b"", time.monotonic() + self.chance.uniform(1, 4)
        while self.is_wanted:
            if not select.select([pipe], [], [], 0.2)[0]:
                continue
            if self.habit is Habit.KILLED and time.monotonic() > kill_at and self.has_leases():
                self.kills += 1
                return
            is_slow = self.habit is Habit.SLOW
            if not (data := os.read(pipe, 1024 if is_slow else 1 << 16)):
                return
            *lines, rest = (rest + data).split(b"\n")
            self.consumed.update(
                line.decode() if self.topic else json.loads(line)["text"] for line in lines)
            time.sleep(0.05 if is_slow else 0)

    def state(self) -> dict[str, Any]:
        """The consumer's entry in GET /consumers; empty if the node does not list it."""
        listed = self.node.ask("GET", "/consumers")[1].get("consumers", [])
        return next((entry for entry in listed if entry["name"] == self.name), {})

    def has_leases(self) -> bool:
        try:
            return self.state().get("leased", 0) > 0
        except NO_ANSWER:
            return False

    def is_done(self) -> bool:
        """Whether the node says that nothing waits for the consumer."""
        state = self.state()
        return state.get("behind") == state.get("leased") == 0

    def catch_up(self, seconds: float) -> None:
        """Waits until the consumer is done, or has consumed nothing new for so many seconds."""
        count = -1
        while count < len(self.consumed):
            count = len(self.consumed)
            if until(seconds, self.is_done):
                return

    def lacks(self, texts: set[str]) -> set[str]:
        """The texts that the consumer has not had, and that are not its dead letters."""
        while letters := self.node.ask(
                "GET", f"/messages/dead?consumer={self.name}&after={self.last_dead_letter}"
                "&limit=1000")[1]["letters"]:
            self.dead_letters.update(letter["message"]["text"] for letter in letters)
            self.last_dead_letter = letters[-1]["number"]
        return texts - self.consumed - self.dead_letters

    def close(self) -> None:
        self.is_closed = True
        if self.process:
            self.process.kill()
