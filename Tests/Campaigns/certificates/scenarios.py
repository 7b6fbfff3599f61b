# SPDX-License-Identifier: Apache-2.0
"""What gateways with --public-acme must do. Each scenario returns what it has seen."""

import base64
import hashlib
import json
import re
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from certificates.authority import Exchange
from certificates.gateways import HOSTS, SITE, Gateway, Site, expect
from lab.waiting import NO_ANSWER, check

# Longer than a gateway waits before its first order.
QUIET_SECONDS = 14
BINDING = ("customer-1", base64.urlsafe_b64encode(bytes(range(200, 248))).decode())


def openssl(*words: str | Path, text: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words], input=text, capture_output=True, check=True).stdout


def open_in_chromium(site: Site) -> str:
    """Chromium accepts the chain because it has the key of Pebble's intermediate authority."""
    key = openssl("x509", "-pubkey", "-noout", text=site.pebble.read("/intermediates/0").encode())
    digest = hashlib.sha256(openssl("pkey", "-pubin", "-outform", "der", text=key)).digest()
    return subprocess.run(
        ["chromium", "--headless", "--no-sandbox", "--no-proxy-server", "--dump-dom",
         f"--user-data-dir={site.folder / 'chromium'}", "--disable-background-networking",
         f"--ignore-certificate-errors-spki-list={base64.b64encode(digest).decode()}",
         f"http://{SITE}/"], capture_output=True, text=True, timeout=240, check=False).stdout


def first_start(site: Site) -> str:
    """With Pebble at its defaults, and nothing between."""
    site.settings["public-acme-directory"] = site.pebble.directory
    begin = time.monotonic()
    site.start()
    certificate = site.agree()
    seconds = time.monotonic() - begin
    check("<h1>teapots</h1>" in open_in_chromium(site), "Chromium does not open the site")
    first = site.gateways[0]
    expect("all to be well", lambda: first.tell("status").returncode == 0)
    expect("the list", lambda: re.search(
        rf"{SITE} +acme +valid +Pebble .* gw1,gw2,gw3", first.tell("certificates").stdout))
    for path in first.data / "acme-account.json", *(first.data / "certificates").iterdir():
        check(not path.exists() or path.stat().st_mode & 0o77 == 0, f"others can read {path}")
    for round_number in range(20):
        for gateway in site.gateways:
            gateway.end(signal.SIGKILL if round_number % 5 else signal.SIGTERM)
        site.start()
        check(site.agree() == certificate, "a restart has changed the certificate")
    first.end()
    shutil.rmtree(first.data)
    first.start()
    check(site.agree() == certificate, "a wiped gateway has another certificate")
    time.sleep(QUIET_SECONDS)
    check(site.pebble.orders == 1, f"there were {site.pebble.orders} orders")
    return f"one certificate after {seconds:.0f} s; one order in 20 restarts and a wipe"


def killed_owner(site: Site) -> str:
    site.start()
    site.agree()
    counts = []
    for host, step in zip(HOSTS[1:], ["/order-plz", "/authZ/", "/chalZ/", "/my-order/",
                                      "/finalize-order/", "/certZ/"], strict=False):
        killed: list[Gateway] = []

        def kill(exchange: Exchange, step: str = step, killed: list[Gateway] = killed) -> None:
            if exchange.path.startswith(step) and exchange.status < 300 and not killed:
                killed += [one for one in site.gateways if one.address == exchange.client]
                killed[0].end()

        site.expect_members(site.gateways)
        site.authority.edit = kill
        site.publish(host)
        expect(f"the request {step}", lambda killed=killed: killed and not killed[0].is_running)
        certificate = site.agree(host)
        killed[0].start()
        check(site.agree(host) == certificate, "the returned owner has replaced the certificate")
        counts.append(len(site.authority.orders(host)))
    check(max(counts) <= 2, f"the hosts had {counts} orders")
    return f"orders for each of six states: {counts}"


def partition(site: Site) -> str:
    """The authority reaches both sides through the balancer."""
    site.start()
    site.agree()
    site.expect_members(site.gateways)
    site.network.impair("cut", ["0", "1,2"], "both", "drop", 0)
    site.network.impair("cut", ["1,2", "0"], "both", "drop", 0)
    for side in site.gateways[:1], site.gateways[1:]:
        site.expect_members(side)
    site.publish(HOSTS[1])
    expect("a certificate on both sides",
           lambda: len({gateway.shown(HOSTS[1]) for gateway in site.gateways}) == 2)
    site.network.mend("cut")
    site.agree(HOSTS[1])
    orders = len(site.authority.orders(HOSTS[1]))
    check(orders == 2, f"there were {orders} orders")
    return "one order on each side, and one certificate afterwards"


