# SPDX-License-Identifier: Apache-2.0
"""Nodes and applications on the hosts of a `Network`, for links.py and distance.py."""

import base64
import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from kills.cluster import UnixConnection, until
from lab.network import Network, address

APPLICATION_PORT = 3000
KEY = base64.b64encode(os.urandom(32)).decode()


def wait_for(what: str, holds: Callable[[], Any]) -> None:
    if not until(60, holds):
        sys.exit(f"bench: waited a minute for {what}")


def script(name: str, *arguments: object) -> list[str]:
    """The command that runs a script of this folder."""
    return [sys.executable, "-B", str(Path(__file__).with_name(name)), *map(str, arguments)]


class Hosts:
    """Starts programs on the hosts of a network."""

    def __init__(self, network: Network, folder: Path) -> None:
        self.network, self.folder = network, folder
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self, host: int, command: list[str]) -> subprocess.Popen[bytes]:
        with open(self.folder / f"{host}.log", "ab") as log:
            process = subprocess.Popen([*self.network.on(host), *command], stdout=log, stderr=log)
        self.processes.append(process)
        return process


@contextlib.contextmanager
def hosts_of(network: Network) -> Iterator[Hosts]:
    """Ends the programs and removes their files afterwards. Shows their logs after a failure."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="pingd-") as folder:
        hosts = Hosts(network, Path(folder))
        try:
            yield hosts
        except (Exception, SystemExit):
            subprocess.run(["tail", "-n", "5", "/dev/null", *hosts.folder.glob("*.log")],
                           stdout=sys.stderr)
            raise
        finally:
            for process in hosts.processes:
                process.kill()
                process.wait()


class Node:
    """A node with a gossip key, which joins the node on the host `seed`."""

    def __init__(self, hosts: Hosts, host: int, seed: int, program: list[str]) -> None:
        self.hosts, self.host, self.name = hosts, host, f"n{host}"
        self.socket = hosts.folder / f"{host}.sock"
        self.command = [
            *program, "--name", self.name, "--bind", f"{address(host)}:7946", "--key", KEY,
            "--http", f"unix:{self.socket}",
            "--upstream", f"http://{address(host)}:{APPLICATION_PORT}",
            *(["--join", address(seed)] if host != seed else [])]
        self.start()

    def start(self) -> None:
        self.process = self.hosts.start(self.host, self.command)

    def wait_for_members(self, count: int) -> None:
        wait_for(f"{count} members at {self.name}",
                 lambda: self.ask("GET", "/members")["counts"]["alive"] == count)

    def ask(self, method: str, path: str, body: bytes | None = None) -> Any:
        """Returns the JSON of a successful response; raises ValueError for another one."""
        with contextlib.closing(UnixConnection(self.socket)) as connection:
            connection.request(method, path, body)
            response = connection.getresponse()
            if response.status >= 300:
                raise ValueError(f"{path}: {response.status} {response.read(500)!r}")
            return json.load(response)
