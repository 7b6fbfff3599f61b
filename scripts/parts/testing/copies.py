#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Fails if an optimised program has code that copies a value of a noncopyable type.

The optimiser of Swift 6.3 has written such code for a `switch` over a consumed enum. It ends the
process when it runs, and the tests, which are not optimised, cannot see it. Called by .ci/run.
"""

import re
import subprocess
import sys

# The function that stands for each way of copying in the table of a noncopyable type.
TRAP: str = "__swift_cannot_copy_noncopyable_type"
# Where that table has `initializeWithCopy`.
COPY_OFFSET: int = 16


def output(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def main(program: str) -> int:
    lines = re.findall(r"^(\w+) \w (\S+)$", output("nm", program), re.MULTILINE)
    symbols: dict[str, int] = {name: int(address, 16) for address, name in lines}
    relocations = output("readelf", "--relocs", "--wide", program)
    moved = re.findall(r"^(\w+) +\w+ \w+_RELATIVE +(\w+)$", relocations, re.MULTILINE)
    traps = {int(place, 16) for place, target in moved if int(target, 16) == symbols.get(TRAP)}
    # The mangled name of a table ends in WV; that of an outlined copy in WOc or WOf.
    types = [
        name.removesuffix("WV")
        for name, address in symbols.items()
        if name.endswith("WV") and address + COPY_OFFSET in traps
    ]
    if not types:
        print(f"{program} shows no noncopyable type, so its copies are not known", file=sys.stderr)
        return 1
    endings = ("WOc", "WOf", "SgWOc", "SgWOf")
    copies = [name + ending for name in types for ending in endings if name + ending in symbols]
    if copies:
        print(output("swift", "demangle", "--compact", *copies), end="", file=sys.stderr)
        print(f"{program} would crash there; pass the value in another way", file=sys.stderr)
        return 1
    print(f"none of {len(types)} noncopyable types is copied")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
