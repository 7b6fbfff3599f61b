# SPDX-License-Identifier: Apache-2.0
"""Follows the page, and visits the site after each of its sections."""

import argparse
import contextlib
import os
import shutil
from pathlib import Path

from certificates.authority import Pebble, resolve
from lab import REPOSITORY
from lab.network import Network
from lab.waiting import Broken
from lab.workspace import workspace
from stack.guide import blocks
from stack.hosts import SITE, Host, expect
from stack.packages import Packages

PAGE = (REPOSITORY / "docs/one-host.md").read_text()


def prepare(host: Host, pebble: Pebble) -> None:
    """Boots a host whose application answers with the host's name, and whose CA is Pebble."""
    settings = host.root / "etc/systemd/system/pingd.service.d/authority.conf"
    settings.parent.mkdir()
    settings.write_text(f"[Service]\nEnvironment=PINGD_PUBLIC_ACME_DIRECTORY={pebble.directory}\n"
                        f"Environment=PINGD_PUBLIC_ACME_CA=/srv/{pebble.authorities.name}\n")
    (host.root / "opt/index.html").write_text(host.name)
    host.boot()
    host.run("systemd-run --unit shop python3 -m http.server 3000 -b 127.0.0.1 -d /opt")
    expect("the application", lambda: host.attempt("curl -fs 127.0.0.1:3000").stdout)


def visit(gateway: Host) -> str:
    """Begins with HTTP, and returns the body and the last URL."""
    places = " ".join(f"--resolve {SITE}:{port}:{gateway.address}" for port in (80, 443))
    return gateway.attempt(f"curl -fsL {places} -w ' %{{url_effective}}' http://{SITE}/").stdout


def expect_visit(gateway: Host, instance: Host) -> None:
    expect(f"{gateway.name} to serve the application of {instance.name}",
           lambda: visit(gateway) == f"{instance.name} https://{SITE}/")


def follow(first: Host, second: Host, files: Path) -> None:
    [(_, serve)], [(_, open_up), (_, join)] = (
        blocks(heading, PAGE) for heading in ("Serve the site", "Add a second host"))
    first.run(serve)
    expect_visit(first, first)
    first.run("pingctl status")
    first.run(open_up)
    for name in "pingd.yaml", "pingd.env":
        shutil.copy(first.root / "etc/pingd" / name, files)
    second.run(join)
    for gateway in first, second:
        for instance in first, second:
            expect_visit(gateway, instance)
    first.run("systemctl stop shop")
    if (answer := visit(first)) != f"{second.name} https://{SITE}/":
        raise Broken(f"without its own application, {first.name} answers {answer!r}")


def run(options: argparse.Namespace) -> None:
    os.umask(0o022)
    with workspace("one-host") as space, contextlib.ExitStack() as ending:
        files = space.folder / "srv/guide"
        files.mkdir(parents=True)
        libraries, network = Packages(space.folder, options.programs, None).libraries, Network(2)
        hosts = [Host(name, network, space.folder, libraries, False) for name in ("web1", "web2")]
        resolve([SITE], hosts[0].address, space.folder)
        pebble = ending.enter_context(contextlib.closing(Pebble(space.folder)))
        shutil.copy(pebble.authorities, space.folder / "srv")
        (files / "trusted.pem").write_text(pebble.root)
        for host in hosts:
            ending.callback(host.save_log)
            ending.callback(host.power_off)
            prepare(host, pebble)
        follow(*hosts, files)
        if pebble.orders != 1:
            raise Broken(f"the hosts have ordered {pebble.orders} certificates")
        print("nothing is wrong: both hosts serve the site, with one certificate")
