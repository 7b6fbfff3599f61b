# SPDX-License-Identifier: Apache-2.0
"""A second application, which announces its hostname: online, restarted, deployed and retired."""

import contextlib
import http.client
import socket
import ssl
import time
from collections.abc import Iterator
from functools import partial

from lab.waiting import check
from one_host.cluster import BLOG, PAGE, Cluster
from one_host.trial import say
from stack.guide import blocks
from stack.hosts import Host, expect
from stack.steady import FAILURES, RESPONSE_SECONDS, Attempt, Clients, WrongResponse, exchange

# From the certificate until each gateway serves the site with it.
ONLINE_SECONDS = 10
PAUSE_SECONDS = 0.05
SERVER = """#!/bin/sh
exec python3 -IS -m http.server --bind 127.0.0.1 --directory "/srv/blog/$VERSION" "$PORT"
"""
VERSIONS = ["v1", "v2"]


def is_outage(attempt: Attempt) -> bool:
    """Whether the site was there, but its instance or its gateway was not."""
    if isinstance(attempt.error, WrongResponse):
        return str(attempt.error).startswith(("502", "503"))
    return isinstance(attempt.error, ConnectionError | ssl.SSLEOFError)


class Blog:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.host, self.visitors = cluster, cluster.second, Clients()
        self.trust = ssl.create_default_context(cafile=cluster.files / "trusted.pem")
        (_, self.allow), (_, self.command) = blocks("Put another application online", PAGE)
        folder = cluster.shared / "blog"
        for version in VERSIONS:
            (folder / version).mkdir(parents=True)
            (folder / version / "index.html").write_text(version)
        (folder / "server").write_text(SERVER)
        (folder / "server").chmod(0o755)

    def visit(self, gateway: Host, _: str = "") -> str:
        with contextlib.closing(http.client.HTTPConnection(BLOG)) as connection:
            plain = socket.create_connection((gateway.address, 443), RESPONSE_SECONDS)
            connection.sock = self.trust.wrap_socket(plain, server_hostname=BLOG)
            return exchange(connection, "/", None, {}).decode()

    def shown(self) -> set[str]:
        """What the gateways respond, or how they fail."""
        found = set()
        for gateway in self.cluster.hosts:
            try:
                found.add(self.visit(gateway))
            except FAILURES as error:
                found.add("no site" if isinstance(error, ssl.SSLError) else str(error))
        return found

    def start(self, version: str, *options: str) -> None:
        command = self.command.replace(" -- ", " ".join(["", *options, "-- "]))
        self.host.run(f"systemd-run --unit blog-{version} --property KillMode=mixed "
                      f"--setenv VERSION={version} {command}")

    @contextlib.contextmanager
    def step(self, name: str, version: str, may_pause: bool) -> Iterator[None]:
        """Visitors may meet an outage if `may_pause`, but never a gateway without the site."""
        say(f"the blog: {name}")
        begin = time.monotonic()
        yield
        expect(f"the blog after {name}", lambda: self.shown() == {version})
        end = time.monotonic()
        expect("the visitors", lambda: self.visitors.have_all_succeeded(end))
        failed = [one for one in self.visitors.attempts if one.begin > begin and one.error]
        wrong = [str(one) for one in failed if not (may_pause and is_outage(one))]
        check(not wrong, f"{len(wrong)} requests have failed in {name}: {wrong[:3]}")
        say(f"    {len(failed)} requests have met the outage")

    def put_online(self) -> None:
        def issued() -> int:
            return self.cluster.pebble.log.read_text().count("Issued certificate ")

        for host in self.cluster.hosts:
            host.run(self.allow)
        before = issued()
        self.start("v1")
        expect("the blog's certificate", lambda: issued() > before)
        begin = time.monotonic()
        expect("the blog at both gateways", lambda: self.shown() == {"v1"}, ONLINE_SECONDS)
        say(f"the blog: online {time.monotonic() - begin:.1f} s after its certificate")

    def run(self) -> None:
        orders = self.cluster.pebble.orders
        self.put_online()
        for gateway in self.cluster.hosts:
            self.visitors.add("visit", gateway.name, "", partial(self.visit, gateway),
                              PAUSE_SECONDS)
        # With a ready path, a gateway that stops refuses visitors, who have no balancer here.
        for host in self.cluster.hosts:
            with self.step(f"a restart of {host.name}'s pingd", "v1", may_pause=True):
                host.run("systemctl restart pingd")
        with self.step("its own restart", "v1", may_pause=True):
            self.host.run("systemctl restart blog-v1")
        with self.step("a deploy", "v2", may_pause=False):
            self.start("v2", "--replace")
            expect("the end of the old version", lambda: not self.host.runs("blog-v1.service"))
        self.host.run("systemctl stop blog-v2")
        self.host.run("pingctl services retire blog")
        expect("the end of the blog", lambda: self.shown() == {"no site"})
        self.visitors.stop()
        self.cluster.first.run("pingctl wait --well --timeout 60s")
        check(self.cluster.pebble.orders == orders + 1,
              f"the blog has caused {self.cluster.pebble.orders - orders} orders")
