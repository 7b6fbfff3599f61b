# SPDX-License-Identifier: Apache-2.0
"""Builds the guide's shop, draws the actions, and has the trial judge each."""

import argparse
import contextlib
import os
import random
import ssl
import time
from collections.abc import Iterator

from lab.campaign import chosen
from lab.workspace import workspace
from stack import earlier
from stack.actions import Action, start_pulses
from stack.catalogue import ACTIONS, LONG_FAULTS, OPENING, TROUBLES_OPENING, is_fault, is_quiet
from stack.guide import Stack
from stack.losses import lose_copies, lose_jobs
from stack.quiet import main as quiet
from stack.releases import main as releases
from stack.trial import Trial
from stack.troubles import TROUBLES
from stack.visitors import Entrance

# A run of this length has no time for illnesses, and so needs neither loop devices nor pulses.
SHORT_MINUTES = 2


def is_long(options: argparse.Namespace) -> bool:
    return options.minutes > SHORT_MINUTES or bool(options.only)


def has_only_troubles(options: argparse.Namespace) -> bool:
    """Such a run is light, so that several can wait for their alerts at once."""
    return bool(options.only) and set(options.only) <= {action.__name__ for action, _ in TROUBLES}


def build(stack: Stack) -> Entrance:
    stack.follow("Start the cluster", "Add the database", "Add the workers", "Publish the shop")
    return Entrance(443, "/ready", ssl.create_default_context(cafile=stack.files / "trusted.pem"))


def plan(options: argparse.Namespace, end: float) -> Iterator[tuple[Action, str]]:
    """Draws rounds of all actions until the time is over; at least one, or each that is named."""
    def is_wanted(action: Action) -> bool:
        return not (options.planned and is_fault(action))

    if options.plant_lie:
        yield lose_copies, "back2"
    if has_only_troubles(options):
        yield from TROUBLES_OPENING
    else:
        yield from (one for one in OPENING if is_wanted(one[0]))
        if is_long(options):
            yield start_pulses, "web1"
    if options.plant_loss:
        yield lose_jobs, "back2"
    chance = random.Random(options.seed)
    actions = [one for one in ACTIONS + (LONG_FAULTS if is_long(options) else [])
               if is_wanted(one[0]) and (not options.only or one[0].__name__ in options.only)]
    while actions:
        for action, names in chance.sample(actions, len(actions)):
            yield action, chance.choice(names)
            if time.monotonic() > end and not options.only:
                return
        if time.monotonic() > end:
            return


def run_trial(stack: Stack, options: argparse.Namespace) -> None:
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
        if is_quiet(action, name):
            trial.seen.quiet_times.append((action.__name__, begin, time.monotonic()))
        if pause := trial.pulses.longest_pause(since=begin):
            print(f"    jobs paused for {pause:.1f} s", flush=True)
        trial.judge()
        trial.truth.expect_kept_jobs()
    trial.finish()
    stack.expect_monitoring()
    print(f"nothing is wrong: {trial.summary()}")


def run(options: argparse.Namespace) -> None:
    actions = sorted({action.__name__ for action, _ in ACTIONS + LONG_FAULTS})
    if options.releases:
        chosen(options.only, releases.NAMES)
        run_stack = releases.run
    elif options.only == [quiet.NAME]:
        run_stack = quiet.run
    else:
        chosen(options.only, actions)
        run_stack = run_trial
    can_sicken = run_stack is run_trial and is_long(options) and not has_only_troubles(options)
    os.umask(0o022)
    with workspace("stack") as space, contextlib.closing(
            Stack(space.folder, options.programs, options.upgrade_from, can_sicken)) as stack:
        run_stack(stack, options)
