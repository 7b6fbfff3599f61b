# SPDX-License-Identifier: Apache-2.0
"""Sends steady messages, calls and proxied requests over a link that fails, and prints the results.

    links.py PROGRAM [FLAG...]

Each fault has a cluster of its own, and all run at once. networks.bash runs this file.

A fault lasts 15 to 24 s. One node begins a confirmed message, a call and a proxied GET for another
every 100 ms, and the result is the longest time without a success.
"""

import collections
import contextlib
import itertools
import json
import math
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from hosts import APPLICATION_PORT, Hosts, hosts_of, script
from lab.network import Network, address
from lab.node import Node, UnixConnection
from lab.waiting import NO_ANSWER, expect, until

# Each fault, with the size of its cluster.
FAULTS = {"forgotten": 3, "cut": 3, "outward": 3, "backward": 3, "dialling": 3, "rejected": 3,
          "relay": 4}
KINDS = ("messages", "calls", "requests")
PAUSE_SECONDS = 0.1
# The default for a call. A fault lasts longer, so that waiting for the repair is no success.
TIMEOUT_SECONDS = 10
FAULT_SECONDS = 15
RETURN_SECONDS = 20


@dataclass
class Attempt:
    kind: str
    number: int
    begun: float
    ended: float = math.inf
    # Empty after a success.
    failure: str = "no-response"
    detour: str | None = None


class Traffic:
    """Begins an attempt of each kind at a fixed rate, whether or not earlier ones have ended."""

    def __init__(self, sender: Node, recipient: Node) -> None:
        self.sender, self.recipient = sender, recipient
        self.attempts: list[Attempt] = []
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.repeat, daemon=True)
        self.thread.start()

    def repeat(self) -> None:
        for number in itertools.count():
            for kind in KINDS:
                self.attempts.append(Attempt(kind, number, time.monotonic()))
                with contextlib.suppress(*NO_ANSWER):
                    self.begin(self.attempts[-1])
            if self.is_over.wait(PAUSE_SECONDS):
                return

    def begin(self, attempt: Attempt) -> None:
        """Writes the request in the caller's thread, so that the node gets messages in order."""
        name, connection = self.recipient.name, UnixConnection(self.sender.socket)
        if attempt.kind == "messages":
            body = json.dumps({"to": name, "text": str(attempt.number), "wait": "delivered"})
            connection.request("POST", "/send", body, {"Content-Type": "application/json"})
        elif attempt.kind == "calls":
            connection.request("POST", f"/rpc/{name}/echo", str(attempt.number))
        else:
            connection.request("GET", f"/proxy/{name}/{attempt.number}")
        threading.Thread(target=self.complete, args=(attempt, connection), daemon=True).start()

    @staticmethod
    def complete(attempt: Attempt, connection: UnixConnection) -> None:
        with contextlib.closing(connection), contextlib.suppress(*NO_ANSWER):
            response = connection.getresponse()
            body = response.read()
            attempt.detour = response.getheader("Pingd-Detour")
            if response.status == 200 and attempt.kind == "messages":
                attempt.detour = json.loads(body)["results"][0].get("detour")
            attempt.ended = time.monotonic()
            attempt.failure = (
                "" if response.status == 200 else json.loads(body).get("code", "pending"))

    def stop(self) -> None:
        self.is_over.set()
        self.thread.join()
        until(TIMEOUT_SECONDS, lambda: all(each.ended < math.inf for each in self.attempts))

    def successes(self, *kinds: str) -> list[Attempt]:
        return [each for each in self.attempts if each.kind in kinds and not each.failure]

    def longest_gap(self, kind: str) -> float:
        """The longest time between two successes; infinite if the last attempts have all failed."""
        times = sorted(each.ended for each in self.successes(kind))
        last = max(each.begun for each in self.attempts if each.kind == kind)
        if not times or times[-1] < last - 1:
            return math.inf
        return max(b - a for a, b in itertools.pairwise([self.attempts[0].begun, *times]))

    def direct_since(self, repaired: float) -> float:
        """When each kind had succeeded again, after the repair and after the last detour."""
        after = max([repaired, *(each.begun for each in self.attempts if each.detour)])
        return max(
            min((each.ended for each in self.successes(kind) if each.begun > after),
                default=math.inf)
            for kind in KINDS)


