# SPDX-License-Identifier: Apache-2.0
"""One host of the stack with the packaged unit, and programs in the network of that host."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from stack.hosts import NAMES, Host
from restarts.listeners import GOSSIP, NAME, Settings, application, text
from lab.network import Network
from stack.packages import Packages


class Machine:
    def __init__(self, folder: Path, network: Network) -> None:
        self.folder, self.network = folder, network
        self.processes: list[subprocess.Popen[bytes]] = []
        self.has_booted = False

    def start(self, name: str, command: list[str]) -> subprocess.Popen[bytes]:
        """Starts a program without a supervisor."""
        with open(self.folder / f"{name}.log", "ab") as log:
            self.processes.append(subprocess.Popen(
                command, stdout=log, stderr=log, cwd=self.folder, start_new_session=True))
        return self.processes[-1]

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
        self.host.run("apt install ./pingd_")

    def configure(self, settings: Settings) -> None:
        own = {"name": NAME, "bind": text(GOSSIP), "data-dir": "/var/lib/pingd"}
        (self.host.root / "etc/pingd/pingd.yaml").write_text(json.dumps(own | settings))

    def close(self) -> None:
        for process in self.processes:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        if self.has_booted:
            self.host.power_off()
            self.host.save_log()


@contextlib.contextmanager
def machine() -> Iterator[Machine]:
    """Moves this thread to a new host that runs the application. Keeps the logs of a failure."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.umask(0o022)
    folder, network = Path(tempfile.mkdtemp(prefix="pingd-restarts-")), Network(1)
    try:
        with network.entered(0), contextlib.closing(Machine(folder, network)) as one:
            one.start("application", application(folder))
            yield one
    except (Exception, SystemExit):
        print(f"The logs are in {folder}", file=sys.stderr)
        raise
    shutil.rmtree(folder)
