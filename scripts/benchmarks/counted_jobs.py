# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions that three nodes together take to add, lease and acknowledge a job.

Clients ask each node in turn.
"""

import http.client
import json
from dataclasses import dataclass
from typing import Any

from counted_messages import order
from counting import Nodes
from lab.workspace import workspace

NODES: int = 3


@dataclass(frozen=True)
class Load:
    """In each round, all clients add `size` jobs at once, then lease, and then acknowledge."""

    title: str
    rounds: int
    size: int = 1
    clients: int = 1
    has_keys: bool = False
    is_json: bool = False


LOADS: dict[str, Load] = {
    "batches": Load("a job of text in batches", rounds=6, size=1000),
    "keys": Load("JSON jobs in batches with keys", rounds=6, size=1000, has_keys=True,
                 is_json=True),
    "crowd": Load("one job a request, 63 clients", rounds=9, clients=63),
    # So many that the holders empty their logs twice.
    "crowd-keys": Load("the same with JSON and keys", rounds=33, clients=63, has_keys=True,
                       is_json=True),
    "alone": Load("a job with JSON and a key, alone", rounds=90, has_keys=True, is_json=True),
}


class Client:
    """One connection to a node."""

    def __init__(self, port: int) -> None:
        self.link = http.client.HTTPConnection("127.0.0.1", port, timeout=120)

    def post(self, route: str, body: str = "", key: str | None = None) -> None:
        fields = {"Content-Type": "application/x-ndjson" if "\n" in body else "application/json"}
        if key:
            fields["Idempotency-Key"] = key
        self.link.request("POST", f"/queues/counted/{route}", body, fields)

    def answer(self) -> dict[str, Any]:
        response = self.link.getresponse()
        body: dict[str, Any] = json.load(response)
        if response.status != 200:
            raise RuntimeError(body)
        return body


def line(load: Load, number: int, client: int, job: int) -> str:
    """A job of the round `number`, with 181 bytes of JSON, or 80 to 120 bytes of text."""
    if load.is_json:
        payload = order((number * load.clients + client) * load.size + job)
        return json.dumps({"json": payload}, separators=(",", ":"))
    return json.dumps({"text": f"{number} {client} {job} ".ljust(80 + job % 41, "x")})


def work(load: Load, ports: list[int], number: int) -> None:
    """One round, in which all payloads differ."""
    clients = [Client(ports[(number + index) % NODES]) for index in range(load.clients)]
    for index, client in enumerate(clients):
        lines = "\n".join(line(load, number, index, job) for job in range(load.size))
        client.post("jobs", lines, f"{number}-{index}" if load.has_keys else None)
    for client in clients:
        client.answer()
    for client in clients:
        client.post(f"lease?limit={load.size}&wait=60s&lease=1h")
    leases = [[job["token"] for job in client.answer()["jobs"]] for client in clients]
    for client, tokens in zip(clients, leases, strict=True):
        client.post("ack", json.dumps({"tokens": tokens}))
    for client in clients:
        if client.answer()["done"] != load.size:
            raise RuntimeError("a worker has got too few jobs")
        client.link.close()


def count(load: Load, program: str) -> tuple[int, float]:
    """A job's instructions, and its hand-overs to the pool of tasks."""
    with workspace("bench") as space:
        nodes = Nodes(space, program, NODES, has_disks=True)
        for number in range(NODES):
            work(load, nodes.ports, number)
        nodes.count()
        for number in range(load.rounds):
            work(load, nodes.ports, NODES + number)
        jobs = load.rounds * load.clients * load.size
        return sum(nodes.count()) // jobs, nodes.calls("swift_task_enqueueGlobalImpl") / jobs
