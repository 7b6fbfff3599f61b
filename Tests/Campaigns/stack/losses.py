# SPDX-License-Identifier: Apache-2.0
"""Actions that lose a disk, and the planted faults that the campaign must notice."""

import contextlib
import sqlite3
import time

from lab.waiting import Broken
from stack.actions import WEBS, all_of, forwards_of, hold, without_power
from stack.checker import TRUTH_SECONDS, Harm, Outage
from stack.guide import DATABASE, MONITOR, commands
from stack.hosts import Host, expect
from stack.trial import Trial

# The orders that wait, at least, when a disk is destroyed.
BACKLOG = 10


def set_up_again(trial: Trial, host: Host, witness: Host, outage: Outage) -> None:
    """Gives a host with an empty disk all that it had, except its worker."""
    host.boot()
    witness.run(commands("Add a fifth host"))
    trial.truth.gateways.discard(host)
    outage.repair = time.monotonic()
    host.run(commands("Start the cluster"))
    if host.name in WEBS:
        host.run(commands("Publish the shop"))
        trial.truth.gateways.add(host)
    if host.name == DATABASE:
        host.run(commands("Add the database") + "runuser -u postgres -- psql shop <rows.sql")
    if host.name == MONITOR:
        host.run(commands("Get alerts"))


def destroy(trial: Trial, host: Host) -> None:
    stack = trial.stack
    witness = next(other for other in stack.workers if other is not host)
    expect("waiting jobs that are all on two disks", lambda: (
        queue := stack.queue(witness)).get("waiting", 0) >= BACKLOG and not queue["onOneDisk"]
        and all(len(hosts) > 1 for hosts in trial.truth.kept_copies().values()))
    if host.name == DATABASE:
        # The database's own backup. No worker runs, so it has every row.
        host.run("runuser -u postgres -- pg_dump --data-only shop >rows.sql")
    with trial.outage(host, all_of(host)) as outage:
        with without_power(trial, host):
            hold(trial, outage, f"{host.name} was destroyed")
            host.replace_disk()
        set_up_again(trial, host, witness, outage)
    expect("both shops", trial.is_whole)


def destroy_in_turn(trial: Trial, hosts: list[Host]) -> None:
    """No worker runs meanwhile, so the lost disks have confirmed orders without rows."""
    for worker in trial.stack.workers:
        worker.run("systemctl stop worker")
    for host in hosts:
        destroy(trial, host)
    with trial.outage(trial.stack.hosts[DATABASE], Harm.DATABASE):
        for worker in trial.stack.workers:
            worker.run(commands("Add the workers") if worker in hosts else "systemctl start worker")


def destroy_host(trial: Trial, host: Host) -> None:
    destroy_in_turn(trial, [host])


def destroy_holders(trial: Trial, host: Host) -> None:
    """Destroys the two holders that this host names. Only repaired copies outlast both."""
    holders = trial.stack.get(host, "/queues/orders")["holders"]
    destroy_in_turn(trial, [trial.stack.hosts[name] for name in trial.chance.sample(holders, 2)])


def wipe_after_each_well(trial: Trial, host: Host) -> None:
    """An operator who trusts "all is well" stops and wipes two hosts that have the same jobs.

    The operator sets the first host up again only if all does not get well without it.
    """
    witness = trial.stack.hosts[DATABASE]
    others = [one for one in trial.stack.hosts.values() if one is not witness]
    partner = trial.chance.choice(trial.truth.partners(host, among=others))

    def restore(wiped: Host, outage: Outage) -> None:
        set_up_again(trial, wiped, witness, outage)
        if wiped.name not in WEBS:
            wiped.run(commands("Add the workers"))

    with contextlib.ExitStack() as outages:
        away: list[tuple[Host, Outage]] = []
        for victim in host, partner:
            if not trial.becomes_well(witness, 3 * TRUTH_SECONDS):
                while away:
                    restore(*away.pop())
                if not trial.heals(witness):
                    raise Broken(f"all does not get well: {trial.stack.get(witness, '/status')}")
                # The operator's balancer needs a moment more.
                expect("the balancer", trial.visitors.are_all_ready)
            away.append((victim, outages.enter_context(trial.outage(victim, forwards_of(victim)))))
            victim.power_off(is_orderly=True)
            victim.replace_disk()
        trial.truth.expect_kept_jobs()
        while away:
            restore(*away.pop())


def lose_jobs(trial: Trial, host: Host) -> None:
    """The planted loss: acknowledges a job without doing it."""
    host.run("pingctl consume --queue orders --count 1")


def lose_copies(trial: Trial, host: Host) -> None:
    """The planted lie: deletes a host's copies of the kept jobs, without telling its node."""
    with contextlib.closing(sqlite3.connect(host.database, timeout=60)) as journal, journal:
        journal.execute("DELETE FROM job WHERE CAST(queue AS TEXT) LIKE 'kept%'")
    time.sleep(3 * TRUTH_SECONDS)
