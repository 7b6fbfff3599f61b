# SPDX-License-Identifier: Apache-2.0
"""A host with a dockerd of its own.

The host has its own /run and its own changes to /etc, both in memory. So its commands cannot reach
a Docker of the machine, and its images end with it.
"""

import json
import signal
import subprocess
from dataclasses import dataclass

from lab import REPOSITORY
from lab.network import ROUTER, Network, address
from lab.waiting import STEP_SECONDS, check, expect
from lab.workspace import Process, Workspace

COMPOSE = REPOSITORY / ".build/compose/bin/docker-compose"
# The page's commands wait for up to two minutes.
COMMAND_SECONDS = 3 * STEP_SECONDS
ENVIRONMENT = {"PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/run/user",
               "DOCKER_HOST": "unix:///run/docker.sock"}
DAEMON = {"data-root": "/run/data", "exec-opts": ["native.cgroupdriver=cgroupfs"]}
BOOT = f"""
mount -t tmpfs -o mode=755 run /run
mkdir -p /run/bin /run/etc/changes /run/etc/scratch /run/user/.docker/cli-plugins
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/changes,workdir=/run/etc/scratch etc /etc
mkdir -p /etc/docker /etc/sysctl.d
rm -f /etc/resolv.conf
echo 'nameserver {ROUTER}' >/etc/resolv.conf
echo '{json.dumps(DAEMON)}' >/etc/docker/daemon.json
ln -s '{COMPOSE}' /run/user/.docker/cli-plugins
hostname "$0"
exec dockerd
"""


@dataclass(frozen=True)
class Container:
    # The short id, which is also its host name.
    id: str
    service: str
    address: str


class Host:
    def __init__(self, space: Workspace, network: Network, number: int) -> None:
        self.name, self.address, self.space = f"web{number + 1}", address(number), space
        self.folder = space.folder / self.name
        self.folder.mkdir()
        network.allow_large_packets(number)
        self.daemon = space.start(
            f"{self.name}-dockerd",
            [*network.on(number), "unshare", "--mount", "--uts", "sh", "-ec", BOOT, self.name],
            env=ENVIRONMENT)
        # Before dockerd runs, a command would still see the machine's /run.
        expect(f"the dockerd of {self.name}",
               lambda: self.daemon.poll() is not None or self.daemon.has_said("API listen on"))
        check(self.daemon.poll() is None,
              f"dockerd does not run here: {self.daemon.log.read_text()[-500:]}")

    def command(self, script: str) -> list[str]:
        return ["nsenter", f"--target={self.daemon.pid}", "--net", "--mount", "--uts",
                "env", f"--chdir={self.folder}", "bash", "-ec", script]

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(self.command(script), env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=COMMAND_SECONDS)
        with open(self.space.folder / f"{self.name}-commands.log", "a") as log:
            log.write(f"$ {script}\n{done.stdout}{done.stderr}")
        return done

    def run(self, script: str) -> str:
        done = self.attempt(script)
        check(done.returncode == 0, f"at {self.name}, this has ended with {done.returncode}:\n"
                                    f"{script}\n{done.stdout[-1000:]}{done.stderr[-1000:]}")
        return done.stdout.strip()

    def start(self, name: str, script: str) -> Process:
        return self.space.start(name, self.command(script), env=ENVIRONMENT)

    def containers(self) -> list[Container]:
        """The running containers of Compose."""
        form = ('{{slice .Id 0 12}} {{index .Config.Labels "com.docker.compose.service"}} '
                "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}")
        lines = self.run("docker ps -q -f label=com.docker.compose.service | "
                         f"xargs -r docker inspect -f '{form}'").splitlines()
        return [Container(*line.split()) for line in lines]

    def networks(self) -> list[str]:
        """The network namespaces of pingd's running containers."""
        script = ("docker ps -q -f ancestor=pingd | "
                  "xargs -r docker inspect -f '/proc/{{.State.Pid}}/ns/net'")
        return subprocess.run(self.command(script), env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False).stdout.split()

    def save_logs(self) -> None:
        """Saves what the present containers of pingd have logged, before they are removed."""
        self.attempt("for id in $(docker ps -aq -f ancestor=pingd); do "
                     f"docker logs $id >../{self.name}-pingd-$id.log 2>&1; done")

    def close(self) -> None:
        """Removes the containers, since their control groups would outlast the campaign."""
        self.save_logs()
        self.attempt("docker ps -aq | xargs -r docker rm -f")
        self.daemon.end(signal.SIGTERM)
