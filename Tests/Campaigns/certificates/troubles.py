# SPDX-License-Identifier: Apache-2.0
"""What gateways do about a second CA, lost accounts, sick disks and an earlier release."""

import contextlib
import http.client
import json
import os
import signal
import ssl
import statistics
import threading
import time
from pathlib import Path
from typing import Any

from certificates.authority import Exchange, StepCA
from certificates.gateways import HOSTS, SITE, Gateway, Site, expect
from certificates.scenarios import QUIET_SECONDS, Scenario, openssl
from lab.network import ROUTER
from lab.waiting import check


def public_key(certificate: bytes) -> bytes:
    return openssl("x509", "-inform", "der", "-pubkey", "-noout", text=certificate)


def renew(site: Site, gateway: Gateway) -> str:
    """Runs the operator's command, and returns what it says."""
    former = site.agree()
    result = gateway.tell("certificates", "renew", SITE)
    check(result.returncode == 0, f"renew has failed: {result.stdout}{result.stderr}")
    check(public_key(site.agree()) != public_key(former), "the key is the same")
    return result.stdout


def step_ca(site: Site) -> str:
    """step-ca leaves a failed validation pending, and knows no renewal windows."""
    dead = [f"dead{number}.example.com" for number in range(10)]
    with contextlib.closing(StepCA(site.folder, site.pebble)) as authority:
        site.trust.load_verify_locations(cadata=authority.root)
        with open(site.pebble.authorities, "a") as roots:
            roots.write(authority.root)
        site.settings["public-acme-directory"] = authority.directory
        site.hosts = [*dead, SITE]
        site.start()
        site.agree()
        first = site.gateways[0]
        expect("step-ca's words", lambda: all(
            first.row(host)["error"].startswith("connection: ") for host in dead))
        for gateway in site.gateways:
            renew(site, gateway)
        authority.forget_accounts()
        said = renew(site, first)
        check("certificate 5 for the host within a week" in said, said)
        check("a new one was made" in "".join(one.log.read_text() for one in site.gateways),
              "no account was replaced")
    return "one host beside ten dead ones; four renewals on request, one with a new account"


def trial(site: Site) -> str:
    """step-ca stands for staging: the gateways do not know its root."""
    site.start()
    certificate = site.agree()
    first = site.gateways[0]
    with contextlib.closing(StepCA(site.folder, site.pebble)) as staging:
        site.settings["public-acme-directory"] = staging.directory
        site.publish(HOSTS[1])
        expect("the trial's result", lambda: all(
            "Caddy" in one.row()["trialIssuer"] and one.row(HOSTS[1])["untrusted"]
            for one in site.gateways))
    check("Clients still get the one above" in first.tell("certificates").stdout, "no result")
    expect("the finding", lambda: first.findings()["certificate-untrusted"]["subject"] == HOSTS[1])
    first.end(signal.SIGTERM)
    first.start()
    check(site.agree() == certificate, "the trial has replaced the trusted certificate")
    site.settings["public-acme-directory"] = site.authority.directory
    site.publish()
    site.agree(HOSTS[1])
    check(site.agree() == certificate and site.pebble.orders == 2, "the return has cost an order")
    return "the trusted certificate has served through the trial"


def refuse(exchange: Exchange, status: int, kind: str, detail: str) -> None:
    exchange.status = status
    exchange.body = json.dumps(
        {"type": f"urn:ietf:params:acme:error:{kind}", "detail": detail}).encode()


def mistakes(site: Site) -> str:
    """One gateway meets a wrong directory, a refused address, a crash, and a lagging replica."""
    gateway = site.gateways[0]
    downloads: list[Exchange] = []

    def edit(exchange: Exchange) -> None:
        if exchange.path == "/sign-me-up" and gateway.settings["public-acme"] == "ops@refused.test":
            refuse(exchange, 400, "invalidContact", "the domain is forbidden")
        elif exchange.path.startswith("/finalize-order/") and exchange.status < 300:
            gateway.end()
        elif exchange.path.startswith("/certZ/") and exchange.status < 300:
            downloads.append(exchange)
            if len(downloads) <= 2:
                refuse(exchange, 404, "malformed", "Certificate not found")

    def expect_error(words: str, advice: str) -> None:
        expect(words, lambda: words in gateway.row()["error"] and advice in gateway.row()["advice"])

    site.authority.edit = edit
    site.settings["join"] = None
    site.balance(among=[gateway])
    gateway.settings = {"public-acme-directory": site.authority.origin + "/wrong",
                        "public-acme": "ops@refused.test"}
    gateway.start()
    expect_error("404, and no directory", "Correct public-acme-directory")
    del gateway.settings["public-acme-directory"]
    gateway.reload()
    expect_error("the domain is forbidden", "address in public-acme")
    result = gateway.tell("certificates", "renew", SITE)
    check(result.returncode == 1 and "the domain is forbidden" in result.stdout, result.stdout)
    gateway.settings["public-acme"] = "ops@shop.test"
    gateway.reload()
    expect("the crash", lambda: not gateway.is_running)
    gateway.start()
    expect("the pause after the crash", lambda: gateway.row()["nextOrderAt"])
    gateway.reload()
    site.agree()
    check(site.pebble.orders == 1, f"there were {site.pebble.orders} orders")
    return "each correction has worked at the reload; one order through a crash and two 404s"


