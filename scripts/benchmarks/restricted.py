# SPDX-License-Identifier: Apache-2.0
"""Runs a command with only the system calls that the packaged unit allows, without systemd.

Called by: scripts/benchmarks/files.bash
"""

import ctypes
import errno
import os
import re
import subprocess
import sys
from pathlib import Path

UNIT: Path = Path(__file__).parents[1] / "packaging/pingd.service"
# The actions of seccomp_init(3).
ALLOW: int = 0x7FFF0000
FAIL_WITH: int = 0x00050000


def calls(name: str) -> set[str]:
    """The calls of one of systemd's groups, or the call itself."""
    if not name.startswith("@"):
        return {name}
    listed = subprocess.check_output(["systemd-analyze", "syscall-filter", name], text=True)
    return set().union(*map(calls, re.findall(r"^ +([^#\s]+)$", listed, re.MULTILINE)))


def restrict() -> None:
    unit = UNIT.read_text()
    allowed: set[str] = set()
    for sign, name in re.findall(r"^SystemCallFilter=(~?)(.+)$", unit, re.MULTILINE):
        allowed = allowed - calls(name) if sign else allowed | calls(name)
    actions = dict.fromkeys(allowed, ALLOW)
    if "\nRestrictSUIDSGID=yes" in unit:
        # No filter can read its mode, so systemd pretends that the call does not exist.
        actions["openat2"] = FAIL_WITH | errno.ENOSYS
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(library.seccomp_init(FAIL_WITH | errno.EPERM))
    for name, action in actions.items():
        if (number := library.seccomp_syscall_resolve_name(name.encode())) >= 0:
            library.seccomp_rule_add(rules, action, number, 0)
    if library.seccomp_load(rules) != 0:
        sys.exit("restricted.py: the filter cannot be loaded")


if __name__ == "__main__":
    restrict()
    os.execv(sys.argv[1], sys.argv[1:])
