# SPDX-License-Identifier: Apache-2.0
"""scripts/soak --restarts: the scenarios of `dangers`, with the packaged unit under systemd.

Runs as root, in a network namespace of its own.
"""

import argparse
import subprocess
import sys
import time
from pathlib import Path

from restarts.dangers import SCENARIOS, clean_up, going_back_exposes_nothing, prepare
from stack.hosts import Broken
from restarts.machine import machine


def main() -> None:
    parser = argparse.ArgumentParser(prog="soak --restarts")
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--upgrade-from", type=Path)
    parser.add_argument("--only", action="append", choices=[one.__name__ for one in SCENARIOS])
    options = parser.parse_args()
    scenarios = [one for one in SCENARIOS if not options.only or one.__name__ in options.only]
    if going_back_exposes_nothing in scenarios and not options.upgrade_from:
        if options.only:
            parser.error(f"{going_back_exposes_nothing.__name__} needs --upgrade-from")
        scenarios.remove(going_back_exposes_nothing)
    with machine() as one:
        one.boot(options.programs, options.upgrade_from)
        prepare(one)
        broken = 0
        for scenario in scenarios:
            print(f"{time.monotonic():.2f} {scenario.__name__}", flush=True)
            try:
                scenario(one)
            except (Broken, subprocess.TimeoutExpired) as error:
                print(f"    BROKEN: {error}", flush=True)
                broken += 1
            clean_up(one)
        if broken:
            sys.exit(f"{broken} of {len(scenarios)} scenarios are broken")
    print(f"nothing is wrong: {len(scenarios)} scenarios")


if __name__ == "__main__":
    main()