def renewals(site: Site) -> str:
    site.start()
    seen = {site.agree()}
    expect("the shop", lambda: all(site.visit() == 200 for _ in range(6)))
    results: list[object] = []
    is_over = threading.Event()

    def visit() -> None:
        while not is_over.wait(0.02):
            try:
                results.append(site.visit())
            except NO_ANSWER as error:
                results.append(error)

    def visit_with_http2() -> None:
        while not is_over.is_set():
            lines = subprocess.run(
                ["curl", "--silent", "--http2", "--insecure", "--noproxy", "*", "--rate", "50/s",
                 "--output", "/dev/null", "--write-out", "%{http_version} %{http_code}\\n",
                 f"https://{SITE}/?[1-100]"], capture_output=True, text=True).stdout.splitlines()
            results.extend(200 if line == "2 200" else line for line in lines)

    for visitor in visit, visit_with_http2:
        threading.Thread(target=visitor, daemon=True).start()
    expect("three renewals", lambda: seen.add(site.agree()) or len(seen) == 4)
    is_over.set()
    failed = [result for result in results if result != 200]
    check(results and not failed, f"{len(failed)} requests failed: {failed[:3]}")
    check(site.pebble.orders == 4, f"there were {site.pebble.orders} orders")
    return f"three renewals under {len(results)} requests, of which none failed"


