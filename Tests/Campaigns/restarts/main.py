# SPDX-License-Identifier: Apache-2.0
"""Runs the scenarios of dangers.py at one node, also after one of them has failed."""

import argparse
import subprocess
import sys
import time

from lab.campaign import chosen
from lab.waiting import Broken, check
from restarts.dangers import SCENARIOS, clean_up, prepare
from restarts.machine import machine
from restarts.upgrades import WITH_RELEASE


def run(options: argparse.Namespace) -> None:
    names = chosen(options.only, (one.__name__ for one in SCENARIOS + WITH_RELEASE))
    possible = SCENARIOS + WITH_RELEASE if options.upgrade_from else SCENARIOS
    scenarios = [one for one in possible if not names or one.__name__ in names]
    if impossible := set(names) - {one.__name__ for one in possible}:
        sys.exit(f"soak: {min(impossible)} needs --upgrade-from")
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
        check(not broken, f"{broken} of {len(scenarios)} scenarios")
    print(f"nothing is wrong: {len(scenarios)} scenarios")
