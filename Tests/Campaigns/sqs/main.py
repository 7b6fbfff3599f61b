# SPDX-License-Identifier: Apache-2.0
"""The campaign of scripts/soak --sqs: real clients of Amazon SQS on three nodes."""

import argparse
import contextlib
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from sqs import clients
from sqs import frameworks
from sqs.comparison import compare
from sqs.nodes import Failure, Site


def scenarios(site: Site, options: argparse.Namespace) -> dict[str, Callable[[], None]]:
    celery = frameworks.CeleryRun(site, options.tasks, options.seed)

    def run_celery() -> None:
        celery.calm()
        celery.under_faults(options.upgrade_from)

    return {each.__name__: partial(each, site) for each in clients.SCENARIOS} | {
        "moto": partial(compare, site, range(options.seed, options.seed + options.sequences)),
        "dramatiq": partial(frameworks.dramatiq, site),
        "restart": partial(frameworks.celery_beside_a_restart, site),
        "rolling": partial(frameworks.celery_through_a_rolling_restart, site, options.timeout),
        "celery": run_celery,
    }


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 9))
    parser.add_argument("--tasks", type=int, default=200)
    parser.add_argument("--sequences", type=int, default=5)
    parser.add_argument("--timeout", type=int, default=24)
    parser.add_argument("--only", action="append")
    parser.add_argument("--upgrade-from", type=Path)
    options = parser.parse_args()
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    folder = Path(tempfile.mkdtemp(prefix="pingd-sqs-"))
    with contextlib.closing(Site(options.programs, folder)) as site:
        known = scenarios(site, options)
        if unknown := set(options.only or []) - set(known):
            parser.error(f"there is no {unknown.pop()}; use {', '.join(known)}")
        for number in (1, 2, 3):
            site.start(number)
        site.wait_for_members(1, 2, 3)
        for name in options.only or known:
            start = time.monotonic()
            try:
                known[name]()
            except Failure as failure:
                print(f"WRONG in {name}, seed {options.seed}: {failure}\nThe logs are in {folder}")
                return 1
            print(f"{name}: {time.monotonic() - start:.0f} s", flush=True)
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
