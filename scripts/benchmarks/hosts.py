# SPDX-License-Identifier: Apache-2.0
"""Nodes and applications on the hosts of a `Network`."""

import contextlib
import sys
from collections.abc import Iterator
from pathlib import Path

from lab.network import Network, address
from lab.node import Node, new_key
from lab.workspace import Process, Workspace, workspace

APPLICATION_PORT = 3000
KEY = new_key()


def script(name: str, *arguments: object) -> list[str]:
    """The command that runs a script of this folder."""
    return [sys.executable, "-B", str(Path(__file__).with_name(name)), *map(str, arguments)]


class Hosts:
    """Starts programs on the hosts of a network."""

    def __init__(self, space: Workspace, network: Network) -> None:
        self.space, self.folder, self.network = space, space.folder, network

    def start(self, host: int, command: list[str]) -> Process:
        return self.space.start(str(host), [*self.network.on(host), *command])

    def start_node(self, host: int, seed: int, command: list[str]) -> Node:
        """`command` is a pingd and its flags. The node joins the one on the host `seed`."""
        program, *flags = command
        node = Node(self.space, program, f"n{host}", f"{address(host)}:7946", *flags, "--key", KEY,
                    "--upstream", f"http://{address(host)}:{APPLICATION_PORT}",
                    *(["--join", address(seed)] if host != seed else []),
                    before=self.network.on(host))
        node.start()
        return node


@contextlib.contextmanager
def hosts_of(network: Network) -> Iterator[Hosts]:
    with workspace("bench") as space:
        yield Hosts(space, network)
