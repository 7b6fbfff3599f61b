# SPDX-License-Identifier: Apache-2.0
"""The campaign of scripts/soak --certificates: gateways that get certificates from two real CAs.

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

from certificates import scenarios
from certificates import troubles
from certificates.gateways import Broken, Site

USUAL = scenarios.USUAL | troubles.USUAL
ALL = scenarios.ALL | troubles.ALL
SCENARIOS = {scenario.__name__: scenario for scenario in ALL}
AT_ONCE = 5


def run(name: str, programs: Path, earlier: Path | None) -> int:
    folder, scenario = Path(tempfile.mkdtemp(prefix="pingd-certificates-")), SCENARIOS[name]
    with contextlib.closing(Site(programs, folder, **ALL[scenario])) as site:
        site.earlier = earlier
        try:
            print(f"{name}: {scenario(site)}", flush=True)
        except Broken as error:
            print(f"{name}: BROKEN: {error}\nThe logs are {folder}/*.log", flush=True)
            return 1
    shutil.rmtree(folder)
    return 0


def run_apart(name: str) -> int:
    return subprocess.call(
        ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, "-B",
         *sys.argv, "--inside", name])


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--only", action="append", choices=SCENARIOS)
    parser.add_argument("--inside", choices=SCENARIOS)
    parser.add_argument("--upgrade-from", type=Path)
    options = parser.parse_args()
    if options.inside:
        return run(options.inside, options.programs, options.upgrade_from)
    usual = [troubles.upgrade] if options.upgrade_from else USUAL
    names = options.only or [scenario.__name__ for scenario in usual]
    with ThreadPoolExecutor(AT_ONCE) as pool:
        return int(any(list(pool.map(run_apart, names))))


if __name__ == "__main__":
    sys.exit(main())
