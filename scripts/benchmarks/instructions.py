# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions of a request beside haproxy's, a job, a message and a changed member.

A request counts in the thread that serves, between two moments under load. The other threads work
by the clock, which valgrind does not slow down. With --check, pingd must keep the budgets of
budgets.json. That count has one client, since requests that arrive together share a turn of the
loop, and more do so on a slower machine. Called by: scripts/bench instructions, .ci/run
"""

import argparse
import json
import os
import sys
from dataclasses import dataclass
from pathlib import Path

import counted_bodies
import counted_inbox
import counted_jobs
import counted_members
import counted_messages
from counting import START_SECONDS, counted, quietly, stripped, total
from lab.node import Node, free_ports
from lab.waiting import expect
from lab.workspace import Process, Workspace, workspace

BUDGETS: Path = Path(__file__).with_name("budgets.json")
# A count far below its budget fails too, so that a gain is recorded, and then kept.
LOWEST_SHARE: float = 0.85
REQUESTS: int = 3200
HOST: str = "shop.example"
BROWSER: dict[str, str] = {
    "user-agent": "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) "
    "Chrome/130.0.0.0 Safari/537.36",
    "accept": "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,*/*;q=0.8",
    "accept-encoding": "gzip, deflate, br, zstd",
    "accept-language": "en-GB,en;q=0.9",
    "referer": f"https://{HOST}/offers/index.html",
    "sec-fetch-dest": "document",
    "sec-fetch-mode": "navigate",
    "sec-fetch-site": "same-origin",
    "sec-ch-ua-platform": '"Linux"',
    "cookie": "session=5f0c2d7be41a49d3a86b17c90e3f62aa; theme=dark",
}


@dataclass(frozen=True)
class Case:
    """One kind of request; without instances, it goes to the API."""

    title: str
    instances: int = 1
    is_http2: bool = False


CASES: dict[str, Case] = {
    "http1": Case("GET of 1 KiB with a browser's head"),
    "http2": Case("the same over HTTP/2 with TLS", is_http2=True),
    "instances": Case("with 500 instances", instances=500),
    "members": Case("GET /members", instances=0),
}


class Stage:
    """The files and ports of one case, and the commands of its programs."""

    def __init__(self, case: Case, space: Workspace, is_alone: bool) -> None:
        self.case, self.space, self.is_alone = case, space, is_alone
        self.folder = folder = space.folder
        self.gossip, self.api, self.public, self.upstream = free_ports(4)
        self.instances: list[str] = [
            f"127.0.{1 + number // 250}.{1 + number % 250}:{self.upstream}"
            for number in range(case.instances)
        ]
        folder.chmod(0o755)
        (folder / "page").write_text("x" * 1024)
        self.pem: Path = folder / "site.pem"
        quietly(
            *("openssl", "req", "-x509", "-nodes", "-newkey", "ec"),
            *("-pkeyopt", "ec_paramgen_curve:prime256v1", "-subj", f"/CN={HOST}"),
            *("-addext", f"subjectAltName=DNS:{HOST}", "-keyout", self.pem, "-out", self.pem),
        )
        scheme = "https" if case.is_http2 else "http"
        targets = [f"{scheme}://{HOST}/page?v={os.urandom(4).hex()}" for _ in range(REQUESTS)]
        if not case.instances:
            targets = [f"http://127.0.0.1:{self.api}/members"]
        (folder / "targets").write_text("\n".join(targets))

    def nginx(self) -> list[str]:
        addresses = self.instances or [f"127.0.0.1:{self.upstream}"]
        listeners = "".join(f"listen {address};" for address in addresses)
        file = self.folder / "nginx.conf"
        file.write_text(
            f"master_process off; daemon off; pid {self.folder}/pid; error_log stderr;"
            "events { worker_connections 4000; } http { access_log off;"
            f"keepalive_requests 1000000; server {{ {listeners} root {self.folder}; }} }}"
        )
        return ["nginx", "-e", "stderr", "-c", str(file)]

    def haproxy(self) -> list[str]:
        tls = f"ssl crt {self.pem} alpn h2" if self.case.is_http2 else ""
        lines = ["global", "nbthread 1", "maxconn 400", "listen site", "mode http"]
        lines += ["option forwardfor", "http-reuse always", f"bind 127.0.0.1:{self.public} {tls}"]
        lines += [f"timeout {side} 5m" for side in ("client", "server", "connect")]
        lines += [f"server s{number} {at}" for number, at in enumerate(self.instances)]
        file = self.folder / "haproxy.conf"
        file.write_text("\n".join([*lines, ""]))
        return ["haproxy", "-db", "-f", str(file)]

    def start_pingd(self, program: str, before: list[str]) -> Process:
        listener = [f"127.0.0.1:{self.public}"]
        if self.case.is_http2:
            listener = [f"https://127.0.0.1:{self.public}", "--public-cert", str(self.pem)]
        node = Node(
            self.space,
            stripped(program, self.folder),
            *("a", f"127.0.0.1:{self.gossip}", "--http-threads", "1"),
            *("--service-register", "127.0.0.0/8", "--service-check-interval", "10m"),
            *("--publish", f"{HOST}=shop", "--public-listen", *listener),
            before=before,
            port=self.api,
        )
        node.start()
        expect("the start of pingd", lambda: node.get("/readyz"), START_SECONDS)
        for number, address in enumerate(self.instances):
            path = f"/services/shop/instances/i{number}"
            node.call("PUT", path, {"address": f"http://{address}"})
        return node.process

    def load(self, requests: int) -> bool:
        """Returns whether all requests have succeeded."""
        clients, streams = (1, 1) if self.is_alone else (16, 4)
        command = ["h2load", f"--requests={requests}", f"--clients={clients}"]
        command += ["--input-file", str(self.folder / "targets")]
        command += [f"--max-concurrent-streams={streams}"] if self.case.is_http2 else ["--h1"]
        if self.instances:
            command += [f"--connect-to=127.0.0.1:{self.public}"]
            command += [f"--header={name}: {value}" for name, value in BROWSER.items()]
        return f"status codes: {requests} 2xx" in quietly(*command)


def count(case: Case, program: str | None, is_alone: bool = False) -> int:
    """Counts haproxy without a program. Two loads differ by their requests, not by handshakes."""
    with workspace("bench") as space:
        stage, before = Stage(case, space, is_alone), counted(space.folder / "count")
        space.start("nginx", stage.nginx())
        if program:
            pid = str(stage.start_pingd(program, before).pid)
        else:
            pid = str(space.start("haproxy", before + stage.haproxy()).pid)
        expect("a request to succeed", lambda: stage.load(16), START_SECONDS)
        quietly("callgrind_control", "--instr=on", pid)
        totals: list[dict[str, int]] = []
        # The first load opens the connections to the instances.
        for part, requests in enumerate([REQUESTS, 320, 320 + REQUESTS], start=1):
            if not stage.load(requests):
                raise RuntimeError("a request has failed")
            quietly("callgrind_control", "--dump", pid)
            files = f"count.{part}-*"
            totals.append({dump.name[-2:]: total(dump) for dump in stage.folder.glob(files)})
        threads = [last - totals[1].get(thread, 0) for thread, last in totals[2].items()]
        return max(threads) // REQUESTS


def check(program: str) -> bool:
    """The budgets hold for the instructions of one kind of processor."""
    budgets: dict[str, int] = json.loads(BUDGETS.read_text()).get(os.uname().machine, {})
    if not budgets:
        print(f"{BUDGETS.name} has no budgets for {os.uname().machine}; nothing is checked")
    holds = True
    for name, budget in budgets.items():
        if name in CASES:
            title, found = CASES[name].title, count(CASES[name], program, is_alone=True)
        elif sent := counted_messages.LOADS.get(name):
            title, found = sent.title, counted_messages.count(sent, program)
        elif name in counted_inbox.TITLES:
            title, found = counted_inbox.TITLES[name], counted_inbox.count(program)[name]
        else:
            load = counted_jobs.LOADS[name]
            title, found = load.title, counted_jobs.count(load, program)[0]
        print(f"{title}: {found:,} instructions; the budget is {budget:,}")
        if not LOWEST_SHARE * budget <= found <= budget:
            print("  too many" if found > budget else f"  lower the budget in {BUDGETS.name}")
            holds = False
    return holds


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="compare with the budgets")
    parser.add_argument("program", help="an optimised pingd")
    arguments = parser.parse_args()
    if arguments.check:
        return 0 if check(arguments.program) else 1
    print(f"{'instructions of one request':40}{'pingd':>10}{'haproxy':>10}{'ratio':>8}")
    for case in CASES.values():
        own = count(case, arguments.program)
        peer = count(case, None) if case.instances else None
        print(f"{case.title:40}{own:10,}" + (f"{peer:10,}{own / peer:8.2f}" if peer else ""))
    print(f"\n{'instructions of three nodes':40}{'':10}{'hand-overs':>12}")
    for load in counted_jobs.LOADS.values():
        instructions, handovers = counted_jobs.count(load, arguments.program)
        print(f"{load.title:40}{instructions:10,}{handovers:12.2f}")
    print("\ninstructions of the dearest shape")
    for sent in counted_messages.LOADS.values():
        print(f"{sent.title:40}{counted_messages.count(sent, arguments.program):10,}")
    print("\ninstructions of the recipient")
    for name, instructions in counted_inbox.count(arguments.program).items():
        print(f"{counted_inbox.TITLES[name]:40}{instructions:10,}")
    print("\ncopies of a byte, at two nodes")
    for body in counted_bodies.LOADS:
        print(f"{body.title:40}{counted_bodies.count(body, arguments.program):10.2f}")
    sizes = counted_members.SIZES
    print(f"\n{'instructions of a node, with members':40}{sizes[0]:10,}{sizes[1]:10,}{'ratio':>8}")
    counts = [counted_members.count(size, arguments.program) for size in sizes]
    for kind, few, many in zip(counted_members.KINDS, *counts, strict=True):
        print(f"{kind:40}{few:10,}{many:10,}{many / few:8.2f}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