def damage_signature(file: Path) -> None:
    """Flips a bit in the signature of the site's certificate, which leaves that readable."""
    stored = json.loads(file.read_text())
    first, end, rest = stored["certificate"]["pem"].partition(ssl.PEM_FOOTER)
    encoded = ssl.PEM_cert_to_DER_cert(first + end)
    changed = ssl.DER_cert_to_PEM_cert(encoded[:-1] + bytes([encoded[-1] ^ 1]))
    stored["certificate"]["pem"] = changed.rstrip() + rest
    file.write_text(json.dumps(stored))


def sick_stores(site: Site) -> str:
    """A pipe in the place of a file hangs like a disk."""
    site.start()
    certificate = site.agree()
    hanging, damaged, frozen = site.gateways
    files = [one.data / "certificates" / f"{SITE}.json" for one in site.gateways]
    expect("the files", lambda: all("CERTIFICATE" in file.read_text() for file in files))
    hanging.end()
    files[0].unlink()
    os.mkfifo(files[0])
    damaged.end()
    damage_signature(files[1])
    hanging.start()
    damaged.start()
    check(site.agree() == certificate, "a sick disk has cost the certificate")
    check("is unusable" in damaged.log.read_text(), "the damage is not reported")
    expect("the finding", lambda: "does not respond"
           in hanging.findings()["certificate-failing"]["summary"])
    site.expect_members(site.gateways)

    def freeze(exchange: Exchange) -> None:
        if exchange.path.startswith("/chalZ/") and exchange.client == frozen.address:
            assert frozen.process
            site.authority.edit = lambda exchange: None
            frozen.process.send_signal(signal.SIGSTOP)

    site.authority.edit = freeze
    frozen.tell("certificates", "renew", SITE, "--no-wait")
    site.expect_members([hanging, damaged])
    site.balance(among=[hanging, damaged])
    expect("the renewal", lambda: hanging.shown() == damaged.shown() != certificate)
    assert frozen.process
    frozen.process.send_signal(signal.SIGCONT)
    site.agree()
    return "served and renewed beside a hanging disk, a damaged file and a frozen gateway"


def upgrade(site: Site) -> str:
    check(site.earlier, "this needs --upgrade-from")
    site.hosts = HOSTS[:4]
    for gateway in site.gateways:
        gateway.program = site.earlier or gateway.program
    site.start()
    for host in site.hosts:
        site.agree(host)
    for gateway in site.gateways:
        shown, orders = [site.agree(host) for host in site.hosts], site.pebble.orders
        account = gateway.data / "acme-account.json"
        key = account.exists() and json.loads(account.read_text())["key"]
        gateway.end(signal.SIGTERM)
        gateway.program = site.programs / "pingd"
        gateway.start()
        time.sleep(QUIET_SECONDS)
        check([site.agree(host) for host in site.hosts] == shown and site.pebble.orders == orders,
              "an upgrade has ordered")
        renew(site, gateway)
        check(not key or json.loads(account.read_text())["key"] == key, "the account is another")
        site.publish(HOSTS[len(site.hosts)], HOSTS[len(site.hosts) + 1])
        for host in site.hosts:
            site.agree(host)
        check(site.pebble.orders == orders + 3, f"{site.pebble.orders - orders} orders, not 3")
    return "no upgrade has ordered; after each, a renewal and two new hosts have reached all"


def crowded(site: Site) -> str:
    """Measures a visitor beside a client that asks for challenges, while 5,000 orders fail."""
    gateway = site.gateways[0]
    site.hosts = [f"crowd{number}.example.com" for number in range(5000)]
    site.settings |= {"join": None, "public-acme-directory": f"https://{ROUTER}:1/dir"}
    gateway.program = site.earlier or gateway.program
    gateway.start()
    expect("a failure", lambda: "has failed" in gateway.log.read_text())

    def ask(path: str, seconds: float, times: list[float]) -> None:
        connection = http.client.HTTPConnection(gateway.address)
        end = time.monotonic() + seconds
        while (begin := time.monotonic()) < end:
            connection.request("GET", path, headers={"Host": site.hosts[0]})
            connection.getresponse().read()
            times.append(time.monotonic() - begin)
            time.sleep(0.01)

    figures = []
    for others in 0, 4:
        times: list[float] = []
        for _ in range(others):
            threading.Thread(target=ask, args=("/.well-known/acme-challenge/x", 10, [])).start()
        ask("/", 10, times)
        figures.append(f"{statistics.quantiles(times, n=10)[-1] * 1000:.1f} ms")
    return "a visitor's p90: {} alone, {} beside requests for challenges".format(*figures)


USUAL: dict[Scenario, dict[str, Any]] = {step_ca: {}, trial: {}, mistakes: {}, sick_stores: {}}
ALL = USUAL | {upgrade: {}, crowded: {}}
