# SPDX-License-Identifier: Apache-2.0
"""The guide's stack as the last release, 0.4.0, can run it, and its upgrade node by node.

That release has its certificate in a file. It has no queues, so its shop sends each order to a
consumer at one worker. Each upgraded host moves to the queue, while the others go on as before.
"""

import re
import shutil
import subprocess
import time
from collections.abc import Iterator

import actions
from actions import WEBS, WORKERS, Action
from guide import REPOSITORY, Stack
from hosts import NAMES, SITE, Broken, Host, expect
from trial import Trial

# A file of the guide, a pattern in it, and what that release needs there.
CHANGES = [
    ("web.yaml", r"service-register: .*", "service-register: 127.0.0.1/32"),
    ("web.yaml", r"public-acme: .*", "public-cert: /srv/site.pem"),
    ("web.yaml", r"public-acme-secret-file: .*", ""),
    ("web.yaml", r"public-acme-directory: .*\npublic-acme-ca: .*", ""),
    ("tokens", "queue=orders", "read,send"),
    ("worker.service", "--queue orders", "orders --no-pings"),
    ("worker.yaml", r"\Z", "delivery-attempts: 1000\n"),
    ("shop.py", r'/queues/orders/jobs", json=\{',
     '/send", json={"to": {"meta": {"role": "worker"}, "owner": order["id"]}, '
     '"durable": True, "follow": True, '),
]


def adapt(stack: Stack) -> None:
    site, trusted = stack.files.parent / "site.pem", stack.files / "trusted.pem"
    key = subprocess.check_output(
        ["openssl", "req", "-x509", "-nodes", "-days", "90", "-subj", f"/CN={SITE}", "-addext",
         f"subjectAltName=DNS:{SITE}", "-keyout", "-", "-out", trusted], stderr=subprocess.DEVNULL)
    site.write_bytes(trusted.read_bytes() + key)
    stack.omitted.append("until pingctl certificates; do sleep 5; done")
    shutil.copy(stack.files / "worker.service", stack.files / "queue-worker.service")
    for name, pattern, replacement in CHANGES:
        text, count = re.subn(pattern, replacement, (stack.files / name).read_text())
        if count != 1:
            raise Broken(f"{name} has {pattern} {count} times")
        (stack.files / name).write_text(text)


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


def move_to_queue(trial: Trial, host: Host) -> None:
    """A worker's host keeps its consumer, for the shops that are not upgraded yet."""
    if host.name in WEBS:
        shutil.copy(REPOSITORY / "docs/guide/shop.py", trial.stack.files)
        actions.deploy(trial, host)
    else:
        host.run("install -m 644 queue-worker.service /etc/systemd/system\n"
                 "systemctl enable --now queue-worker")


def check_mixture(trial: Trial, host: Host) -> None:
    """Orders wait on two upgraded nodes. The other nodes have no queues, and have not crashed."""
    stack = trial.stack
    version = stack.get(host, "/self")["version"]
    new = [one for one in stack.hosts.values() if stack.get(one, "/self")["version"] == version]
    workers = [one for one in new if one in stack.workers]
    for worker in workers:
        worker.run("systemctl stop queue-worker")
    expect("an order on two disks", lambda: (
        queue := stack.queue(host)).get("waiting") and not queue["onOneDisk"])
    holders = stack.get(host, "/queues/orders")["holders"]
    for worker in workers:
        worker.run("systemctl start queue-worker")
    for old in set(stack.hosts.values()) - set(new):
        restarts = int(old.run("systemctl show --value -p NRestarts pingd"))
        if old.name in holders or stack.queue(old) or restarts:
            raise Broken(f"{old.name} has restarted {restarts} times; the holders are {holders}")


def plan(trial: Trial) -> Iterator[tuple[Action, str]]:
    """Upgrades the hosts in a drawn order, and replaces the key in each mixture of versions."""
    yield actions.add_fifth_host, "back3"
    yield actions.add_alerts, actions.MONITOR
    trial.stack.offer("pingd-new")
    # A worker and a shop come first, so that three mixtures have a queue in use.
    first = [trial.chance.choice(WORKERS), trial.chance.choice(WEBS)]
    rest = [name for name in trial.chance.sample(NAMES, len(NAMES)) if name not in first]
    for name in first + rest:
        yield upgrade, name
        yield move_to_queue, name
        if name != first[0]:
            yield check_mixture, name
        yield actions.rotate_keys, trial.chance.choice(NAMES)
