# SPDX-License-Identifier: Apache-2.0
"""The guide's stack as the last release, 0.4.0, can run it, and its upgrade node by node."""

import re
import time
from collections.abc import Iterator

import actions
from actions import Action
from guide import Stack
from hosts import NAMES, Broken, Host
from trial import Trial


def adapt(stack: Stack) -> None:
    """That release cannot give a service its own ports."""
    web = stack.files / "web.yaml"
    web.write_text(re.sub(r"service-register: .*", "service-register: 127.0.0.1/32", web.read_text()))


def upgrade(trial: Trial, host: Host) -> None:
    before = trial.stack.get(host, "/self")["version"]
    is_worker = host in trial.stack.workers
    if is_worker:
        # Jobs pile up, which the new program must find in the old one's journal.
        host.run("systemctl stop worker; sleep 5")
    actions.upgrade(trial, host)
    if is_worker:
        host.run("systemctl start worker")
    if trial.stack.get(host, "/self")["version"] == before:
        raise Broken(f"{host.name} still runs {before}")
    time.sleep(5)


def plan(trial: Trial) -> Iterator[tuple[Action, str]]:
    """Upgrades the hosts in a drawn order, and replaces the key in each mixture of versions."""
    yield actions.add_fifth_host, "back3"
    yield actions.add_alerts, "back2"
    trial.stack.offer("pingd-new")
    for name in trial.chance.sample(NAMES, len(NAMES)):
        yield upgrade, name
        yield actions.rotate_keys, trial.chance.choice(NAMES)
    yield actions.deploy, "web1"
