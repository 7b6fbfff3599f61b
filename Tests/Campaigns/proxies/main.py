# SPDX-License-Identifier: Apache-2.0
"""The campaign of scripts/soak --proxies: pingd beside Caddy, haproxy and nginx."""

import argparse
import contextlib
import random
import resource
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from proxies import conduct
from proxies.application import Application
from proxies.comparison import compare
from proxies.exchanges import draw
from proxies.fronts import APPLICATION, Fronts

AT_ONCE = 12


def run_exchanges(application: Application, seeds: range) -> list[str]:
    wrong: list[str] = []
    reasons: Counter[str] = Counter()
    with ThreadPoolExecutor(AT_ONCE) as pool:
        results = pool.map(lambda seed: compare(application, draw(seed)), seeds)
        for seed, (faults, explained) in zip(seeds, results, strict=True):
            wrong += [f"seed {seed} ({draw(seed)}): {fault}" for fault in faults]
            reasons.update(explained)
    print(f"{len(seeds)} exchanges from seed {seeds[0]}")
    for reason, count in reasons.most_common():
        print(f"  {count} differ, because {reason}")
    return wrong


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--seed", type=int, default=random.randrange(10 ** 9))
    parser.add_argument("--exchanges", type=int, default=300)
    options = parser.parse_args()
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    # Private addresses have no limit of their own.
    subprocess.run(["ip", "address", "add", "203.0.113.0/24", "dev", "lo"], check=True)
    # A thousand visitors, and the application's side of their requests.
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    folder = Path(tempfile.mkdtemp(prefix="pingd-proxies-"))
    application = Application(APPLICATION)
    with contextlib.closing(Fronts(options.programs, folder)) as fronts:
        fronts.start()
        with ThreadPoolExecutor() as beside:
            slow_link = beside.submit(conduct.slow_link, application)
            seeds = range(options.seed, options.seed + options.exchanges)
            wrong = run_exchanges(application, seeds)
            wrong += conduct.run(application, fronts) + slow_link.result()
    wrong += [f"the application got a request of nobody: {line!r}" for line in application.strays]
    for fault in wrong:
        print(f"  WRONG: {fault}")
    if wrong:
        print(f"The logs are in {folder}")
        return 1
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
