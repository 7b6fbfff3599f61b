# SPDX-License-Identifier: Apache-2.0
"""Measures what shared findings cost a cluster, and how fast they spread.

    PYTHONPATH=Tests/Campaigns unshare --map-root-user --net python3 findings.py PINGD [NODES]

The network must be its own, because all bytes on loopback count. With an earlier release, only the
idle figures are measured.
"""

import signal
import subprocess
import sys
import time
from pathlib import Path

from lab.node import Node
from lab.waiting import expect
from lab.workspace import workspace

GOSSIP, HTTP = 20_000, 22_000
SETTLING_SECONDS, IDLE_SECONDS = 45, 90


def loopback_bytes() -> int:
    line = next(one for one in Path("/proc/net/dev").read_text().splitlines() if "lo:" in one)
    return int(line.split(":")[1].split()[0])


def cpu_milliseconds(nodes: list[Node]) -> float:
    """With the time of threads that have ended."""
    clocks = ((~node.process.pid << 3) | 2 for node in nodes)
    return sum(time.clock_gettime(clock) for clock in clocks) * 1e3


def measure_idle(nodes: list[Node]) -> None:
    time.sleep(SETTLING_SECONDS)
    cpu, sent = cpu_milliseconds(nodes), loopback_bytes()
    time.sleep(IDLE_SECONDS)
    share = len(nodes) * IDLE_SECONDS
    print(f"idle, each node and second: {(cpu_milliseconds(nodes) - cpu) / share:.2f} ms of CPU, "
          f"{(loopback_bytes() - sent) / share:.0f} bytes", flush=True)


def measure_faults(nodes: list[Node], folder: Path) -> None:
    """The fault is a reload that fails: at one node, and then at all."""
    def spoil(numbers: range) -> None:
        for number in numbers:
            (folder / f"{number}.yaml").write_text("no-such-setting: 1\n")
            nodes[number].send(signal.SIGHUP)

    unaware = set(range(1, len(nodes)))

    def is_known_everywhere() -> bool:
        unaware.difference_update([one for one in unaware if nodes[one].get("/status")["findings"]])
        return not unaware

    spoil(range(1))
    start = time.monotonic()
    expect("the fault in every status", is_known_everywhere, pause=0.05)
    print(f"a fault of one node is in every status after {time.monotonic() - start:.1f} s")
    sent = loopback_bytes()
    spoil(range(1, len(nodes)))
    time.sleep(IDLE_SECONDS / 3)
    print(f"a fault of all nodes: {(loopback_bytes() - sent) / len(nodes):.0f} bytes for each node "
          f"in {IDLE_SECONDS / 3:.0f} s")
    sent = loopback_bytes()
    findings = nodes[-1].get("/status")["findings"]
    print(f"one status then: {loopback_bytes() - sent} bytes,",
          [(one["code"], len(one.get("reportedBy", []))) for one in findings])


def main() -> None:
    program, count = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 100
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with workspace("bench") as space:
        nodes = []
        for number in range(count):
            settings = space.folder / f"{number}.yaml"
            settings.write_text(f"join: 127.0.0.1:{GOSSIP}\n")
            nodes.append(Node(space, program, f"node{number}", f"127.0.0.1:{GOSSIP + number}",
                              "--config", settings, port=HTTP + number))
            nodes[-1].start()
        for node in nodes:
            node.expect_members(count)
        measure_idle(nodes)
        if "reports" in nodes[0].ask("GET", "/status")[1]:
            measure_faults(nodes, space.folder)


if __name__ == "__main__":
    main()
