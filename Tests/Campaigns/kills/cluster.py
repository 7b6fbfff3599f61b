# SPDX-License-Identifier: Apache-2.0
"""Nodes with a host each, and a network between them that can be cut."""

import json
from dataclasses import dataclass
from pathlib import Path

from kills.forwarder import Forwarder
from lab import REPOSITORY
from lab.network import Network, address
from lab.node import Node, new_key
from lab.sickness import Disk, Preload
from lab.workspace import Workspace

# Shorter than the default, so that an absence of seconds stands for one of minutes.
GOSSIP_TO_THE_DEAD_SECONDS = 2
# A cluster heals in seconds; joins and the outbox try again after a minute at the latest.
HEALING_SECONDS = 150
GOSSIP_PORT = 7946
PACKAGED_SETTINGS = REPOSITORY / "scripts/packaging/pingd.yaml"
# On the loopback of each host: a TCP service, and the forward to all its instances.
ECHO_PORT, FORWARD_PORT = 7007, 7008


@dataclass(frozen=True)
class Variant:
    """The settings that change what is promised."""

    has_serf: bool
    has_data: bool

    def __str__(self) -> str:
        return ("serf" if self.has_serf else "lanes") + ("+data" if self.has_data else "")


class Member(Node):
    """A node with a service, a forward, and perhaps a disk that can fall ill."""

    def __init__(self, host: int, cluster: "Cluster") -> None:
        name, folder = f"node{host + 1}", cluster.folder
        self.host, self.address = host, address(host)
        # The other nodes have only a late first reader.
        self.has_consumers = cluster.variant.has_data and host % 2 == 1
        self.application, self.keyring = folder / f"{name}.app", folder / f"{name}.keys"
        others = [address(other) for other in range(Cluster.SIZE) if other != host]
        super().__init__(
            cluster.space, cluster.pingd, name, f"{self.address}:{GOSSIP_PORT}",
            "--join", ",".join(others), "--keyring", self.keyring, "--profile", "local",
            "--gossip-to-the-dead-time", f"{GOSSIP_TO_THE_DEAD_SECONDS}s",
            "--push-pull-interval", "3s", "--service", f"api=unix:{self.application}",
            "--service", f"echo=tcp://127.0.0.1:{ECHO_PORT}", "--service-allow", "echo=node*",
            "--forward", f"{FORWARD_PORT}=echo",
            *(["--serf"] if cluster.variant.has_serf else []),
            *(["--config", PACKAGED_SETTINGS] if cluster.variant.has_data else []),
            before=cluster.network.on(host))
        if cluster.variant.has_data:
            # As systemd does for the packaged unit.
            self.environment["STATE_DIRECTORY"] = str(folder / name)
        if cluster.can_sicken:
            self.disk, self.preload = Disk(folder / name, folder / name), Preload(folder, name)
            self.environment |= self.preload.environment(folder)


class Cluster:
    SIZE = 4

    def __init__(self, space: Workspace, variant: Variant, pingd: Path, can_sicken: bool) -> None:
        self.space, self.folder, self.variant, self.pingd = space, space.folder, variant, pingd
        self.can_sicken, self.network = can_sicken, Network(self.SIZE)
        # These hosts are cut off from the others, but reach each other.
        self.far: set[int] = set()
        self.nodes = [Member(host, self) for host in range(self.SIZE)]
        self.names = {node.name for node in self.nodes}
        self.forwarded = self.nodes[-1]
        self.forwarder = Forwarder(self.forwarded.before, self.forwarded.address, GOSSIP_PORT)
        key = new_key()
        for node in self.nodes:
            self.network.allow_large_packets(node.host)
            node.keyring.write_text(json.dumps([key]))
            node.start()

    def cut(self, node: Member, is_cut: bool) -> None:
        self.far = self.far | {node.host} if is_cut else self.far - {node.host}
        self.network.separate(self.far)

    def is_whole(self) -> bool:
        """Whether every node is ready, and sees every other one alive."""
        alive = dict.fromkeys(self.names, "alive")
        return all(
            node.ask("GET", "/readyz")[0] == 200 and node.states() == alive for node in self.nodes)

    def close(self) -> None:
        self.forwarder.close()
        self.space.close()
        for node in self.nodes if self.can_sicken else ():
            node.disk.close()
