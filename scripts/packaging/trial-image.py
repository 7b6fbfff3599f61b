# SPDX-License-Identifier: Apache-2.0
"""Has two containers of the image play ping/pong; scripts/packaging/image runs it.

    trial-image.py VERSION INSPECTION ROOT ROOT

Each ROOT is the mounted file system of a container, and INSPECTION is podman's of the image. Each
node is process 1 on a host of its own, and gets its settings by variables, as in a container.
"""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

from lab.campaign import exit_code
from lab.network import Network
from lab.waiting import check, expect
from lab.workspace import Workspace, workspace


class Container:
    def __init__(self, image: dict, root: str, enter_host: list[str]) -> None:
        self.settings, self.health = image["Config"], image["Healthcheck"]["Test"][1:]
        # A runtime would provide /dev.
        mount_devices = ["sh", "-ec", 'mount --rbind /dev "$0/dev"; exec "$@"', root]
        user, group = self.settings["User"].split(":")
        self.enter = [*enter_host, "unshare", "--mount", *mount_devices, "unshare", "--pid",
                      "--kill-child", f"--root={root}", "--mount-proc", f"--setuid={user}",
                      f"--setgid={group}", "env", "-i", *self.settings["Env"]]
        self.root = Path(root)

    def start(self, space: Workspace, name: str, *variables: str) -> None:
        self.process = space.start(
            name, [*self.enter, f"PINGD_NAME={name}", *variables, *self.settings["Entrypoint"]])

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.enter, *words], capture_output=True, text=True, timeout=60)

    def stop(self) -> None:
        pid = self.process.pid
        os.kill(int(Path(f"/proc/{pid}/task/{pid}/children").read_text()), signal.SIGTERM)
        self.process.expect_end(0)


def main() -> None:
    version, inspection, *roots = sys.argv[1:]
    image, network = json.loads(Path(inspection).read_text())[0], Network(2)
    both = [Container(image, root, network.on(host)) for host, root in enumerate(roots)]
    first, second = both
    for program in "pingd", "pingctl":
        said = first.run(program, "--version")
        check(said.stdout.strip() == version, f"{program} --version: {said.stdout}{said.stderr}")
    check(first.run(*first.health).returncode != 0, "the health check passes without a node")
    with workspace("image") as space:
        first.start(space, "one")
        expect("an invitation", lambda: first.run("pingctl", "invite").returncode == 0)
        invitation = first.run("pingctl", "invite").stdout.strip()
        second.start(space, "two", f"PINGD_JOIN={invitation}", "PINGD_PING=1s")
        expect("a pong", lambda: second.process.has_said("received msg: key=pong"))
        for container in both:
            check(container.run(*container.health).returncode == 0, "the health check fails")
            (volume,) = container.settings["Volumes"]
            owner = (container.root / volume[1:] / "journal.sqlite").stat().st_uid
            check(owner != 0, "the node runs as root")
        print(first.run("pingctl", "members").stdout, end="")
        for container in both:
            container.stop()
    print(f"two nodes of {version} have played ping/pong as the user {owner}")


if __name__ == "__main__":
    sys.exit(exit_code(main))
