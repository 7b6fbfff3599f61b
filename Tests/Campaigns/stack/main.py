# SPDX-License-Identifier: Apache-2.0
"""The campaign of scripts/soak --stack: the guide's shop under planned work and faults.

Runs as root, in a network namespace of its own, which is the router between the hosts.
"""

import argparse
import contextlib
import os
import random
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from stack import earlier
from stack.actions import Action, start_pulses
from stack.catalogue import ACTIONS, OPENING, is_fault, is_quiet
from stack.guide import Stack
from stack.hosts import Broken
from stack.illnesses import ILLNESSES
from stack.losses import lose_copies, lose_jobs
from stack.trial import Trial
from stack.visitors import Entrance

# A run of this length has no time for illnesses, and so needs neither loop devices nor pulses.
SHORT_MINUTES = 2


def is_long(options: argparse.Namespace) -> bool:
    return options.minutes > SHORT_MINUTES or bool(options.only)


def build(stack: Stack) -> Entrance:
    stack.follow("Start the cluster", "Add the database", "Add the workers", "Publish the shop")
    return Entrance(443, "/ready", ssl.create_default_context(cafile=stack.files / "trusted.pem"))


def plan(options: argparse.Namespace, end: float) -> Iterator[tuple[Action, str]]:
    """Draws rounds of all actions until the time is over; at least one, or each that is named."""
    def is_wanted(action: Action) -> bool:
        return not (options.planned and is_fault(action))

    if options.plant_lie:
        yield lose_copies, "back2"
    yield from (one for one in OPENING if is_wanted(one[0]))
    if is_long(options):
        yield start_pulses, "web1"
    if options.plant_loss:
        yield lose_jobs, "back2"
    chance = random.Random(options.seed)
    actions = [one for one in ACTIONS + (ILLNESSES if is_long(options) else [])
               if is_wanted(one[0]) and (not options.only or one[0].__name__ in options.only)]
    while actions:
        for action, names in chance.sample(actions, len(actions)):
            yield action, chance.choice(names)
            if time.monotonic() > end and not options.only:
                return
        if time.monotonic() > end:
            return


def run(stack: Stack, options: argparse.Namespace) -> None:
    end = time.monotonic() + options.minutes * 60
    stack.boot()
    trial = Trial(stack, build(stack), options.seed)
    for action, name in earlier.plan(trial) if options.upgrade_from else plan(options, end):
        print(f"{time.monotonic():.2f} {name}: {action.__name__}", flush=True)
        begin = time.monotonic()
        if is_fault(action):
            trial.seen.first_fault = min(trial.seen.first_fault, begin)
        action(trial, stack.hosts[name])
        trial.expect_health()
        is_database_away = any(
            stop.has_database and stop.begin > begin for stop in trial.seen.released_stops)
        if is_quiet(action, name) and not is_database_away:
            trial.seen.quiet_times.append((action.__name__, begin, time.monotonic()))
        if pause := trial.pulses.longest_pause(since=begin):
            print(f"    jobs paused for {pause:.1f} s", flush=True)
        trial.judge()
        trial.truth.expect_kept_jobs()
    trial.finish()
    stack.expect_monitoring()
    print(f"nothing is wrong: {trial.summary()}")


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--minutes", type=float, required=True)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    parser.add_argument("--upgrade-from", type=Path)
    parser.add_argument("--plant-loss", action="store_true")
    parser.add_argument("--plant-lie", action="store_true")
    parser.add_argument("--planned", action="store_true")
    parser.add_argument("--only", action="append",
                        choices=sorted({action.__name__ for action, _ in ACTIONS + ILLNESSES}))
    options = parser.parse_args()
    print("seed", options.seed, flush=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.umask(0o022)
    folder, status = Path(tempfile.mkdtemp(prefix="pingd-stack-")), 0
    stack = Stack(folder, options.programs, options.upgrade_from, can_sicken=is_long(options))
    with contextlib.closing(stack):
        try:
            run(stack, options)
        except (Broken, subprocess.TimeoutExpired) as error:
            print(f"BROKEN: {error}\nThe logs are {folder}/*/log", flush=True)
            return 1
        except KeyboardInterrupt:
            status = 130
    shutil.rmtree(folder)
    return status


if __name__ == "__main__":
    sys.exit(main())
