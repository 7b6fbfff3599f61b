# SPDX-License-Identifier: Apache-2.0
"""Builds the stack by running the commands of docs/guide.md."""

import http.client
import json
import re
import shutil
import subprocess
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from certificates.authority import Pebble, resolve
from lab import REPOSITORY
from lab.network import Network
from stack.hosts import NAMES, SITE, Host, expect
from stack.notifications import Webhook
from stack.packages import Packages
from stack.steady import Address, ask

PAGE = (REPOSITORY / "docs/guide.md").read_text()
DATABASE, MONITOR = "back1", "back2"
# Only the quiet run publishes these.
MOVED, INTRANET, STAGING = OTHER_SITES = [
    f"{name}.example.com" for name in ("moved", "intranet", "staging")]
SQS = "127.0.0.1:9324"
# A page of GET /messages.
PAGE_MESSAGES = 1_000


def blocks(heading: str, page: str = PAGE) -> list[tuple[list[str], str]]:
    """The commands of a section, each with the hosts that its first line names."""
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    found = re.findall(r"^# on (.*?)\n(.*?)^```", section, re.MULTILINE | re.DOTALL)
    return [(names.split(", "), script) for names, script in found]


def commands(heading: str) -> str:
    return blocks(heading)[0][1]


def read_inbox(api: Address, topic: str, headers: dict[str, str]) -> list[str]:
    """The texts of a topic's messages. Raises if the node does not answer."""
    texts: list[str] = []
    page: Any = {"next": 1}
    while (page := json.loads(ask(
            api, f"/messages?topic={topic}&limit={PAGE_MESSAGES}&after={page['next'] - 1}",
            None, headers)))["messages"]:
        texts += [message["text"] for message in page["messages"]]
    return texts


class Stack:
    def __init__(self, folder: Path, programs: Path, old: Path | None, can_sicken: bool) -> None:
        self.files, self.packages = folder / "srv/guide", Packages(folder, programs, old)
        shutil.copytree(REPOSITORY / "docs/guide", self.files)
        with open(self.files / "pingd.yaml", "a") as settings:
            settings.write(f"sqs: {SQS}\n")
        self.network = Network(len(NAMES))
        self.hosts = {name: Host(name, self.network, folder, self.packages.libraries, can_sicken)
                      for name in NAMES}
        self.webs = [host for name, host in self.hosts.items() if name.startswith("web")]
        self.workers = [host for host in self.hosts.values() if host not in self.webs]
        subprocess.run(["bash", "-ec", commands("Make the packages and secrets")],
                       cwd=self.files, check=True)
        self.token = (self.files / "admin.token").read_text().strip()
        self.credentials = {"Authorization": f"Bearer {self.token}"}
        self.pebble = self.replace_authority(folder)
        self.webhook = Webhook(folder / "srv/alertmanager.yml")

    def replace_authority(self, folder: Path) -> Pebble:
        """Pebble stands for Let's Encrypt, and finds the sites at the first web host."""
        resolve([SITE, *OTHER_SITES], self.webs[0].address, folder)
        pebble = Pebble(folder)
        shutil.copy(pebble.authorities, folder / "srv")
        (self.files / "trusted.pem").write_text(pebble.root)
        with open(self.files / "web.yaml", "a") as settings:
            settings.write(f"public-acme-directory: {pebble.directory}\n"
                           f"public-acme-ca: /srv/{pebble.authorities.name}\n")
        return pebble

    def follow(self, *headings: str) -> None:
        for heading in headings:
            for names, script in blocks(heading):
                for name in names:
                    self.hosts[name].run(script)

    def boot(self) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(Host.boot, self.hosts.values()))

    def add_fifth_host(self) -> None:
        self.follow("Add a fifth host")
        self.hosts["back3"].run(commands("Start the cluster") + commands("Add the workers"))
        self.hosts["back2"].run("pingctl wait --members 5 --timeout 60s")

    def get(self, host: Host, path: str, port: int = 8946) -> Any:
        return self.ask(urllib.request.Request(f"http://{host.address}:{port}{path}",
                                               headers=self.credentials))

    def post(self, host: Host, path: str, body: object = None) -> Any:
        return self.ask(urllib.request.Request(
            f"http://{host.address}:8946{path}", json.dumps(body).encode() if body else b"",
            self.credentials | {"Content-Type": "application/json"}))

    def add_jobs(self, queue: str, orders: list[dict[str, str]], options: str) -> None:
        request = urllib.request.Request(
            f"http://{self.hosts[DATABASE].address}:8946/queues/{queue}/jobs?{options}",
            "".join(json.dumps({"json": order}) + "\n" for order in orders).encode(),
            self.credentials | {"Content-Type": "application/x-ndjson", "Idempotency-Key": queue})
        expect(f"the jobs of {queue} to be confirmed", lambda: self.ask(request))

    def ask(self, request: urllib.request.Request) -> Any:
        """The JSON of a response, or an empty object if there is no good one."""
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(request, timeout=30) as response:
                return json.load(response)
        except (OSError, ValueError, http.client.HTTPException):
            return {}

    def queue(self, host: Host) -> Any:
        """The guide's queue, or an empty object unless that node knows all of it."""
        queue = self.get(host, "/queues/orders")
        return {} if queue.get("notKnown") else queue

    def inbox(self, host: Host, topic: str) -> list[str]:
        return read_inbox((host.address, 8946), topic, self.credentials)

    def sql(self, statement: str) -> list[str]:
        return self.hosts[DATABASE].run(
            f"runuser -u postgres -- psql -At shop -c \"{statement}\"").splitlines()

    def prometheus(self, path: str) -> Any:
        return self.get(self.hosts[MONITOR], f"/api/v1/{path}", 9090).get("data", {})

    def expect_monitoring(self, names: list[str] = NAMES) -> None:
        query = self.prometheus
        expect("Prometheus to load the rules", lambda: query("rules").get("groups"))
        expect("Prometheus to scrape every member", lambda: set(names) == {
            series["metric"]["instance"]
            for series in query("query?query=max_over_time(up[1h])==1").get("result", [])})
        expect("Alertmanager", lambda: self.get(self.hosts[MONITOR], "/api/v2/status", 9093))

    def close(self) -> None:
        for host in self.hosts.values():
            host.power_off()
            host.save_log()
            host.remove_disk()
        self.pebble.close()
