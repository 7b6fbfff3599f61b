# SPDX-License-Identifier: Apache-2.0
"""Starts three nodes, and runs the scenarios one after the other."""

import argparse
import time
from collections.abc import Callable
from functools import partial

from lab.campaign import chosen
from lab.waiting import Broken
from lab.workspace import workspace
from sqs import clients, frameworks
from sqs.comparison import compare
from sqs.nodes import Site


def scenarios(site: Site, options: argparse.Namespace) -> dict[str, Callable[[], None]]:
    celery = frameworks.CeleryRun(site, options.tasks, options.seed)

    def run_celery() -> None:
        celery.calm()
        celery.under_faults(options.upgrade_from)

    return {each.__name__: partial(each, site) for each in clients.SCENARIOS} | {
        "moto": partial(compare, site, range(options.seed, options.seed + options.sequences)),
        "dramatiq": partial(frameworks.dramatiq, site),
        "restart": partial(frameworks.celery_beside_a_restart, site),
        "rejected": partial(frameworks.celery_with_rejected_tasks, site),
        "rolling": partial(frameworks.celery_through_a_rolling_restart, site, options.timeout),
        "celery": run_celery,
    }


def run(options: argparse.Namespace) -> None:
    with workspace("sqs") as space:
        site = Site(space, options.pingd)
        known = scenarios(site, options)
        names = chosen(options.only, known) or known
        for number in (1, 2, 3):
            site.start(number)
        site.wait_for_members(1, 2, 3)
        for name in names:
            start = time.monotonic()
            try:
                known[name]()
            except Broken as error:
                raise Broken(f"{name}: {error}") from error
            print(f"{name}: {time.monotonic() - start:.0f} s", flush=True)
