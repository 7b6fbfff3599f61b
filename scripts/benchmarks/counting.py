# SPDX-License-Identifier: Apache-2.0
"""Runs programs under callgrind, and reads their counts."""

import contextlib
import random
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path


def free_ports(count: int) -> list[int]:
    """Ports below those that the system gives to connections."""
    ports: list[int] = []
    for port in random.sample(range(20000, 32000), 200):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("", port))
            ports.append(port)
    return ports[:count]


def quietly(*command: str | Path) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


@contextlib.contextmanager
def running(command: list[str], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("w") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output)
    try:
        yield process
    except BaseException:
        print(log.read_text(), file=sys.stderr)
        raise
    finally:
        process.kill()
        process.wait()


def wait_until(holds: Callable[[], bool], what: str) -> None:
    """A program starts slowly under valgrind."""
    end = time.monotonic() + 180
    while time.monotonic() < end:
        with contextlib.suppress(ConnectionError):
            if holds():
                return
        time.sleep(0.2)
    raise TimeoutError(what)


def counted(command: list[str], dumps: Path) -> list[str]:
    """The count begins with `callgrind_control --instr=on`; each thread's dump has a file."""
    options = ["--instr-atstart=no", "--separate-threads=yes", f"--callgrind-out-file={dumps}"]
    return ["valgrind", "--quiet", "--tool=callgrind", "--fair-sched=yes", *options, *command]


def stripped(program: str, folder: Path) -> str:
    """Valgrind cannot read all debug information that Swift's linker writes."""
    quietly("strip", "--strip-debug", "-o", folder / "pingd", program)
    return str(folder / "pingd")


def total(dump: Path) -> int:
    return int(re.findall(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[0])
