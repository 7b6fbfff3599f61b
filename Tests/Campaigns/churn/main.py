# SPDX-License-Identifier: Apache-2.0
"""Lets members come and go, and watches the memory of the node that stays."""

import argparse
import re
import shutil
import signal
import socket
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.node import Node
from lab.waiting import check, expect
from lab.workspace import Workspace, workspace

FORGETFUL = ["--keep-left", "5s", "--keep-dead", "5s", "--reconnect-timeout", "5s"]
SERVICE = ["--service", "web=http://127.0.0.1:8946"]
# The packets of `fill_history` are not encrypted.
INSECURE = "--gossip-insecure"
# More than any of the node's logs keeps.
LOG_ENTRIES = 11_000
# A node gives memory back after a whole interval of 10 s without a change.
CALM_SECONDS = 22
AT_ONCE = 24
ALIVE, DEAD = 4, 5
FIRST_PORT, PORTS = 10_000, 20_000


def packet(kind: int, **fields: int | bytes) -> bytes:
    """A message of memberlist in MessagePack, with values of less than 32 bytes."""
    def packed(value: int | bytes) -> bytes:
        if isinstance(value, int):
            return b"\xce" + value.to_bytes(4, "big")
        return bytes([0xA0 | len(value)]) + value

    return bytes([kind, 0x80 | len(fields)]) + b"".join(
        packed(name.encode()) + packed(value) for name, value in fields.items())


class Churn:
    def __init__(self, space: Workspace, pingd: Path) -> None:
        self.space, self.pingd = space, pingd
        # The last members of a service would stay in the list, so this node has it too.
        self.keeper = Node(space, pingd, "keeper", "127.0.0.1:7946", *FORGETFUL, *SERVICE,
                           INSECURE, "--data-dir", space.folder / "keeper", port=8946)
        self.keeper.start()
        self.keeper.expect_ready()

    def start(self, number: int) -> Node:
        name = f"pod-{number:05}-abcdefgh"
        member = Node(self.space, self.pingd, name, f"127.0.0.1:{FIRST_PORT + number % PORTS}",
                      "--join", self.keeper.bind, "--data-dir", self.space.folder / name,
                      "--leave-on-stop", *SERVICE, *FORGETFUL, INSECURE)
        member.start()
        member.expect_ready()
        expect(f"{name} to be listed", lambda: name in self.keeper.states())
        return member

    def stop(self, member: Node) -> None:
        member.end(signal.SIGTERM)
        shutil.rmtree(self.space.folder / member.name)

    def exchange_messages(self, member: Node) -> None:
        for sender, recipient in ((member, self.keeper), (self.keeper, member)):
            sender.call("POST", "/send", {"to": recipient.name, "text": "x", "wait": "delivered"})

    def fill_logs(self) -> None:
        member = self.start(0)
        for number in range(LOG_ENTRIES):
            self.exchange_messages(member)
            # The event of a change is about as long as that of a member with a service.
            self.keeper.call("PUT", "/meta?timeout=1ms", {"step": f"{number:0150}"})
        self.stop(member)

    def fill_history(self) -> None:
        """Only joins and leaves fill it, so gossip tells of one member that does both often."""
        name = b"pod-filler-abcdefgh"
        with socket.socket(type=socket.SOCK_DGRAM) as gossip:
            gossip.connect(("127.0.0.1", 7946))
            for life in range(1, LOG_ENTRIES // 2):
                alive = packet(ALIVE, Incarnation=life, Node=name, Addr=bytes([127, 0, 0, 1]),
                               Port=FIRST_PORT - 1, Vsn=bytes([1, 5, 2, 0, 0, 0]))
                for message in (alive, packet(DEAD, Incarnation=life, Node=name, From=name)):
                    gossip.send(message)
                    self.keeper.get("/healthz")
        entries = self.keeper.get("/history?limit=10000")["entries"]
        check(len(entries) > 9_900, f"the history is not full: {len(entries)} entries")

    def come_and_go(self, number: int) -> None:
        member = self.start(number)
        self.exchange_messages(member)
        self.keeper.ask("GET", "/services/web/proxy/healthz")
        self.stop(member)

    def private_bytes(self) -> int:
        time.sleep(CALM_SECONDS)
        status = Path(f"/proc/{self.keeper.process.pid}/status").read_text()
        return int(re.findall(r"RssAnon:\s*(\d+)", status)[0]) << 10


def run(options: argparse.Namespace) -> None:
    quarter = options.members // 4
    with workspace("churn") as space, ThreadPoolExecutor(AT_ONCE) as pool:
        churn = Churn(space, options.pingd)
        churn.fill_history()
        churn.fill_logs()
        sizes = [churn.private_bytes()]
        print(f"with full logs: {sizes[0] / 1e6:.1f} MB", flush=True)
        for first in range(1, 4 * quarter, quarter):
            list(pool.map(churn.come_and_go, range(first, first + quarter)))
            expect("the members to be forgotten", lambda: len(churn.keeper.states()) == 1, 180)
            sizes.append(churn.private_bytes())
            print(f"after {first + quarter - 1} members: {sizes[-1] / 1e6:.1f} MB", flush=True)
        # The first quarter warms the heaps of all threads. One size varies by a megabyte or two.
        growth = round(statistics.linear_regression(range(4), sizes[1:]).slope / quarter)
        print(f"{growth} bytes for each member after the first quarter", flush=True)
        check(growth <= options.bytes, "the memory grows with members that have gone")
