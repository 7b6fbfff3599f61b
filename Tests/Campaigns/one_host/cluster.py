# SPDX-License-Identifier: Apache-2.0
"""Two hosts, set up by the commands of docs/install.md, with a worker and DNS on top."""

import json
import re
import shutil
from pathlib import Path
from typing import Any

from certificates.authority import Pebble, resolve
from lab import REPOSITORY
from lab.network import Network
from lab.waiting import Broken
from stack.guide import blocks
from stack.hosts import SITE, Host, expect
from stack.packages import Packages
from stack.steady import FAILURES, ask

PAGE = (REPOSITORY / "docs/install.md").read_text()
# Both are on a host's loopback, which no fault of the network reaches.
API, DNS = ("127.0.0.1", 8946), ("127.0.0.1", 8600)
JSON = {"Content-Type": "application/json"}
READY_PATH, QUEUE, SHOP = "/.ready", "orders", "shop@v1"
BLOG = "blog.example.com"
# DNS shows no instance on loopback, so each host has this second service at its own address.
DIRECT_SERVICE = "direct"
FURTHER_SETTINGS = f"""
sed -i 's|^service: {{|&{DIRECT_SERVICE}: "http://0.0.0.0:3001", |' /etc/pingd/pingd.yaml
cat >>/etc/pingd/pingd.yaml <<'END'
public-ready-path: {READY_PATH}
public-shutdown-delay: 3s
dns: {DNS[0]}:{DNS[1]}
END
systemctl restart pingd
"""
APPLICATION = """[Unit]
Before=pingd.service
[Service]
Type=notify
ExecStart=/usr/bin/python3 -IS /srv/shop.py {}
[Install]
WantedBy=multi-user.target
"""
UNITS = {
    "shop@.service": APPLICATION.format("127.0.0.1 3000"),
    f"{DIRECT_SERVICE}.service": APPLICATION.format("0.0.0.0 3001"),
    "worker.service": f"""[Unit]
After=pingd.service
[Service]
ExecStart=/usr/bin/pingctl consume --queue {QUEUE} --lease 5s -- \\
    sh -c 'job=$$(cat) && [ -n "$$job" ] && echo "$$job" >>/srv/runs'
KillMode=mixed
Restart=always
RestartSec=2
[Install]
WantedBy=multi-user.target
"""}


def visit(gateway: Host) -> str:
    """Begins with HTTP, and returns the body and the last URL."""
    places = " ".join(f"--resolve {SITE}:{port}:{gateway.address}" for port in (80, 443))
    return gateway.attempt(f"curl -fsL {places} -w ' %{{url_effective}}' http://{SITE}/").stdout


def expect_visit(gateway: Host, instance: Host) -> None:
    expect(f"{gateway.name} to serve the application of {instance.name}",
           lambda: visit(gateway) == f"{instance.name} https://{SITE}/")


class Cluster:
    def __init__(self, folder: Path, programs: Path) -> None:
        self.shared, self.files = folder / "srv", folder / "srv/guide"
        self.files.mkdir(parents=True)
        libraries, self.network = Packages(folder, programs, None).libraries, Network(2)
        self.hosts = [Host(name, self.network, folder, libraries, False)
                      for name in ("web1", "web2")]
        self.first, self.second = self.hosts
        resolve([SITE, BLOG], self.first.address, folder)
        self.pebble = Pebble(folder)
        for path in self.pebble.authorities, Path(__file__).with_name("shop.py"):
            shutil.copy(path, self.shared)
        (self.files / "trusted.pem").write_text(self.pebble.root)
        for name in "orders", "runs":
            (self.shared / name).touch()

    def prepare(self, host: Host) -> None:
        """Boots a host that has the application."""
        units = host.root / "etc/systemd/system"
        for name, text in UNITS.items():
            (units / name).write_text(text)
        host.boot()
        host.run(f"systemctl enable --now {SHOP} {DIRECT_SERVICE}")

    def serve_the_site(self) -> None:
        [(_, serve)] = blocks("Serve the site", PAGE)
        self.prepare(self.first)
        authority = (f"public-acme-directory: {self.pebble.directory}\n"
                     f"public-acme-ca: /srv/{self.pebble.authorities.name}\n")
        self.first.run(serve.replace("\nEND\n", f"\n{authority}END\n"))
        expect_visit(self.first, self.first)
        self.first.run("pingctl status")
        self.first.run(FURTHER_SETTINGS + "systemctl enable --now worker")

    def add_second_host(self) -> None:
        """The hosts have no sshd, so each `ssh web1` prints what its command has printed there."""
        def over_ssh(match: re.Match[str]) -> str:
            output = self.files / f"ssh-{match.start()}"
            output.write_text(self.first.run(match[1]))
            return f"cat {output.name}"

        [(_, join)] = blocks("Add a second host", PAGE)
        self.prepare(self.second)
        self.second.run(re.sub(r"ssh web1 (.*?)(?= [|>])", over_ssh, join)
                        + "systemctl enable --now worker")
        for gateway in self.hosts:
            for instance in self.hosts:
                expect_visit(gateway, instance)

    def stop_first_application(self) -> None:
        self.first.run(f"systemctl stop {SHOP}")
        if (answer := visit(self.first)) != f"{self.second.name} https://{SITE}/":
            raise Broken(f"without its own application, {self.first.name} answers {answer!r}")

    def other(self, host: Host) -> Host:
        return self.second if host is self.first else self.first

    def get(self, host: Host, path: str) -> Any:
        """The JSON of a response, or an empty object if there is no good one."""
        try:
            with self.network.entered(host.number):
                return json.loads(ask(API, path, None, {}))
        except FAILURES:
            return {}

    def state(self, host: Host, at: Host) -> str:
        """The state in which `at` lists the host; empty if it does not."""
        members = self.get(at, "/members").get("members", [])
        return next((one["state"] for one in members if one["name"] == host.name), "")

    def lines(self, name: str) -> list[str]:
        """What the applications have noted in `orders`, or the workers in `runs`."""
        return (self.shared / name).read_text().split("\n")[:-1]

    def close(self) -> None:
        for host in self.hosts:
            host.power_off()
            host.save_log()
        self.pebble.close()
