# SPDX-License-Identifier: Apache-2.0
"""Hosts that boot systemd in a container, so that the units run as they do in production.

A host sees this machine's /usr through an overlay, and has an /etc and a /var of its own.
"""

import contextlib
import json
import os
import shutil
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path

from lab import waiting
from lab.network import Network, address
from lab.sickness import Disk, Preload
from lab.waiting import Broken

NAMES = ["web1", "web2", "back1", "back2", "back3"]
SITE = "shop.example.com"
COPIED_FROM_ETC = ["alternatives", "ld.so.cache", "login.defs", "os-release", "pam.d", "security"]
MASKED_UNITS = ["console-getty", "ldconfig", "systemd-firstboot", "systemd-logind"]
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/var/admin", "LANG": "C.UTF-8",
               "CURL_CA_BUNDLE": "/srv/guide/trusted.pem",
               # With cgroup v1, systemd in a container can miss the end of a unit's last process.
               "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"}
# One step may boot a host, or drain a node.
STEP_SECONDS = 120


def expect(what: str, holds: Callable[[], object], seconds: float = STEP_SECONDS) -> None:
    waiting.expect(what, holds, seconds)


def own_control_groups() -> list[Path]:
    """The groups of this process in the hierarchies in which systemd tracks its services."""
    top = Path("/sys/fs/cgroup")
    mounts = {"": top if (top / "cgroup.procs").exists() else top / "unified",
              "name=systemd": top / "systemd"}
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    return [mounts[kind] / path[1:] for _, kind, path in lines
            if kind in mounts and mounts[kind].exists()]


