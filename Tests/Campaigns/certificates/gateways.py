# SPDX-License-Identifier: Apache-2.0
"""Three gateways with a host each, behind a balancer that takes them in turns."""

import contextlib
import http.client
import json
import signal
import socket
import ssl
import subprocess
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import Any

from certificates.authority import Pebble, StandIn, resolve
from lab import waiting
from lab.network import ROUTER, Network, address
from lab.node import Node, new_key
from lab.workspace import Process, Workspace

SITE = "shop.example.com"
HOSTS = [SITE, *(f"site{number}.example.com" for number in range(200))]
# Five scenarios share the machine, and some wait for the pauses between failed orders.
expect = partial(waiting.expect, seconds=240)


class Gateway(Node):
    def __init__(self, number: int, site: "Site") -> None:
        name = f"gw{number + 1}"
        self.number, self.site, self.address = number, site, address(number)
        self.data, self.file = site.folder / name, site.folder / f"{name}.yaml"
        self.settings: dict[str, Any] = {}
        super().__init__(site.space, site.programs / "pingd", name, self.address,
                         "--config", self.file, before=site.network.on(number))

    def write_settings(self) -> None:
        settings = self.site.settings | self.settings | {
            "data-dir": str(self.data), "publish": dict.fromkeys(self.site.hosts, "shop")}
        self.file.write_text(json.dumps({k: v for k, v in settings.items() if v is not None}))

    def start(self) -> None:
        self.write_settings()
        super().start()

    def reload(self) -> None:
        self.write_settings()
        self.send(signal.SIGHUP)

    def row(self, host: str = SITE) -> dict[str, Any]:
        return {row["host"]: row for row in self.get("/certificates")["certificates"]}[host]

    def findings(self) -> dict[str, dict[str, Any]]:
        return {finding["code"]: finding for finding in self.get("/status")["findings"]}

    def tell(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Runs today's pingctl, also beside a node of a release."""
        command = [self.site.programs / "pingctl", *self.pingctl(*words)[1:]]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    def shown(self, host: str = SITE) -> bytes:
        """The certificate that a visitor gets, and trusts."""
        with self.site.connect(self.address, host) as connection:
            return connection.getpeercert(binary_form=True) or b""


class Site:
    def __init__(self, space: Workspace, programs: Path, **of_pebble: Any) -> None:
        self.space, self.folder, self.programs = space, space.folder, programs
        self.network = Network(3)
        resolve(HOSTS, ROUTER, self.folder)
        self.pebble = Pebble(self.folder, **of_pebble)
        self.authority = StandIn(self.pebble)
        self.trust = ssl.create_default_context(cadata=self.pebble.root)
        self.hosts = [SITE]
        self.earlier: Path | None = None
        self.gateways = [Gateway(number, self) for number in range(3)]
        self.settings: dict[str, Any] = {
            "join": [gateway.address for gateway in self.gateways],
            "key": new_key(),
            "service": {"shop": f"http://{ROUTER}:3000"},
            "public-listen": [":80", "https://:443"], "public-ready-path": "/ready",
            "public-shutdown-delay": "0s", "public-acme": "ops@example.com",
            "public-acme-directory": self.authority.directory,
            "public-acme-ca": str(self.pebble.authorities)}
        self.balancer: Process | None = None
        self.balance()

    def balance(self, ports: tuple[int, ...] = (80, 443), among: Iterable[Gateway] = ()) -> None:
        """Starts the balancer for these ports; it is the application too."""
        self.end_balancer()
        (self.folder / "haproxy.cfg").write_text(
            "global\n maxconn 500\ndefaults\n timeout connect 1s\n timeout client 1m\n"
            # Connections that come together can take turns at the gateways that do not run.
            " timeout server 1m\n retries 15\n option redispatch 1\n"
            f"listen shop\n mode http\n bind {ROUTER}:3000\n"
            " http-request return content-type text/html string <h1>teapots</h1>\n"
            + "".join(f"listen port{port}\n bind {ROUTER}:{port}\n balance roundrobin\n" + "".join(
                f" server {one.name} {one.address}:{port}\n" for one in among or self.gateways)
                for port in ports))
        self.balancer = self.space.start(
            "haproxy", ["haproxy", "-q", "-f", self.folder / "haproxy.cfg"])

    def end_balancer(self) -> None:
        if self.balancer:
            self.balancer.end()

    def connect(self, to: str, host: str = SITE) -> ssl.SSLSocket:
        return self.trust.wrap_socket(socket.create_connection((to, 443), 30), server_hostname=host)

    def visit(self) -> int:
        connection = http.client.HTTPSConnection(SITE, context=self.trust)
        with contextlib.closing(connection):
            connection.request("GET", "/")
            return connection.getresponse().status

    @property
    def running(self) -> list[Gateway]:
        return [gateway for gateway in self.gateways if gateway.is_running]

    def start(self) -> None:
        for gateway in self.gateways:
            gateway.start()

    def publish(self, *hosts: str) -> None:
        self.hosts += hosts
        for gateway in self.gateways:
            gateway.reload()

    def agree(self, host: str = SITE) -> bytes:
        """Waits until all running gateways show one certificate, and returns it."""
        shown: set[bytes] = set()

        def is_one() -> bool:
            shown.clear()
            shown.update(gateway.shown(host) for gateway in self.running)
            return len(shown) == 1

        expect(f"one certificate for {host}", is_one)
        return shown.pop()

    def expect_members(self, gateways: list[Gateway]) -> None:
        names = [gateway.name for gateway in gateways]
        expect(f"{names} to be the gateways", lambda: all(
            gateway.get("/certificates")["gateways"] == names for gateway in gateways))

    def close(self) -> None:
        self.pebble.close()
