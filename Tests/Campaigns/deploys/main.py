# SPDX-License-Identifier: Apache-2.0
"""The campaign of scripts/soak --deploys: drawn applications and actions under steady requests.

Runs as root of a network namespace of its own. Four clusters run at once, two with --data-dir. They
share one round of all actions, and then draw further ones until the time is over.
"""

import argparse
import contextlib
import itertools
import multiprocessing
import os
import random
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from deploys.actions import ACTIONS, Service
from deploys.checker import Episode, violations
from deploys.fleet import Broken, Clients, Fleet, Host, expect
from lab.network import Network

CLUSTERS, INSTANCES = 4, 3
SHOWN_VIOLATIONS = 5
Action = Callable[[Service, Host], None]


def draw_actions(seed: int, cluster: int, end: float) -> Iterator[Action]:
    chance = random.Random(seed)
    for round_number in itertools.count():
        for action in chance.sample(ACTIONS, len(ACTIONS))[cluster::CLUSTERS]:
            if round_number > 0 and time.monotonic() > end:
                return
            yield action


def run_episode(service: Service, action: Action) -> list[str]:
    """Returns the promises that were broken."""
    host = service.chance.choice(service.hosts)
    episode = service.episode = Episode([f"{action.__name__.replace('_', ' ')} at {host.name}"])
    os.truncate(service.folder / "arrivals", 0)
    found = []
    with Clients([service.front.socket] * 2, pause=0.03) as results:
        try:
            expect("the first responses", lambda: results)
            action(service, host)
            service.expect_whole()
        except Broken as error:
            found.append(str(error))
    episode.results += results
    return found + list(violations(episode, service.arrivals(), INSTANCES))


def run_cluster(number: int, network: Network, options: argparse.Namespace) -> None:
    end = time.monotonic() + options.minutes * 60
    folder = Path(tempfile.mkdtemp(prefix="pingd-deploys-"))
    has_data, first = number % 2 == 1, number * (INSTANCES + 1)
    name = f"cluster {number}" + ("+data" if has_data else "")
    episodes = requests = excused = 0
    with contextlib.closing(Fleet(network, options.programs / "pingd", folder)) as fleet:
        try:
            front, *hosts = fleet.start(range(first, first + INSTANCES + 1), has_data)
            service = Service(front, hosts, has_data, f"{options.seed} {number}")
            service.expect_whole()
            for episodes, action in enumerate(draw_actions(options.seed, number, end), 1):
                # How much an episode draws can depend on timing; the next one must not.
                service.chance.seed(f"{options.seed} {number} {episodes}")
                if found := run_episode(service, action):
                    raise Broken(f"({', '.join(service.episode.words)}), {len(found)} times:\n  "
                                 + "\n  ".join(found[:SHOWN_VIOLATIONS]))
                requests += len(service.episode.results)
                excused += sum(result.status != 200 for result in service.episode.results)
        except Broken as error:
            sys.exit(f"{name}: BROKEN in episode {episodes} {error}\n  The logs are in {folder}")
        except KeyboardInterrupt:
            pass
    print(f"{name}: {episodes} episodes, {requests} requests; {excused} met a crash or a drawn 500")
    shutil.rmtree(folder)


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--minutes", type=float, required=True)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    options = parser.parse_args()
    print("seed", options.seed, flush=True)
    # Each run then ends its processes.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    network = Network(CLUSTERS * (INSTANCES + 1))
    context = multiprocessing.get_context("fork")
    runs = [context.Process(target=run_cluster, args=(number, network, options))
            for number in range(CLUSTERS)]
    for run in runs:
        run.start()
    try:
        for run in runs:
            run.join()
    except KeyboardInterrupt:
        for run in runs:
            run.join(1)
            run.terminate()
        return 130
    return 1 if any(run.exitcode for run in runs) else 0


if __name__ == "__main__":
    sys.exit(main())
