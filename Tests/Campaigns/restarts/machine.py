# SPDX-License-Identifier: Apache-2.0
"""One host of the stack with the packaged unit, and programs in the network of that host."""

import contextlib
import json
import os
from collections.abc import Iterator
from pathlib import Path

from lab.network import Network
from lab.workspace import Process, Workspace, workspace
from restarts.listeners import GOSSIP, NAME, Settings, application, text
from stack.hosts import NAMES, Host
from stack.packages import Packages


class Machine:
    def __init__(self, space: Workspace, network: Network) -> None:
        self.space, self.folder, self.network = space, space.folder, network
        self.has_booted = False

    def start(self, name: str, command: list[str]) -> Process:
        """Starts a program without a supervisor."""
        return self.space.start(name, command, cwd=self.folder, start_new_session=True)

    def boot(self, programs: Path, old: Path | None = None) -> None:
        """Boots systemd, and installs the pingd of `programs`."""
        self.packages = Packages(self.folder, programs, old)
        (self.folder / "srv/guide").mkdir()
        self.host = Host(NAMES[0], self.network, self.folder, self.packages.libraries, False)
        self.has_booted = True
        self.host.boot()
        self.install("pingd-new")

    def install(self, program: str) -> None:
        """Installs a program with its unit, which restarts a pingd that runs."""
        self.packages.offer(program)
        self.host.run("apt install ./pingd_ ./pingctl_")

    def configure(self, settings: Settings) -> None:
        own = {"name": NAME, "bind": text(GOSSIP), "data-dir": "/var/lib/pingd"}
        (self.host.root / "etc/pingd/pingd.yaml").write_text(json.dumps(own | settings))

    def close(self) -> None:
        if self.has_booted:
            self.host.power_off()
            self.host.save_log()


@contextlib.contextmanager
def machine() -> Iterator[Machine]:
    """Moves this thread to a new host that runs the application."""
    os.umask(0o022)
    network = Network(1)
    with (workspace("restarts") as space, network.entered(0),
          contextlib.closing(Machine(space, network)) as one):
        one.start("application", application(space.folder))
        yield one
