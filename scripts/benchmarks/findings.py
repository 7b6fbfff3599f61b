# SPDX-License-Identifier: Apache-2.0
"""Measures what shared findings cost a cluster, and how fast they spread.

Usage: unshare --map-root-user --net python3 findings.py PINGD [NODES]

The network must be its own, because all bytes on loopback count. With an earlier release, only the
idle figures are measured.
"""

import contextlib
import json
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

GOSSIP, HTTP = 20_000, 22_000
SETTLING_SECONDS, IDLE_SECONDS, PATIENCE_SECONDS = 45, 90, 120


def get(node: int, path: str) -> Any:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://127.0.0.1:{HTTP + node}{path}", timeout=10) as response:
            return json.load(response)
    except OSError:
        return {}


def seconds_until(condition: Callable[[], bool]) -> float:
    start = time.monotonic()
    while not condition():
        if time.monotonic() - start > PATIENCE_SECONDS:
            sys.exit("findings.py: waited in vain")
        time.sleep(0.05)
    return time.monotonic() - start


def loopback_bytes() -> int:
    line = next(one for one in Path("/proc/net/dev").read_text().splitlines() if "lo:" in one)
    return int(line.split(":")[1].split()[0])


def cpu_milliseconds(nodes: list[subprocess.Popen[bytes]]) -> float:
    """With the time of threads that have ended."""
    clocks = ((~node.pid << 3) | 2 for node in nodes)
    return sum(time.clock_gettime(clock) for clock in clocks) * 1e3


def measure_idle(nodes: list[subprocess.Popen[bytes]]) -> None:
    time.sleep(SETTLING_SECONDS)
    cpu, sent = cpu_milliseconds(nodes), loopback_bytes()
    time.sleep(IDLE_SECONDS)
    share = len(nodes) * IDLE_SECONDS
    print(f"idle, each node and second: {(cpu_milliseconds(nodes) - cpu) / share:.2f} ms of CPU, "
          f"{(loopback_bytes() - sent) / share:.0f} bytes", flush=True)


def measure_faults(nodes: list[subprocess.Popen[bytes]], folder: Path) -> None:
    """The fault is a reload that fails: at one node, and then at all."""
    def spoil(numbers: range) -> None:
        for number in numbers:
            (folder / f"{number}.yaml").write_text("no-such-setting: 1\n")
            nodes[number].send_signal(signal.SIGHUP)

    unaware = set(range(1, len(nodes)))

    def is_known_everywhere() -> bool:
        unaware.difference_update([one for one in unaware if get(one, "/status").get("findings")])
        return not unaware

    spoil(range(1))
    print(f"a fault of one node is in every status after {seconds_until(is_known_everywhere):.1f} s")
    sent = loopback_bytes()
    spoil(range(1, len(nodes)))
    time.sleep(IDLE_SECONDS / 3)
    print(f"a fault of all nodes: {(loopback_bytes() - sent) / len(nodes):.0f} bytes for each node "
          f"in {IDLE_SECONDS / 3:.0f} s")
    sent = loopback_bytes()
    findings = get(len(nodes) - 1, "/status")["findings"]
    print(f"one status then: {loopback_bytes() - sent} bytes,",
          [(one["code"], len(one.get("reportedBy", []))) for one in findings])


def main() -> None:
    program, count = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 100
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        nodes = []
        for number in range(count):
            settings = folder / f"{number}.yaml"
            settings.write_text(f"join: 127.0.0.1:{GOSSIP}\n")
            node = subprocess.Popen(
                [program, "--name", f"node{number}", "--bind", f"127.0.0.1:{GOSSIP + number}",
                 "--http", f"127.0.0.1:{HTTP + number}", "--config", settings],
                stderr=subprocess.DEVNULL)
            stack.enter_context(node)
            stack.callback(node.kill)
            nodes.append(node)
        seconds_until(lambda: all(get(number, "/members").get("counts", {}).get("alive") == count
                                  for number in range(count)))
        measure_idle(nodes)
        if "reports" in get(0, "/status"):
            measure_faults(nodes, folder)


if __name__ == "__main__":
    main()
