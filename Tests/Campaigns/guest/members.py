# SPDX-License-Identifier: Apache-2.0
"""The members of a cluster, each on a host of its own: Serf, Consul and pingd."""

import json
import re
import signal
import subprocess
import uuid
from contextlib import suppress
from pathlib import Path
from typing import Any

from lab.node import Node, UnixConnection, new_key
from lab.workspace import Process, Workspace

GOSSIP_PORT = 8301
QUEUES = ("intent", "event", "query")
# Commands on keys are queries, and fail when gossip misses a member. An operator repeats them.
KEY_ATTEMPTS = 3


class Member:
    """A program that gossips, with a folder and a log that outlast its restarts."""

    leave_signal = signal.SIGTERM
    can_change_keys = True

    def __init__(
        self, name: str, program: Path, address: str, inside: list[str], folder: Path
    ) -> None:
        self.name, self.program, self.address, self.inside = name, program, address, inside
        self.folder = folder / name
        self.folder.mkdir(parents=True)
        self.space = Workspace(self.folder)
        self.log, self.keyring = self.folder / f"{name}.log", self.folder / "keyring"
        self.socket = self.folder / "api"
        self.process: Process | None = None

    def start_process(self, key: str, seed: "Member") -> Process:
        raise NotImplementedError

    def start(self, key: str, seed: "Member") -> None:
        """Joins `seed`. Like an operator, gives the member the key that the cluster has now."""
        self.keyring.write_text(json.dumps([key]))
        self.process = self.start_process(key, seed)

    def end(self, number: signal.Signals) -> None:
        if self.process:
            self.process.end(number)

    def run(self, *words: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.inside, *words], capture_output=True, text=True, timeout=120,
                              stdin=subprocess.DEVNULL)

    def replace_keys(self, former: set[str]) -> str:
        """Gives all members a new key in the place of `former`; returns why not, or nothing."""
        raise NotImplementedError


class Agent(Member):
    """A member of the host's own kind. Its answers raise OSError while it is down."""

    # The subcommand that changes keys.
    keys_command: str

    def arguments(self, key: str, seed: Member) -> list[str]:
        raise NotImplementedError

    def start_process(self, key: str, seed: Member) -> Process:
        return self.space.start(self.name, [*self.inside, self.program, *self.arguments(key, seed)])

    def tell(self, *words: str) -> str:
        done = self.run(self.program, *words)
        if done.returncode != 0:
            raise OSError(f"{self.name}: {(done.stdout + done.stderr).strip()}")
        return done.stdout

    def tell_of_keys(self, option: str) -> str:
        for _ in range(KEY_ATTEMPTS - 1):
            with suppress(OSError):
                return self.tell(self.keys_command, option)
        return self.tell(self.keys_command, option)

    def replace_keys(self, former: set[str]) -> str:
        key = new_key()
        try:
            for step in f"-install={key}", f"-use={key}", *(f"-remove={old}" for old in former):
                self.tell_of_keys(step)
        except OSError as error:
            return str(error)
        return ""

    def keys(self) -> list[set[str]]:
        """The keys of each gossip pool."""
        pools = re.split(r"(?m)^(?:WAN|\S+ \(LAN\)):$", self.tell_of_keys("-list"))
        return [keys for pool in pools if (keys := set(re.findall(r"[\w+/]{43}=", pool)))]

    def fire(self, event: str) -> None:
        self.tell("event", event)

    def has_event(self, event: str) -> bool:
        return f"user-event: {event}\n" in self.log.read_text(errors="replace")

    def states(self) -> dict[str, str]:
        members = json.loads(self.tell("members", "-format=json"))["members"]
        return {member["name"]: member["status"] for member in members}

    def statistics(self) -> dict[str, str]:
        return json.loads(self.tell("info", "-format=json"))["serf"]

    def queued(self) -> dict[str, int]:
        statistics = self.statistics()
        return {queue: int(statistics[f"{queue}_queue"]) for queue in QUEUES}

    def is_ready(self) -> bool:
        return bool(self.states())


class SerfAgent(Agent):
    # After SIGTERM, Serf ends without a leave.
    leave_signal = signal.SIGINT
    keys_command = "keys"

    def arguments(self, key: str, seed: Member) -> list[str]:
        join = [] if seed is self else [f"-retry-join={seed.address}:{GOSSIP_PORT}"]
        return ["agent", f"-node={self.name}", f"-bind={self.address}:{GOSSIP_PORT}",
                f"-keyring-file={self.keyring}", "-retry-interval=1s", *join]


class ConsulAgent(Agent):
    keys_command = "keyring"
    STATES = ("none", "alive", "leaving", "left", "failed")

    @property
    def is_server(self) -> bool:
        return self.name.startswith("server")

    can_change_keys = is_server

    def arguments(self, key: str, seed: Member) -> list[str]:
        # Consul prefers its stored keyring to the setting.
        (self.folder / "data/serf/local.keyring").unlink(missing_ok=True)
        settings = {
            "node_name": self.name, "data_dir": str(self.folder / "data"), "encrypt": key,
            "bind_addr": self.address, "addresses": {"http": f"unix://{self.socket}"},
            "retry_join": [] if seed is self else [seed.address], "retry_interval": "1s",
            "disable_host_node_id": True, "disable_update_check": True,
        }
        if self.is_server:
            settings |= {"server": True, "bootstrap_expect": 3}
        (self.folder / "consul.json").write_text(json.dumps(settings))
        return ["agent", f"-config-file={self.folder}/consul.json"]

    def tell(self, *words: str) -> str:
        return super().tell(words[0], f"-http-addr=unix://{self.socket}", *words[1:])

    def ask(self, method: str, path: str) -> Any:
        connection = UnixConnection(self.socket)
        try:
            connection.request(method, f"/v1/{path}")
            return json.loads(connection.getresponse().read())
        finally:
            connection.close()

    def fire(self, event: str) -> None:
        self.ask("PUT", f"event/fire/{event}")

    def has_event(self, event: str) -> bool:
        return bool(self.ask("GET", f"event/list?name={event}"))

    def states(self) -> dict[str, str]:
        members = self.ask("GET", "agent/members")
        return {member["Name"]: self.STATES[member["Status"]] for member in members}

    def statistics(self) -> dict[str, str]:
        return self.ask("GET", "agent/self")["Stats"]["serf_lan"]

    def is_ready(self) -> bool:
        servers = self.ask("GET", "agent/members?wan=1")
        return len(servers) == 3 and bool(self.ask("GET", "status/leader"))


class Guest(Member):
    """pingd, with the tags of docs/operate/other-clusters.md, which mean nothing to Serf."""

    def start_process(self, key: str, seed: Member) -> Process:
        self.node = Node(
            self.space, self.program, self.name, f"{self.address}:{GOSSIP_PORT}", "--serf",
            "--join", f"{seed.address}:{GOSSIP_PORT}", "--keyring", self.keyring,
            "--meta", "role=node", "--meta", "dc=dc1",
            "--meta", f"id={uuid.uuid5(uuid.NAMESPACE_DNS, self.name)}", before=self.inside)
        self.node.start()
        return self.node.process

    def replace_keys(self, former: set[str]) -> str:
        for _ in range(KEY_ATTEMPTS):
            done = self.run(*self.node.pingctl("keys", "rotate"))
            if done.returncode == 0:
                return ""
        return f"exit code {done.returncode}: {done.stderr.strip()}"
