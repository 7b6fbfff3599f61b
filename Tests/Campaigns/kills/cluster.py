# SPDX-License-Identifier: Apache-2.0
"""Nodes with a host each, and a network between them that can be cut."""

import base64
import http.client
import json
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from kills.forwarder import Forwarder
from lab.sickness import Disk, Preload

# What a request to a node raises if the node is down, or ends meanwhile.
NO_ANSWER = (OSError, http.client.HTTPException, ValueError)
# Shorter than the default, so that an absence of seconds stands for one of minutes.
GOSSIP_TO_THE_DEAD_SECONDS = 2
# A cluster heals in seconds; joins and the outbox try again after a minute at the latest.
HEALING_SECONDS = 150
GOSSIP_PORT = 7946
# On the loopback of each host: a TCP service, and the forward to all its instances.
ECHO_PORT, FORWARD_PORT = 7007, 7008


@dataclass(frozen=True)
class Variant:
    """The settings that change what is promised."""

    has_serf: bool
    has_data: bool

    def __str__(self) -> str:
        return ("serf" if self.has_serf else "lanes") + ("+data" if self.has_data else "")


class UnixConnection(http.client.HTTPConnection):
    """An API on a unix socket, which no fault of the network reaches."""

    def __init__(self, path: Path) -> None:
        super().__init__("localhost", timeout=60)
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self.path))


def ip(*words: str) -> None:
    subprocess.run(["ip", *words], check=True)


def until(seconds: float, holds: Callable[[], Any]) -> bool:
    """Whether it holds within so many seconds; a node that does not answer is asked again."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            if holds():
                return True
        except (*NO_ANSWER, KeyError):
            pass
        time.sleep(0.2)
    return False


class Node:
    def __init__(self, number: int, cluster: "Cluster") -> None:
        self.name = f"node{number}"
        self.address = f"10.77.0.{number}"
        # The other nodes have only a late first reader.
        self.has_consumers = cluster.variant.has_data and number % 2 == 0
        self.port = f"{cluster.switch}p{number}"
        self.socket = cluster.folder / f"{self.name}.sock"
        self.application = cluster.folder / f"{self.name}.app"
        self.keyring = cluster.folder / f"{self.name}.keys"
        self.log = cluster.folder / f"{self.name}.log"
        self.process: subprocess.Popen[bytes] | None = None
        self.data, self.environment = cluster.folder / self.name, dict(os.environ)
        if cluster.can_sicken:
            self.disk = Disk(self.data, self.data)
            self.preload = Preload(cluster.folder, self.name)
            self.environment |= self.preload.environment(cluster.folder)
        # The host lives as long as this process, which ends when its input does.
        self.host = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo; exec cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.host.stdout.readline()
        self.inside = ["nsenter", f"--net=/proc/{self.host.pid}/ns/net"]
        ip("link", "add", "name", self.port, "type", "veth",
           "peer", "name", "eth0", "netns", str(self.host.pid))
        ip("link", "set", "dev", self.port, "master", cluster.switch, "up")
        for words in (["address", "add", f"{self.address}/24", "dev", "eth0"],
                      ["link", "set", "dev", "lo", "up"], ["link", "set", "dev", "eth0", "up"]):
            subprocess.run([*self.inside, "ip", *words], check=True)
        others = [f"10.77.0.{other}" for other in range(1, Cluster.SIZE + 1) if other != number]
        self.command = [
            *self.inside, str(cluster.programs / "pingd"), "--name", self.name,
            "--bind", f"{self.address}:{GOSSIP_PORT}", "--http", f"unix:{self.socket}",
            "--join", ",".join(others), "--keyring", str(self.keyring), "--profile", "local",
            "--gossip-to-the-dead-time", f"{GOSSIP_TO_THE_DEAD_SECONDS}s",
            "--push-pull-interval", "3s", "--service", f"api=unix:{self.application}",
            "--service", f"echo=tcp://127.0.0.1:{ECHO_PORT}", "--service-allow", "echo=node*",
            "--forward", f"{FORWARD_PORT}=echo",
            *(["--serf"] if cluster.variant.has_serf else []),
            *(["--data-dir", str(self.data)] if cluster.variant.has_data else []),
        ]

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdout=subprocess.DEVNULL, stderr=log,
                                            env=self.environment)

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def send(self, number: signal.Signals) -> None:
        self.process.send_signal(number)

    def end(self, number: signal.Signals) -> None:
        self.send(number)
        self.process.wait()

    def ask(
        self, method: str, path: str, body: dict[str, Any] | str | None = None, key: str = ""
    ) -> tuple[int, Any]:
        """The status and the body of a response; raises one of NO_ANSWER without one."""
        fields = {"Idempotency-Key": key} if key else {}
        if isinstance(body, dict):
            fields["Content-Type"], body = "application/json", json.dumps(body)
        connection = UnixConnection(self.socket)
        try:
            connection.request(method, path, body, fields)
            response = connection.getresponse()
            is_json = "json" in response.getheader("Content-Type", "")
            return response.status, (json.loads if is_json else bytes.decode)(response.read())
        finally:
            connection.close()

    def drop_packets(self, sender: "Node", is_dropping: bool) -> None:
        """Drops them on arrival, so that the sender gets no error from its own system."""
        table = f"table ip from_{sender.name}"
        rules = f"""{table} {{
            chain incoming {{
                type filter hook prerouting priority -300
                ip saddr {sender.address} drop
            }}
        }}"""
        subprocess.run([*self.inside, "nft", rules if is_dropping else f"delete {table}"],
                       check=True)

    def states(self) -> dict[str, str]:
        members = self.ask("GET", "/members")[1]["members"]
        return {member["name"]: member["state"] for member in members}


class Cluster:
    SIZE = 4

    def __init__(self, number: int, variant: Variant, programs: Path, folder: Path,
                 can_sicken: bool) -> None:
        self.variant, self.programs, self.folder = variant, programs, folder
        self.can_sicken = can_sicken
        # The nodes on the second switch are cut off from those on the first.
        self.switch, self.far_switch = f"near{number}", f"far{number}"
        for switch in (self.switch, self.far_switch):
            ip("link", "add", "name", switch, "up", "type", "bridge")
        self.nodes = [Node(number, self) for number in range(1, self.SIZE + 1)]
        self.names = {node.name for node in self.nodes}
        self.forwarded = self.nodes[-1]
        self.forwarder = Forwarder(self.forwarded.inside, self.forwarded.address, GOSSIP_PORT)
        key = base64.b64encode(os.urandom(32)).decode()
        for node in self.nodes:
            node.keyring.write_text(json.dumps([key]))
            node.start()

    def cut(self, node: Node, is_cut: bool) -> None:
        ip("link", "set", "dev", node.port, "master", self.far_switch if is_cut else self.switch)

    def pingctl(self, node: Node, *words: str) -> list[str]:
        return [str(self.programs / "pingctl"), *words, "--url", f"unix:{node.socket}"]

    def is_whole(self) -> bool:
        """Whether every node is ready, and sees every other one alive."""
        alive = dict.fromkeys(self.names, "alive")
        return all(
            node.ask("GET", "/readyz")[0] == 200 and node.states() == alive for node in self.nodes)

    def close(self) -> None:
        self.forwarder.close()
        for node in self.nodes:
            if node.is_running:
                node.end(signal.SIGKILL)
            node.host.stdin.close()
            if self.can_sicken:
                node.disk.close()
