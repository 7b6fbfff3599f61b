# SPDX-License-Identifier: Apache-2.0
"""The package replaces a release, or the release returns. Each scenario begins with no node."""

from concurrent.futures import ThreadPoolExecutor
from functools import partial

from lab.node import new_key
from lab.waiting import Broken, check, expect
from lab.workspace import Process
from restarts.dangers import (
    ALL,
    SILENCE_SECONDS,
    apply,
    clean_up,
    expect_service,
    failure,
    get_self,
    open_ports,
    shown,
)
from restarts.listeners import (
    DNS,
    FORWARD,
    GOSSIP,
    LISTENERS,
    PROXY,
    PUBLIC,
    SERVICES,
    SQS,
    Settings,
    get_members,
    text,
)
from restarts.machine import Machine


def stopped_release_starts_after_an_upgrade(machine: Machine) -> None:
    machine.install("pingd-old")
    try:
        apply(machine, {"data-dir": "/var/lib/pingd/upgraded"})
        machine.host.run("systemctl stop pingd")
    finally:
        machine.install("pingd-new")
    machine.host.run("systemctl start pingd")
    expect_service({"API": get_members})


def upgrade_without_a_key_is_stopped(machine: Machine) -> None:
    """Until the step that it prints is done; then the cluster is upgraded node by node."""
    def start_peer(*flags: str) -> Process:
        peer = machine.start("peer", [
            str(machine.packages.folder / "pingd-old"), "--name", "peer", "--bind",
            "127.0.0.1:7950", "--http", "127.0.0.1:8950", "--join", text(GOSSIP), *flags])
        machine.host.run("pingctl wait --members 2 --timeout 30s")
        return peer

    machine.install("pingd-old")
    # As the release is installed: the unit has no data directory that would remember the peer.
    (machine.host.root / "etc/pingd/pingd.yaml").write_text(f"bind: {text(GOSSIP)}\n")
    machine.host.run("rm -rf /var/lib/pingd/*; systemctl start pingd")
    peer, pid, key = start_peer(), shown(machine, "MainPID"), new_key()
    try:
        expect("the unit's status", lambda: "2 of 2" in shown(machine, "StatusText"))
        machine.packages.offer("pingd-new")
        upgrade = machine.host.attempt("apt install ./pingd_")
        check(upgrade.returncode and "PINGD_KEY" in upgrade.stderr, f"not stopped: {upgrade}")
        check(shown(machine, "MainPID") == pid, "the node was restarted")
        machine.host.run(f"(umask 077; echo PINGD_KEY={key} >/etc/pingd/pingd.env)")
        check(machine.host.attempt("apt install ./pingd_").returncode, "upgraded before a restart")
        peer.end()
        machine.host.run("systemctl restart pingd")
        peer = start_peer("--key", key)
        machine.install("pingd-new")
        machine.host.run("pingctl wait --members 2 --timeout 60s\n"
                         "pingctl send --to peer --wait delivered hello")
    finally:
        peer.end()
        machine.host.run("systemctl stop pingd; rm -rf /etc/pingd/pingd.env /var/lib/pingd/*")


def open_secret_keeps_the_release_running(machine: Machine) -> None:
    machine.install("pingd-old")
    machine.host.run("install -m 644 /etc/pingd/tokens /etc/pingd/open")
    apply(machine, {"http-token-file": "/etc/pingd/open", "data-dir": "/var/lib/pingd/open"})
    pid = shown(machine, "MainPID")
    machine.install("pingd-new")
    check(shown(machine, "MainPID") == pid, "the node was restarted")
    machine.host.run("chgrp pingd-secrets /etc/pingd/open; chmod 640 /etc/pingd/open\n"
                     "systemctl restart pingd")


def go_back(machine: Machine, settings: Settings, has_own_unit: bool) -> str:
    """Returns what became of the release."""
    settings = settings | {"http-token-file": "/etc/pingd/tokens"}
    apply(machine, settings)
    # The release cannot open a newer journal. This folder stands for the restored backup.
    machine.configure(settings | {"data-dir": "/var/lib/pingd/restored"})
    if has_own_unit:
        machine.install("pingd-old")
    else:
        machine.host.attempt("ln -sf /srv/programs/pingd-old /usr/bin/pingd\n"
                             "systemctl restart pingd")
    # A start that has failed may have changed what the next one gets.
    starts = int(shown(machine, "NRestarts"))
    expect("the release to run, or to fail twice", lambda: shown(machine, "SubState") == "running"
           or int(shown(machine, "NRestarts")) > starts + 1)
    others = [PROXY, PUBLIC, SQS, FORWARD, DNS]
    with ThreadPoolExecutor(len(others)) as pool:
        errors = pool.map(failure, [partial(get_self, one, SILENCE_SECONDS) for one in others])
        if exposed := [text(one) for one, error in zip(others, errors, strict=True) if not error]:
            raise Broken(f"the release serves its API at {exposed}")
    outcome = ("starts" if shown(machine, "SubState") == "running"
               else f"does not start, with {len(open_ports())} ports open")
    # The present unit may pass flags that the release does not understand.
    if has_own_unit:
        machine.host.run("systemctl stop pingd; systemctl start pingd")
    return outcome


def going_back_exposes_nothing(machine: Machine) -> None:
    """Without `http`, a release serves its API at a passed socket, if there is only one."""
    public = {name: LISTENERS[name] for name in ("public-listen", "publish")}
    for name, settings in ("all listeners", ALL), ("a site", SERVICES | public), ("the API", {}):
        for has_own_unit in False, True:
            try:
                outcome = go_back(machine, settings, has_own_unit)
            finally:
                clean_up(machine)
                machine.install("pingd-new")
            print(f"    with {name} and {'its own' if has_own_unit else 'the present'} unit, "
                  f"{machine.packages.release} {outcome}", flush=True)


WITH_RELEASE = [stopped_release_starts_after_an_upgrade, upgrade_without_a_key_is_stopped,
                open_secret_keeps_the_release_running, going_back_exposes_nothing]
