# SPDX-License-Identifier: Apache-2.0
"""Sends steady GETs and POSTs to real servers, and prints what clients saw.

    instances.py PINGD GOSERVER deploys COUNT FOLDER    FOLDER has gunicorn and uvicorn
    instances.py PINGD GOSERVER errors SECONDS KIND     KIND is pingd or haproxy
    instances.py PINGD GOSERVER weights REQUESTS

Run it as root of a new network namespace. pingctl must be beside PINGD.
"""

import contextlib
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from deploys.fleet import Clients, Host, Result, send, start_hosts
from lab.network import Network
from lab.node import UnixConnection
from lab.waiting import Broken, expect
from lab.workspace import Process, workspace

PINGD, GOSERVER, MEASUREMENT, SIZE, *MORE = sys.argv[1:]
# Of each method. A client sends its next request PAUSE after a response.
CLIENTS, PAUSE = 4, 0.01
NETWORK = Network(3)


@contextlib.contextmanager
def cluster(size: int) -> Iterator[list[Host]]:
    with workspace("bench") as space:
        yield start_hosts(space, NETWORK, Path(PINGD), range(size))


def run(host: Host, version: str, server: list[str], *options: str) -> Process:
    command = ["env", "PYTHONDONTWRITEBYTECODE=1", f"PYTHONPATH={Path(__file__).parent}",
               f"VERSION={version}", *server]
    return host.run(version, list(options), command)


def deploy(hosts: list[Host], server: list[str], count: int) -> list[Result]:
    """Each deploy replaces the instances of all hosts at once. Clients ask all nodes."""
    def start(number: int) -> dict[str, Process]:
        names = {f"v{number}-{host.name}": host for host in hosts}
        return {name: run(host, name, server, "--replace") for name, host in names.items()}

    running = start(0)
    for host in hosts:
        host.expect_instances(list(running))
    with Clients([host.socket for host in (hosts * CLIENTS)[:CLIENTS]], PAUSE) as results:
        for number in range(1, count + 1):
            old, running = running, start(number)
            for process in old.values():
                process.expect_end(0)
            expect("responses of the new version",
                   lambda: running.keys() <= {result.text for result in results[-1000:]})
    return results


def measure_deploys(count: int, folder: str) -> None:
    servers = {"gunicorn": [f"{folder}/gunicorn", "deployed:wsgi"],
               "uvicorn": [f"{folder}/uvicorn", "deployed:asgi", "--port", "{port}"],
               "go": [GOSERVER]}
    print("count", count)
    for name, server in servers.items():
        for size in 1, 3:
            with cluster(size) as hosts:
                results = deploy(hosts, server, count)
            failed = [result for result in results if result.status != 200]
            for result in failed[:3]:
                print(f"bench: {name} on {size}: {result}", file=sys.stderr)
            slowest = max(result.end - result.start for result in results)
            print(f"{name}-{size}-failed {len(failed)}")
            print(f"{name}-{size}-requests {len(results)}")
            print(f"{name}-{size}-slowest {slowest * 1000:.0f}", flush=True)


def start_haproxy(host: Host) -> Path:
    """Checks as pingd does, and takes a server out after ten errors in a row."""
    socket, settings = host.space.folder / "haproxy.sock", host.space.folder / "haproxy.cfg"
    settings.write_text(f"""global
    maxconn 256
listen api
    mode http
    bind {socket}
    timeout connect 1s
    timeout client 60s
    timeout server 60s
    balance random(2)
    option httpchk GET /
    default-server check inter 1s rise 2 fall 3 observe layer7 error-limit 10 on-error mark-down
    server good 127.0.0.1:3001
    server broken 127.0.0.1:3002
""")
    for port, version in (3001, "good"), (3002, "broken"):
        host.start_beside(version, ["env", f"PORT={port}", f"VERSION={version}", GOSERVER])
    host.start_beside("haproxy", ["haproxy", "-db", "-f", str(settings)])
    with contextlib.closing(UnixConnection(socket)) as connection:
        for version in "good", "broken":
            expect("haproxy", lambda: send(connection, "GET", "/").text == version)
    return socket


def start_pair(hosts: list[Host], weights: dict[str, int]) -> Path:
    """Starts an instance on each host but the first, and returns the socket of that one."""
    for host, (version, weight) in zip(hosts[1:], weights.items()):
        run(host, version, [GOSERVER], "--check", "/", "--weight", str(weight))
    hosts[0].expect_instances(list(weights))
    return hosts[0].socket


def measure_errors(seconds: int, kind: str) -> None:
    with cluster(3) as hosts:
        socket = (start_haproxy(hosts[0]) if kind == "haproxy"
                  else start_pair(hosts, {"good": 100, "broken": 100}))
        with Clients([socket] * CLIENTS, PAUSE) as results:
            time.sleep(seconds)
    print(f"failed {100 * sum(result.status != 200 for result in results) / len(results):.3f}")


def measure_weights(requests: int) -> None:
    with cluster(3) as hosts:
        socket = start_pair(hosts, {"stable": 19, "canary": 1})
        with Clients([socket] * CLIENTS, PAUSE) as results:
            while len(results) < requests:
                time.sleep(0.1)
    if failed := [result for result in results if result.status != 200]:
        raise Broken(f"{len(failed)} requests have failed: {failed[0]}")
    print(f"share {100 * sum(result.text == 'canary' for result in results) / len(results):.2f}")


def main() -> None:
    measure = {"deploys": measure_deploys, "errors": measure_errors, "weights": measure_weights}
    try:
        measure[MEASUREMENT](int(SIZE), *MORE)
    except Broken as error:
        sys.exit(f"bench: {error}")


main()