class Host:
    def __init__(self, name: str, network: Network, folder: Path, libraries: set[Path],
                 can_sicken: bool) -> None:
        self.name, self.number, self.folder = name, NAMES.index(name), folder / name
        self.address, self.root = address(self.number), self.folder / "system"
        self.database = self.root / "var/lib/private/pingd/journal.sqlite"
        self.groups = [group / f"{folder.name}-{name}" for group in own_control_groups()]
        self.container: subprocess.Popen[bytes] | None = None
        self.command = [
            *network.on(self.number), "systemd-nspawn", "--quiet", "--boot", "--register=no",
            "--keep-unit", "--link-journal=no", "--resolv-conf=off", "--timezone=off",
            f"--machine={folder.name}-{name}".replace("_", "0"), f"--hostname={name}",
            f"--directory={self.root}", f"--bind={folder / 'srv'}:/srv",
            f"--overlay=/usr:{self.folder / 'usr'}:/usr",
            *(f"--bind-ro={library}" for library in libraries)]
        self.preload = Preload(folder / "srv", name) if can_sicken else None
        # The file system of pingd's data directory, if that is not the machine's.
        self.disk: Disk | None = None
        self.make_files()

    def make_files(self) -> None:
        etc = self.root / "etc"
        for path in ("etc/systemd/system", "usr/lib", "var/log/journal", "var/backups", "opt"):
            (self.root / path).mkdir(parents=True)
        for path in ("bin", "sbin", "lib", "lib64"):
            (self.root / path).symlink_to(f"usr/{path}")
        subprocess.run(["cp", "-a", *COPIED_FROM_ETC, etc], cwd="/etc", check=True)
        shutil.copy("/usr/lib/os-release", self.root / "usr/lib")
        for table in ("passwd", "group"):
            shutil.copy(f"/usr/share/base-passwd/{table}.master", etc / table)
        (etc / "machine-id").write_text(os.urandom(16).hex() + "\n")
        (etc / "nsswitch.conf").write_text("hosts: files\n")
        # Debian gives a host's own name an address on loopback.
        (etc / "hosts").write_text(f"127.0.0.1 localhost\n{address(0)} {SITE}\n" + "".join(
            f"{'127.0.1.1' if name == self.name else address(number)} {name}\n"
            for number, name in enumerate(NAMES)))
        for unit in MASKED_UNITS:
            (etc / f"systemd/system/{unit}.service").touch()
        subprocess.run(["install", "-D", Path(__file__).with_name("apt.bash"),
                        self.folder / "usr/bin/apt"], check=True)
        if self.preload:
            self.disk = Disk(self.folder / "image", self.root / "var/lib/private")
            settings = etc / "systemd/system/pingd.service.d/sickness.conf"
            settings.parent.mkdir()
            settings.write_text("[Service]\n" + "".join(
                f"Environment={name}={value}\n"
                for name, value in self.preload.environment(Path("/srv")).items()))

    def remove_disk(self) -> None:
        if self.disk:
            self.disk.close()
            self.disk = None

    def replace_disk(self) -> None:
        """Leaves the host, which must be off, as it was before its first boot."""
        self.save_log()
        self.remove_disk()
        for path in self.root, self.folder / "usr":
            shutil.rmtree(path)
        self.make_files()

    def save_log(self) -> None:
        with open(self.folder / "log", "a") as log:
            log.write(self.journal("-o", "short-monotonic"))

    def boot(self) -> None:
        for group in self.groups:
            group.mkdir()
        enter = "".join(f"echo 0 >'{group}/cgroup.procs'; " for group in self.groups)
        with open(self.folder / "console", "ab") as console:
            self.container = subprocess.Popen(
                ["sh", "-ec", enter + 'exec "$@"', "sh", *self.command], env=ENVIRONMENT,
                stdin=subprocess.DEVNULL, stdout=console, stderr=console, start_new_session=True)
        expect(f"the boot of {self.name}", self.has_booted)

    def has_booted(self) -> bool:
        if not self.container or self.container.poll() is not None:
            raise Broken(f"{self.name} does not boot: {(self.folder / 'console').read_text()}")
        return bool(self.init()) and self.attempt(
            "systemctl is-system-running --wait").stdout.strip() in ("running", "degraded")

    def init(self) -> int | None:
        """The host's systemd, if it runs."""
        if not self.container or self.container.poll() is not None:
            return None
        found = subprocess.run(["pgrep", "--parent", str(self.container.pid), "--exact", "systemd"],
                               capture_output=True, check=False).stdout
        return int(found) if found else None

    def runs(self, unit: str) -> bool:
        """Whether a unit has a process; `unit` is a pattern for its path below system.slice."""
        # The control group of a unit that ends disappears while it is read.
        with contextlib.suppress(OSError):
            return any(path.read_text() for group in self.groups
                       for path in group.glob(f"payload/system.slice/{unit}/cgroup.procs"))
        return False

    def power_off(self, is_orderly: bool = False) -> None:
        # Ctrl-C can come during a boot, before there is a systemd to end.
        expect(f"the systemd of {self.name}",
               lambda: not self.container or self.container.poll() is not None or self.init())
        if init := self.init():
            os.kill(init, signal.SIGRTMIN + 4 if is_orderly else signal.SIGKILL)
        if self.container:
            self.container.wait(STEP_SECONDS)
        for group in self.groups:
            for path, _, _ in os.walk(group, topdown=False):
                os.rmdir(path)

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        """Runs commands as root, in the folder with the guide's files."""
        # A command that outlives nsenter becomes a zombie, which keeps its host from ending.
        return subprocess.run(
            ["nsenter", f"--target={self.init()}", "--mount", "--uts", "--ipc", "--net", "--pid",
             "--root", "timeout", str(STEP_SECONDS), "bash", "-ec", f"cd /srv/guide\n{script}"],
            env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True,
            timeout=2 * STEP_SECONDS, check=False)

    def run(self, script: str) -> str:
        result = self.attempt(script)
        if result.returncode != 0:
            raise Broken(f"exit code {result.returncode} on {self.name}:\n{script}\n"
                         f"{result.stdout}{result.stderr}")
        return result.stdout

    def journal(self, *options: str) -> str:
        return subprocess.run(["journalctl", "--directory", self.root / "var/log/journal",
                               *options], capture_output=True, text=True, check=False).stdout

    def logged(self, pattern: str) -> list[tuple[float, str]]:
        """The lines of the log that match, with their times on the monotonic clock."""
        entries = map(json.loads, self.journal("-qo", "json", "--grep", pattern).splitlines())
        return [(int(entry["__MONOTONIC_TIMESTAMP"]) / 1e6, entry["MESSAGE"]) for entry in entries]
