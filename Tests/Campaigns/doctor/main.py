# SPDX-License-Identifier: Apache-2.0
"""Runs the steps of `pingsim doctor --plan` with real nodes, and has pingsim judge the answers."""

import argparse
import base64
import json
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.network import Network, address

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

    def __init__(self, programs: Path, folder: Path, members: int) -> None:
        self.programs, self.folder = programs, folder
        self.network = Network(members)
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        self.asking: subprocess.Popen[bytes] | None = None
        self.asker = 0

    def start(self, host: int, fault: str = "") -> None:
        flags = {**USUAL_FLAGS, fault: OTHER_FLAGS.get(fault, [])}
        words = ["--name", f"n{host}", "--bind", f"{address(host)}:7946"]
        words += ["--join", ",".join(address(seed) for seed in range(3))]
        words += [word for flag in flags.values() for word in flag]
        # The node ends with this process, however that ends.
        program = ["setpriv", "--pdeathsig", "KILL", str(self.programs / "pingd")]
        with (self.folder / f"n{host}.log").open("ab") as log:
            command = [*self.network.on(host), *program, *words]
            self.nodes[host] = subprocess.Popen(command, stdout=log, stderr=log)

    def end(self, host: int, how: signal.Signals = signal.SIGKILL) -> None:
        self.nodes[host].send_signal(how)
        if how == signal.SIGKILL:
            self.nodes[host].wait()

    def begin(self, fault: str, host: int) -> None:
        if fault == "address-lost":
            self.network.take_address(host)
            return
        signals = {"stopped": signal.SIGSTOP, "leave": signal.SIGTERM}
        self.end(host, signals.get(fault, signal.SIGKILL))
        if fault in OTHER_FLAGS:
            self.start(host, fault)

    def repair(self, fault: str, host: int) -> None:
        if fault == "address-lost":
            self.network.give_address(host)
        elif fault == "stopped":
            self.nodes[host].send_signal(signal.SIGCONT)
        else:
            self.end(host)
            self.start(host)

    def pingctl(self, *words: str) -> list[str]:
        return [*self.network.on(self.asker), str(self.programs / "pingctl"), *words]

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


def run_one(options: argparse.Namespace) -> None:
    command = pingsim(options, "--plan", "--seed", str(options.seed))
    plan = subprocess.check_output(command, text=True)
    folder = Path(".build/faults", f"{options.faults}-{options.seed}")
    folder.mkdir(parents=True, exist_ok=True)
    for old in folder.iterdir():
        old.unlink()
    (folder / "plan").write_text(plan)
    steps = [line.split() for line in plan.splitlines()]
    draw = Draw(options.programs, folder, next(int(s[2]) for s in steps if s[1] == "start"))
    began = time.monotonic()
    for at, *step in steps:
        while time.monotonic() < began + float(at) and not draw.has_answer():
            time.sleep(0.02)
        if draw.has_answer():
            break
        draw.take(step)
    print(options.seed, *draw.answer())


def run_all(options: argparse.Namespace) -> int:
    def run(seed: int) -> str:
        words = ["--programs", str(options.programs), "--faults", str(options.faults)]
        script = [sys.executable, "-B", __file__, *words, "--one", "--seed", str(seed)]
        return subprocess.check_output(["unshare", "--net", *script], text=True)

    with ThreadPoolExecutor(DRAWS_AT_ONCE) as pool:
        answers = "".join(pool.map(run, range(options.seed, options.seed + options.seeds)))
    return subprocess.run(pingsim(options, "--judge"), input=answers, text=True).returncode


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--seeds", type=int, default=40)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--faults", type=int, default=1)
    parser.add_argument("--one", action="store_true", help="run one draw in this namespace")
    options = parser.parse_args()
    if options.one:
        run_one(options)
    else:
        sys.exit(run_all(options))


if __name__ == "__main__":
    main()
