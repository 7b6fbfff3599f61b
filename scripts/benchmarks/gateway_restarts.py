# SPDX-License-Identifier: Apache-2.0
"""Restarts the only gateway under steady clients, and prints what they saw, for scripts/bench.

    gateway_restarts.py KIND PROGRAM RESTARTS

KIND is systemd (the packaged unit, in a container), bare (no supervisor) or haproxy (its reload).
Run it as root of a new network namespace. Failures are also listed on standard error.

The only gateway of three nodes restarts. Before each restart, ten idle connections through a
forward and an event stream are opened. Fifteen clients of all kinds each send a request 20 ms after
their last response, and retry none. A refusal lasts from a client's first refused request to its
first accepted one. Without a supervisor, a connection that arrives just as the listener closes is
reset; expect up to three in a series.

haproxy reloads in master-worker mode. Its previous worker keeps the idle connections and the stream
open, whereas pingd closes them.
"""

import contextlib
import http.client
import itertools
import json
import select
import signal
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from pathlib import Path

from lab.waiting import STEP_SECONDS, expect
from restarts.listeners import (
    API,
    APPLICATION,
    FORWARD,
    GOSSIP,
    GREETING,
    LISTENERS,
    LOOPBACK,
    NAME,
    PROXY,
    PUBLIC,
    REQUESTS,
    SERVICES,
    SITE,
    Settings,
    get_page,
    text,
)
from restarts.machine import Machine, machine
from stack.steady import (
    FAILURES,
    RESPONSE_SECONDS,
    Address,
    Attempt,
    Clients,
    ask,
    exchange,
    require,
)

# Between a client's requests, and between restarts.
PAUSE_SECONDS, REST_SECONDS = 0.02, 1
IDLE_CONNECTIONS = 10
BACK_GOSSIP, BACK_API = (LOOPBACK, 7950), (LOOPBACK, 8950)
JOIN: Settings = {"join": [text(BACK_GOSSIP)]}

Requests = dict[str, Callable[[], object]]
Restart = Callable[[], object]


class Visitor:
    """Keeps its connection. Takes a new one if the server has closed it, but repeats nothing."""

    def __init__(self) -> None:
        self.connection = http.client.HTTPConnection(*PUBLIC, RESPONSE_SECONDS)

    def visit(self) -> None:
        if self.connection.sock and select.select([self.connection.sock], [], [], 0)[0]:
            self.connection.close()
        try:
            require(exchange(self.connection, "/", None, SITE).decode(), GREETING)
        except FAILURES:
            self.connection.close()
            raise


def send(address: Address, **fields: object) -> None:
    body = json.dumps({"text": "teapot", "wait": "delivered"} | fields)
    response = json.loads(ask(address, "/send", body, {}))
    require({one["status"] for one in response["results"]}, {"delivered"})


def call(address: Address, member: str) -> None:
    require(ask(address, f"/rpc/{member}/echo", "teapot", {}), b"teapot")


def do_job() -> None:
    """Adds a job, leases one, and acknowledges it."""
    headers = {"Content-Type": "application/json"}
    ask(API, "/queues/orders/jobs", '{"text":"teapot"}', headers)
    jobs = json.loads(ask(API, "/queues/orders/lease", "", headers))["jobs"]
    if tokens := [job["token"] for job in jobs]:
        done = ask(API, "/queues/orders/ack", json.dumps({"tokens": tokens}), headers)
        require(json.loads(done)["done"], len(tokens))


# The clients that haproxy can serve too.
SHARED: Requests = {"visitor": REQUESTS["public"], "kept visitor": Visitor().visit,
                    "forward": REQUESTS["forward"]}
AT_BACK: Requests = {
    "send to the gateway": partial(send, BACK_API, to=NAME),
    "durable send to all": partial(send, BACK_API, durable=True),
    "call of the gateway": partial(call, BACK_API, NAME),
}
OTHERS: Requests = {
    **AT_BACK,
    **{name: REQUESTS[name] for name in ("SQS", "DNS by TCP", "DNS by UDP")},
    "send": partial(send, API, to="back"), "send to all": partial(send, API),
    "call": partial(call, API, "back"), "job": do_job,
    "proxied request": partial(get_page, PROXY, "/proxy/back/", {}),
}


def node_command(one: Machine, program: str, name: str, settings: Settings) -> list[str]:
    path = one.folder / f"{name}.yaml"
    path.write_text(json.dumps({"name": name, "data-dir": str(one.folder / name)} | settings))
    return [program, "--config", str(path)]


def start_other_nodes(one: Machine, program: str) -> None:
    for number, (name, settings) in enumerate([("back", SERVICES), ("third", JOIN)]):
        addresses = {key: text((host, port + number))
                     for key, (host, port) in (("bind", BACK_GOSSIP), ("http", BACK_API))}
        one.start(name, node_command(one, program, name, addresses | settings))


