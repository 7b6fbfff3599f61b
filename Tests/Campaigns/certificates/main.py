# SPDX-License-Identifier: Apache-2.0
"""Runs five scenarios at once, each in namespaces of its own."""

import argparse
import contextlib
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from certificates import scenarios, troubles
from certificates.gateways import Site
from lab.campaign import chosen, part
from lab.waiting import Broken
from lab.workspace import workspace

USUAL = scenarios.USUAL | troubles.USUAL
ALL = scenarios.ALL | troubles.ALL
SCENARIOS = {scenario.__name__: scenario for scenario in ALL}
AT_ONCE = 5


def run_scenario(name: str, options: argparse.Namespace) -> None:
    # The settings have the key, and pingd refuses a secret that every user can read.
    os.umask(0o077)
    scenario = SCENARIOS[name]
    with (workspace("certificates") as space,
          contextlib.closing(Site(space, options.programs, **ALL[scenario])) as site):
        site.earlier = options.upgrade_from
        try:
            print(f"{name}: {scenario(site)}", flush=True)
        except Broken as error:
            raise Broken(f"{name}: {error}") from error


def run(options: argparse.Namespace) -> int:
    if options.part:
        run_scenario(options.part, options)
        return 0
    usual = [troubles.upgrade] if options.upgrade_from else USUAL
    names = chosen(options.only, SCENARIOS) or [scenario.__name__ for scenario in usual]
    with ThreadPoolExecutor(AT_ONCE) as pool:
        return int(any(list(pool.map(subprocess.call, map(part, names)))))
