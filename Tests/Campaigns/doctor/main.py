# SPDX-License-Identifier: Apache-2.0
"""Runs the steps of `pingsim doctor` with real nodes, and has pingsim judge the answers."""

import argparse
import base64
import contextlib
import json
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab import REPOSITORY
from lab.campaign import part
from lab.network import Network, address
from lab.node import Node
from lab.workspace import Workspace

MOST_MEMBERS = 6
DRAWS_AT_ONCE = 5
KEYS = [base64.b64encode(bytes([byte]) * 32).decode() for byte in (1, 2)]
USUAL_FLAGS = {"other-key": ["--key", KEYS[0]], "other-label": ["--label", "one"]}
OTHER_FLAGS = {
    "other-key": ["--key", KEYS[1]],
    "other-label": ["--label", "two"],
    "other-serf": ["--serf"],
}


class Draw:
    """One cluster, in the network namespace of this process."""

    def __init__(self, space: Workspace, pingd: Path, members: int) -> None:
        self.folder, self.network = space.folder, Network(members)
        self.nodes = [Node(space, pingd, f"n{host}", f"{address(host)}:7946",
                           before=self.network.on(host), port=8946) for host in range(members)]
        self.asking: subprocess.Popen[bytes] | None = None
        self.asker = 0

    def start(self, host: int, fault: str = "") -> None:
        flags = {**USUAL_FLAGS, fault: OTHER_FLAGS.get(fault, [])}
        self.nodes[host].flags = ["--join", ",".join(address(seed) for seed in range(3)),
                                  *(word for flag in flags.values() for word in flag)]
        self.nodes[host].start()

    def begin(self, fault: str, host: int) -> None:
        if fault == "address-lost":
            self.network.take_address(host)
            return
        if fault in ("stopped", "leave"):
            self.nodes[host].send(signal.SIGSTOP if fault == "stopped" else signal.SIGTERM)
        else:
            self.nodes[host].end()
        if fault in OTHER_FLAGS:
            self.start(host, fault)

    def repair(self, fault: str, host: int) -> None:
        if fault == "address-lost":
            self.network.give_address(host)
        elif fault == "stopped":
            self.nodes[host].send(signal.SIGCONT)
        else:
            self.nodes[host].end()
            self.start(host)

    def pingctl(self, *words: str) -> list[str]:
        return [*self.network.on(self.asker), *self.nodes[self.asker].pingctl(*words)]

    def take(self, step: list[str]) -> None:
        match step:
            case ["start", members]:
                for host in range(int(members)):
                    self.start(host)
            case ["impair", name, senders, receivers, traffic, effect, amount]:
                self.network.impair(name, [senders, receivers], traffic, effect, int(amount))
            case ["mend", name]:
                self.network.mend(name)
            case ["begin", fault, host]:
                self.begin(fault, int(host))
            case ["end", fault, host]:
                self.repair(fault, int(host))
            case ["ask", host]:
                self.asker = int(host)
                with (self.folder / "doctor.json").open("wb") as output:
                    command = self.pingctl("doctor", "--links", "--json")
                    self.asking = subprocess.Popen(command, stdout=output)
            case _:
                raise ValueError(f"unknown step: {step}")

    def has_answer(self) -> bool:
        return self.asking is not None and self.asking.poll() is not None

    def answer(self) -> list[str]:
        """The doctor's answer in the words of `pingsim doctor --judge`."""
        assert self.asking and self.asking.wait() in (0, 1, 2), "the doctor has failed"
        body = json.loads((self.folder / "doctor.json").read_text())
        if body["verdict"] == "unknown":
            print(f"{self.folder}: not known:", *body["unchecked"], file=sys.stderr)
        command = self.pingctl("members", "-o", "name")
        names = subprocess.run(command, capture_output=True, text=True)
        known = [name[1:] for name in names.stdout.split()] or [str(self.asker)]
        words = ["well" if body["ok"] else "not", ",".join(known)]
        for finding in body["findings"]:
            members = finding.get("members") or [finding.get("member", "")]
            if finding["severity"] != "note":
                words.append(finding["code"] + ":" + ",".join(name[1:] for name in members))
        return words


def pingsim(options: argparse.Namespace, *words: str) -> list[str]:
    sizes = ["--faults", str(options.faults), "--members", str(MOST_MEMBERS)]
    return [str(options.programs / "pingsim"), "doctor", *sizes, *words]


def run_draw(seed: str, options: argparse.Namespace) -> None:
    plan = subprocess.check_output(pingsim(options, "--seed", seed), text=True)
    folder = REPOSITORY / f".build/faults/{options.faults}-{seed}"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    (folder / "plan").write_text(plan)
    steps = [line.split() for line in plan.splitlines()]
    with contextlib.closing(Workspace(folder)) as space:
        draw = Draw(space, options.pingd, next(int(s[2]) for s in steps if s[1] == "start"))
        began = time.monotonic()
        for at, *step in steps:
            while time.monotonic() < began + float(at) and not draw.has_answer():
                time.sleep(0.02)
            if draw.has_answer():
                break
            draw.take(step)
        print(seed, *draw.answer())


def run(options: argparse.Namespace) -> int:
    if options.part:
        run_draw(options.part, options)
        return 0
    commands = [part(str(options.seed + number)) for number in range(options.seeds)]
    with ThreadPoolExecutor(DRAWS_AT_ONCE) as pool:
        answers = b"".join(pool.map(subprocess.check_output, commands))
    return subprocess.run(pingsim(options, "--judge"), input=answers).returncode