class Scenario:
    """One cluster, and one fault between its first two nodes."""

    def __init__(self, fault: str, hosts: Hosts, first: int, program: list[str]) -> None:
        self.fault, self.network = fault, hosts.network
        self.nodes = [hosts.start_node(first, first, program)]
        self.nodes[0].expect_members(1)
        self.nodes += [hosts.start_node(first + n, first, program)
                       for n in range(1, FAULTS[fault])]
        self.sender, self.recipient = self.nodes[:2]
        self.ends, host = (first, first + 1), first + 1
        hosts.start(host, script("instance.py", address(host), APPLICATION_PORT, os.devnull, 0))

    def wait_until_ready(self) -> None:
        for node in self.nodes:
            node.expect_members(len(self.nodes))
        expect("the application", self.application_responds)

    def application_responds(self) -> bool:
        with contextlib.closing(UnixConnection(self.sender.socket)) as connection:
            connection.request("GET", f"/proxy/{self.recipient.name}/")
            return connection.getresponse().status == 200

    def break_link(self) -> None:
        if self.fault == "forgotten":
            # Under another name than the fault, because no repair brings such connections back.
            self.network.forget_connections("for-good", *self.ends)
            return
        a, b = map(str, self.ends)
        one_way = {"outward": [a, b], "backward": [b, a], "dialling": [a, b]}
        self.network.impair(
            self.fault, one_way.get(self.fault, [f"{a},{b}"] * 2),
            "new-connections" if self.fault == "dialling" else "both",
            "reject" if self.fault == "rejected" else "drop", 0)
        if self.fault == "dialling":
            # The open lane would hide the fault.
            self.network.forget_connections(self.fault, *self.ends)

    def kill_relay(self, traffic: Traffic) -> None:
        """Kills the member that the last detour has named, or else any third one."""
        names = [self.nodes[2].name, *(each.detour for each in traffic.attempts if each.detour)]
        next(node for node in self.nodes if node.name == names[-1]).process.kill()

    def run(self) -> dict[str, float]:
        traffic = Traffic(self.sender, self.recipient)
        time.sleep(2)
        self.break_link()
        if self.fault == "relay":
            time.sleep(5)
            self.kill_relay(traffic)
        # Repairs at one time would all meet the same point between two tries of the direct link.
        time.sleep(FAULT_SECONDS + 0.7 * list(FAULTS).index(self.fault))
        self.network.mend(self.fault)
        repaired = time.monotonic()
        until(RETURN_SECONDS, lambda: traffic.direct_since(repaired) < time.monotonic() - 1)
        traffic.stop()
        failed = [each for each in traffic.attempts if each.failure]
        if codes := collections.Counter(f"{each.kind} {each.failure}" for each in failed):
            sys.stderr.write(f"bench: {self.fault}: {dict(codes)}\n")
        detoured = {kind: sum(bool(each.detour) for each in traffic.successes(kind))
                    for kind in KINDS}
        return {
            "gap": max(map(traffic.longest_gap, KINDS)),
            "return": traffic.direct_since(repaired) - repaired,
            "failed": sum(each.kind != "requests" for each in failed),
            "requests-failed": sum(each.kind == "requests" for each in failed),
            "detoured": sum(detoured.values()),
            **{f"{kind}-detoured": count for kind, count in detoured.items()},
            **self.check_inbox(traffic)}

    def check_inbox(self, traffic: Traffic) -> dict[str, int]:
        inbox = self.recipient.get("/messages?after=0&limit=1000")["messages"]
        numbers = [int(message["text"]) for message in inbox]
        accepted = {each.number for each in traffic.attempts
                    if each.kind == "messages" and each.failure in ("", "pending")}
        counts = {
            "lost": len(accepted - set(numbers)),
            "repeated": len(numbers) - len(set(numbers)),
            "reordered": sum(b < a for a, b in itertools.pairwise(dict.fromkeys(numbers)))}
        return {**counts, "wrong": sum(counts.values())}


def main() -> None:
    with ThreadPoolExecutor(len(FAULTS)) as pool, hosts_of(Network(sum(FAULTS.values()))) as hosts:
        firsts = itertools.accumulate(FAULTS.values(), initial=0)
        scenarios = [Scenario(fault, hosts, first, sys.argv[1:])
                     for fault, first in zip(FAULTS, firsts)]
        for scenario in scenarios:
            scenario.wait_until_ready()
        for fault, figures in zip(FAULTS, pool.map(Scenario.run, scenarios)):
            for what, number in figures.items():
                print(f"{fault}-{what} {round(number, 2)}")


if __name__ == "__main__":
    main()