def under_systemd(one: Machine, program: str) -> Restart:
    start_other_nodes(one, program)
    one.boot(Path(program).parent)
    one.configure(LISTENERS | JOIN)
    one.host.run("systemctl start pingd")
    return partial(one.host.run, "systemctl restart pingd")


def without_supervisor(one: Machine, program: str) -> Restart:
    start_other_nodes(one, program)
    command = node_command(one, program, NAME, LISTENERS | JOIN | {"bind": text(GOSSIP)})
    process = one.start(NAME, command)

    def restart() -> None:
        nonlocal process
        process.terminate()
        # With a timeout, Python would poll, and start the successor late.
        signal.alarm(STEP_SECONDS)
        process.wait()
        signal.alarm(0)
        process = one.start(NAME, command)

    return restart


def haproxy(one: Machine, program: str) -> Restart:
    """Its master passes the listeners on. Former workers stay until their connections end."""
    path = one.folder / "haproxy.cfg"
    path.write_text("global\n maxconn 256\ndefaults\n timeout connect 5s\n timeout client 1h\n"
                    " timeout server 1h\n" + "".join(
                        f"listen {mode}\n mode {mode}\n bind {text(address)}\n"
                        f" server application {text(APPLICATION)}\n"
                        for mode, address in (("http", PUBLIC), ("tcp", FORWARD))))
    master = one.start("haproxy", [program, "-W", "-db", "-f", str(path)])

    def reload() -> None:
        def loads() -> int:
            return (one.folder / "haproxy.log").read_text().count("Loading success")

        before = loads()
        master.send_signal(signal.SIGUSR2)
        expect("haproxy's reload", lambda: loads() > before)

    return reload


def all_succeed(requests: Requests) -> bool:
    try:
        for request in requests.values():
            request()
    except FAILURES:
        return False
    return True


def open_connections(ends: contextlib.ExitStack) -> None:
    """Opens a pool of idle connections through the forward, and a visitor's endless stream."""
    def connect(address: Address) -> http.client.HTTPConnection:
        return ends.enter_context(
            contextlib.closing(http.client.HTTPConnection(*address, RESPONSE_SECONDS)))

    for _ in range(IDLE_CONNECTIONS):
        exchange(connect(FORWARD), "/", None, SITE)
    stream = connect(PUBLIC)
    stream.request("GET", "/stream/1", headers=SITE)
    require(ends.enter_context(stream.getresponse()).status, 200)


def is_refused(attempt: Attempt) -> bool:
    return isinstance(attempt.error, ConnectionRefusedError)


def longest_refusal(attempts: list[Attempt]) -> float:
    """From a client's first request that was refused until its next one that was not."""
    runs = [(refused, next(run).begin) for refused, run in itertools.groupby(attempts, is_refused)]
    return max((end - begin for (refused, begin), (_, end) in itertools.pairwise(runs) if refused),
               default=0)


def report(kind: str, attempts: list[Attempt]) -> None:
    clients: dict[str, list[Attempt]] = defaultdict(list)
    for attempt in attempts:
        clients[attempt.kind].append(attempt)
    for own in clients.values():
        if failed := [one for one in own if one.error and not (kind == "bare" and is_refused(one))]:
            print(f"bench: {kind}: {len(failed)} failed, first: {failed[0]}", file=sys.stderr)
    if kind == "bare":
        print(f"bare-refusal {max(map(longest_refusal, clients.values())) * 1000:.0f}")
        print("bare-not-refused", sum(bool(one.error) and not is_refused(one) for one in attempts))
        return
    print("requests", len(attempts))
    slowest = max(attempts, key=lambda one: one.end - one.begin)
    print(f"bench: {kind}: the longest wait: {slowest}", file=sys.stderr)
    for group, names in ("shared", SHARED), ("other", OTHERS):
        if own := [one for one in attempts if one.kind in names]:
            print(f"{group}-failed {sum(bool(one.error) for one in own)}")
            print(f"{group}-slowest {max(one.end - one.begin for one in own) * 1000:.0f}")


def main() -> None:
    kind, program, count = sys.argv[1:]
    start = {"systemd": under_systemd, "bare": without_supervisor, "haproxy": haproxy}[kind]
    requests = SHARED if kind == "haproxy" else SHARED | OTHERS
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("bench: the gateway does not stop"))
    with machine() as one:
        restart = start(one, program)
        expect("each kind of request to succeed", partial(all_succeed, requests))
        clients = Clients()
        for name, request in requests.items():
            clients.add(name, "back" if name in AT_BACK else NAME, "",
                        lambda _, request=request: request(), PAUSE_SECONDS)
        for _ in range(int(count)):
            with contextlib.ExitStack() as ends:
                open_connections(ends)
                restart()
                now = time.monotonic()
                expect("each client to be served again",
                       partial(clients.have_all_succeeded, since=now))
                time.sleep(REST_SECONDS)
        clients.stop()
        report(kind, clients.attempts)


if __name__ == "__main__":
    main()