def identifier_of(certificate: bytes) -> str:
    """As RFC 9773 §4.1 says."""
    text = openssl("x509", "-inform", "der", "-noout", "-serial", "-ext", "authorityKeyIdentifier",
                   text=certificate).decode()
    serial = int(re.findall(r"serial=(\w+)", text)[0], 16)
    key = bytes.fromhex(re.findall(r"(?:\w\w:){19}\w\w", text)[0].replace(":", ""))
    parts = [key, serial.to_bytes(serial.bit_length() // 8 + 1, "big")]
    return ".".join(base64.urlsafe_b64encode(part).decode().rstrip("=") for part in parts)


def advice(site: Site) -> str:
    """The stand-in wants the first certificate replaced, and the next one in 2099."""
    asked: list[str] = []

    def advise(exchange: Exchange) -> None:
        if exchange.path == "/dir":
            exchange.body = json.dumps(json.loads(exchange.body) | {
                "renewalInfo": site.authority.origin + "/renewal-info"}).encode()
        elif exchange.path.startswith("/renewal-info/"):
            asked.append(exchange.path.split("/")[2])
            year = 2021 if asked[-1] == asked[0] else 2099
            exchange.status, exchange.fields = 200, {"Retry-After": "21600"}
            exchange.body = json.dumps({"suggestedWindow": {
                "start": f"{year}-01-03T00:00:00Z", "end": f"{year}-01-07T00:00:00Z"}}).encode()

    site.authority.edit = advise
    site.start()
    expect("the renewal", lambda: len(set(asked)) == 2 and identifier_of(site.agree()) == asked[-1])
    time.sleep(QUIET_SECONDS)
    replaced = [order.payload.get("replaces") for order in site.authority.orders(SITE)]
    check(replaced == [None, asked[0]] and len(asked) <= 6, f"{replaced} after {asked}")
    row = site.gateways[0].row()
    check(row["nextOrderAt"] < row["expiresAt"], f"the renewal would come too late: {row}")
    return "one early renewal, which names the certificate that it replaces"


def broken_challenge(site: Site) -> str:
    site.balance(ports=(443,))
    site.start()
    expect("the error at every gateway", lambda: all(
        "connection refused" in one.findings()["certificate-failing"]["summary"]
        for one in site.gateways))
    listing = site.gateways[0].tell("certificates")
    check(listing.returncode == 1 and "  test  port 80" in listing.stdout
          and "  next  Check" in listing.stdout, listing.stdout)
    for _ in range(2):
        for gateway in site.gateways:
            gateway.end()
        site.start()
        time.sleep(QUIET_SECONDS / 2)
    # The pause after the first failure is a minute, and the next one five.
    orders = site.pebble.orders
    check(orders <= 2, f"there were {orders} orders")
    site.balance()
    begin = time.monotonic()
    site.agree()
    return f"{orders} order while it was broken; mended {time.monotonic() - begin:.0f} s later"


def wrong_authority(site: Site) -> str:
    """Each fault meets a new host, while the first one is served."""
    problem = {"type": "urn:ietf:params:acme:error:rateLimited", "detail": "\x1b[2J<b>" * 999}
    site.start()
    certificate = site.agree()
    faults: list[tuple[str, int, bytes, str]] = [
        ("/order-plz", 429, json.dumps(problem).encode(), "rateLimited"),
        ("/authZ/", 200, b"<html>", "cannot be read"),
        ("/order-plz", 201, b" " * (1 << 20), "too long"),
        ("/certZ/", 200, site.pebble.root.encode(), "not that of its key"),
    ]
    for host, (path, status, body, words) in zip(HOSTS[1:], faults, strict=False):
        def spoil(exchange: Exchange, fault: tuple[str, int, bytes] = (path, status, body)) -> None:
            if exchange.path.startswith(fault[0]) and exchange.status < 300:
                exchange.status, exchange.body = fault[1:]
                exchange.fields["Retry-After"] = "86400" if fault[1] == 429 else "0"

        site.authority.edit = spoil
        site.publish(host)
        expect(f"the error {words}", lambda host=host, words=words: all(
            words in one.row(host)["error"] for one in site.gateways))
    check(len(site.authority.orders(HOSTS[1])) == 1, "a reload has ended Retry-After")
    check(site.agree() == certificate and site.visit() == 200, "the first host has suffered")
    shown = site.gateways[0].tell("certificates").stdout + site.gateways[0].log.read_text()
    check("\x1b" not in shown and len(site.gateways[0].row(HOSTS[1])["error"]) <= 600, shown)
    return "four faults are reported, and the first host is served"


def secret(site: Site) -> str:
    """In a Serf cluster, with a binding. The third node has the gossip key, and another secret."""
    for name, text in ("binding", " ".join(BINDING)), ("secret", "s" * 32), ("other", "o" * 32):
        (site.folder / name).write_text(text)
    site.settings |= {"serf": True, "public-acme-eab-file": str(site.folder / "binding"),
                      "public-acme-secret-file": str(site.folder / "secret")}
    *gateways, stranger = site.gateways
    for gateway in gateways:
        gateway.start()
    certificate = site.agree()
    stranger.settings = {"public-acme-secret-file": str(site.folder / "other"),
                         "public-acme-eab-file": None}
    stranger.start()
    expect("the findings", lambda: "secret" in gateways[0].findings()["certificates-unshared"]
           ["summary"] and "externalAccountRequired" in stranger.row()["error"])
    check(stranger.row()["state"] == "missing", "the stranger has a certificate")
    stranger.settings = {}
    stranger.reload()
    check(site.agree() == certificate, "the right secret has brought another certificate")
    return "only gateways with the secret get the key"


def resident_mebibytes(gateway: Gateway) -> int:
    assert gateway.process
    status = Path(f"/proc/{gateway.process.pid}/status").read_text()
    return int(re.findall(r"RssAnon:\s*(\d+)", status)[0]) >> 10


def many_hosts(site: Site) -> str:
    site.settings["public-acme-directory"] = site.pebble.directory
    site.hosts = HOSTS[:200]
    begin = time.monotonic()
    site.start()
    expect("200 certificates", lambda: time.sleep(1) or all(
        len(row["gateways"]) == 3 for row in site.gateways[0].get("/certificates")["certificates"]),
        seconds=900)
    seconds = time.monotonic() - begin
    for host in site.hosts:
        site.agree(host)
    check(site.pebble.orders == 200, f"there were {site.pebble.orders} orders")
    return f"200 orders in {seconds:.0f} s; {resident_mebibytes(site.gateways[0])} MiB"


def many_files(site: Site) -> str:
    folder, gateway, figures = site.folder / "files", site.gateways[0], []
    folder.mkdir()
    site.settings |= {"public-cert": str(folder), "join": None}
    site.hosts = []
    for count in 200, 2000:
        for number in range(len(site.hosts), count):
            site.hosts.append(host := f"file{number}.example.com")
            openssl("req", "-x509", "-nodes", "-newkey", "ec", "-subj", "/CN=site",
                    "-pkeyopt", "ec_paramgen_curve:P-256", "-addext", f"subjectAltName=DNS:{host}",
                    "-keyout", folder / f"{host}.key", "-out", folder / f"{host}.crt")
        begin = time.monotonic()
        gateway.start()
        expect("the start", lambda: gateway.get("/healthz"))
        started, reloads = time.monotonic(), gateway.log.read_text().count("reloaded")
        memory = resident_mebibytes(gateway)
        gateway.reload()
        expect("the reload", lambda n=reloads: gateway.log.read_text().count("reloaded") > n)
        figures.append(f"{count} files: start {started - begin:.1f} s, {memory} MiB, "
                       f"reload {time.monotonic() - started:.1f} s")
        check(gateway.row(host)["source"] == "file", "the last file is not used")
        gateway.end()
    return "; ".join(figures)


Scenario = Callable[[Site], str]
# Each with its settings of Pebble.
USUAL: dict[Scenario, dict[str, Any]] = {
    first_start: {"is_slow": True}, killed_owner: {}, partition: {},
    renewals: {"certificateValidityPeriod": 45}, broken_challenge: {}, advice: {},
    wrong_authority: {},
    secret: {"externalAccountBindingRequired": True, "externalAccountMACKeys": dict([BINDING])},
}
ALL = USUAL | {many_hosts: {}, many_files: {}}
