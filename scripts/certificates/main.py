# SPDX-License-Identifier: Apache-2.0
"""The campaign of scripts/soak --certificates: gateways that get their certificates from Pebble.

Each scenario runs this script again, in namespaces of its own.
"""

import argparse
import contextlib
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from gateways import Broken, Site
from scenarios import ALL, USUAL

SCENARIOS = {scenario.__name__: scenario for scenario in ALL}
AT_ONCE = 5


def run(name: str, programs: Path) -> int:
    folder, scenario = Path(tempfile.mkdtemp(prefix="pingd-certificates-")), SCENARIOS[name]
    with contextlib.closing(Site(programs, folder, **ALL[scenario])) as site:
        try:
            print(f"{name}: {scenario(site)}", flush=True)
        except Broken as error:
            print(f"{name}: BROKEN: {error}\nThe logs are {folder}/*.log", flush=True)
            return 1
    shutil.rmtree(folder)
    return 0


def run_apart(name: str, programs: Path) -> int:
    return subprocess.call(
        ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, "-B",
         __file__, "--programs", programs, "--inside", name])


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--only", action="append", choices=SCENARIOS)
    parser.add_argument("--inside", choices=SCENARIOS)
    options = parser.parse_args()
    if options.inside:
        return run(options.inside, options.programs)
    names = options.only or [scenario.__name__ for scenario in USUAL]
    with ThreadPoolExecutor(AT_ONCE) as pool:
        return int(any(list(pool.map(lambda name: run_apart(name, options.programs), names))))


if __name__ == "__main__":
    sys.exit(main())
