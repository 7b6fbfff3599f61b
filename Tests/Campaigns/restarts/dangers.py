# SPDX-License-Identifier: Apache-2.0
"""What can go wrong when systemd keeps a node's listeners. Each scenario begins with no node."""

import contextlib
import http.client
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from lab.waiting import Broken, expect
from restarts.listeners import (
    API,
    APPLICATION,
    DNS,
    FORWARD,
    GOSSIP,
    LISTENERS,
    PROXY,
    PUBLIC,
    REQUESTS,
    SERVICES,
    SQS,
    Settings,
    get_members,
    get_page,
    text,
)
from restarts.machine import Machine
from stack.steady import FAILURES, RESPONSE_SECONDS, Address, WrongResponse, exchange

Requests = dict[str, Callable[[], object]]

ALL = LISTENERS | SERVICES
RESTART, KILL = "systemctl restart --no-block pingd", "systemctl kill --signal KILL pingd"
# While this file exists, systemd starts no pingd. So no outcome depends on the time of a start.
GATE = "/etc/pingd/gate"
UNIX_SOCKET = "/run/pingd/api.sock"
ASK_AS_NGINX = ("setpriv --reuid www-data --regid www-data --clear-groups "
                f"curl -fsS --unix-socket {UNIX_SOCKET} http://localhost/members")
CHECK = "/usr/bin/pingd --config /etc/pingd/pingd.yaml --check-config"
TOKEN = "token-that-may-do-all-0123456789"
# Until a port has closed, or a request has been refused; and until a port counts as silent.
CLOSE_SECONDS, REFUSAL_SECONDS, SILENCE_SECONDS = 15, 0.5, 2


def prepare(machine: Machine) -> None:
    """Gives the unit its gate, and a file of tokens as in the guide."""
    settings = machine.host.root / "etc/systemd/system/pingd.service.d/scenarios.conf"
    settings.parent.mkdir()
    settings.write_text("[Service]\nSupplementaryGroups=pingd-secrets\n"
                        f"ExecStartPre=sh -c 'while test -e {GATE}; do sleep 0.1; done'\n")
    machine.host.run(f"""groupadd --system pingd-secrets
        echo {TOKEN} >tokens; install -m 640 -g pingd-secrets tokens /etc/pingd
        systemctl daemon-reload""")


def clean_up(machine: Machine) -> None:
    machine.host.run(f"rm -f {GATE}; systemctl stop pingd.socket pingd")
    change_unit(machine)


def change_unit(machine: Machine, *lines: str) -> None:
    """Replaces an operator's drop-in."""
    drop_in = machine.host.root / "etc/systemd/system/pingd.service.d/own.conf"
    drop_in.write_text("\n".join(["[Service]", *lines, ""]))
    machine.host.run("systemctl daemon-reload")


def apply(machine: Machine, settings: Settings, verb: str = "restart") -> None:
    machine.configure(settings)
    machine.host.run(f"systemctl {verb} pingd")


def shown(machine: Machine, name: str) -> str:
    return machine.host.run(f"systemctl show --value -p {name} pingd").strip()


def open_ports() -> set[str]:
    """The addresses at which the kernel takes connections or packets, except the application's."""
    lines = subprocess.check_output(["ss", "-Hlntu"], text=True).splitlines()
    return {line.split()[4] for line in lines} - {text(APPLICATION)}


def expect_ports(*addresses: Address) -> None:
    wanted = set(map(text, addresses))
    try:
        expect("the ports", lambda: open_ports() == wanted, CLOSE_SECONDS)
    except Broken:
        raise Broken(f"open are {sorted(open_ports())} instead of {sorted(wanted)}") from None


def failure(request: Callable[[], object]) -> Exception | None:
    try:
        request()
    except FAILURES as error:
        return error
    return None


def expect_service(requests: Requests, meanwhile: Callable[[], object] = lambda: None) -> None:
    """Makes each request once, all at the same time."""
    with ThreadPoolExecutor(len(requests)) as pool:
        errors = pool.map(failure, requests.values())
        meanwhile()
        if failed := {name: error for name, error in zip(requests, errors, strict=True) if error}:
            raise Broken(f"requests failed: {failed}")


@contextlib.contextmanager
def away(machine: Machine, command: str) -> Iterator[Callable[[], None]]:
    """Ends the process, and keeps its successor out until the function that it yields is called."""
    def let_in() -> None:
        time.sleep(REFUSAL_SECONDS)
        machine.host.run(f"rm {GATE}")

    machine.host.run(f"touch {GATE}; {command}")
    expect("systemd to begin the next start", lambda: shown(machine, "SubState") == "start-pre")
    yield let_in
    expect("the successor", lambda: shown(machine, "SubState") == "running")


def expect_waiting(machine: Machine, command: str, requests: Requests) -> None:
    with away(machine, command) as let_in:
        expect_service(requests, meanwhile=let_in)


def clients_wait_during_a_restart(machine: Machine) -> None:
    apply(machine, ALL)
    # Each process must store the listeners anew.
    for _ in range(2):
        expect_waiting(machine, RESTART, REQUESTS)


def clients_wait_after_a_kill(machine: Machine) -> None:
    apply(machine, ALL)
    expect_waiting(machine, KILL, REQUESTS)


def clients_wait_with_several_threads(machine: Machine) -> None:
    """A thread's socket that is stored, but that no successor takes, would swallow clients."""
    apply(machine, ALL | {"http-threads": 3})
    many = {f"{name} {number}": one for name, one in REQUESTS.items() for number in range(6)}
    for threads in 3, 1, 2:
        machine.configure(ALL | {"http-threads": threads})
        expect_waiting(machine, RESTART, many)


def gossip_port_refuses_while_the_process_is_away(machine: Machine) -> None:
    apply(machine, ALL)
    for command in RESTART, KILL:
        with away(machine, command) as let_in:
            expect_ports(API, PROXY, PUBLIC, SQS, FORWARD, DNS)
            let_in()


def stop_refuses_clients(machine: Machine) -> None:
    apply(machine, ALL)
    machine.host.run("systemctl stop pingd")
    expect_ports()


def wrong_setting_leaves_no_open_port(machine: Machine) -> None:
    """The settings fail at different steps of the start."""
    for wrong in ({"no-such-setting": 1}, {"http-token-file": "/etc/pingd/missing"},
                  {"data-dir": "/etc/pingd/read-only"}, {"sqs": text(APPLICATION)}):
        apply(machine, ALL)
        machine.configure(ALL | wrong)
        if machine.host.attempt("systemctl restart pingd").returncode == 0:
            raise Broken(f"pingd starts with {wrong}")
        expect_ports()
    machine.configure(ALL)
    expect("systemd to start pingd again", lambda: shown(machine, "SubState") == "running")
    expect_service(REQUESTS)


def step_that_fails_before_pingd_refuses_until_it_is_mended(machine: Machine) -> None:
    late = "/etc/pingd/late"
    for line, repair in ((f"LoadCredential=late:{late}", f"touch {late}"),
                         (f"EnvironmentFile={late}", f"touch {late}"),
                         (f"ExecStartPre=test -e {late}", f"touch {late}"),
                         (f"ExecStartPre=sh -c \"test -e {late} || kill -9 0\"", f"touch {late}"),
                         ("SupplementaryGroups=late", "groupadd --system late")):
        change_unit(machine)
        apply(machine, ALL)
        machine.host.run(f"rm -f {late}")
        change_unit(machine, line)
        if machine.host.attempt("systemctl restart pingd").returncode == 0:
            raise Broken(f"pingd starts with {line}")
        expect_ports()
        machine.host.run(repair)
        expect(f"a start with {line}", lambda: shown(machine, "SubState") == "running")
        expect_service(REQUESTS)


def stop_ends_the_starts_that_fail(machine: Machine) -> None:
    change_unit(machine, "ExecStartPre=false")
    machine.host.attempt("systemctl start pingd")
    expect("the starts to be repeated", lambda: is_retrying(machine))
    machine.host.run("systemctl stop pingd")
    expect("the starts to end", lambda: not is_retrying(machine))


def stop_during_a_step_before_pingd_lasts(machine: Machine) -> None:
    change_unit(machine, "ExecStartPre=sleep 600")
    machine.host.run("systemctl restart --no-block pingd")
    expect("the step", lambda: shown(machine, "SubState") == "start-pre")
    machine.host.run("systemctl stop pingd")
    expect("the starts to end", lambda: not is_retrying(machine))
    if (state := shown(machine, "ActiveState")) not in ("failed", "inactive"):
        raise Broken(f"pingd is {state} after its stop")


def is_retrying(machine: Machine) -> bool:
    return machine.host.attempt("systemctl is-active pingd-retry").returncode == 0


def check_before_the_start_lets_the_node_return(machine: Machine) -> None:
    change_unit(machine, f"ExecStartPre={CHECK}")
    apply(machine, ALL)
    if "(pingd) has" not in (report := machine.host.run(CHECK)) or "(systemd)" in report:
        raise Broken(f"the check does not name the running node: {report[:400]}")
    for command in RESTART, KILL:
        expect_waiting(machine, command, REQUESTS)


def removed_listeners_close_at_a_restart(machine: Machine) -> None:
    apply(machine, ALL)
    apply(machine, SERVICES)
    expect_ports(GOSSIP, API)


def reload_closes_and_stores_forwards(machine: Machine) -> None:
    added = (FORWARD[0], FORWARD[1] + 1)
    apply(machine, SERVICES | {"forward": {text(FORWARD): "raw"}})
    apply(machine, SERVICES | {"forward": {text(added): "raw"}}, "reload")
    expect_ports(GOSSIP, API, added)
    expect_waiting(machine, KILL, {"added forward": partial(get_page, added)})
    expect_ports(GOSSIP, API, added)


def change_to_loopback_takes_effect(machine: Machine) -> None:
    listeners = {"http": API, "public-listen": PUBLIC, "sqs": SQS, "dns": DNS}
    for host in "0.0.0.0", API[0], "0.0.0.0":
        addresses = {name: (host, port) for name, (_, port) in listeners.items()}
        apply(machine, ALL | {"http-insecure": True}
              | {name: text(address) for name, address in addresses.items()})
        expect_ports(GOSSIP, PROXY, FORWARD, *addresses.values())
        expect_service(REQUESTS)


def unix_socket_outlasts_a_restart(machine: Machine) -> None:
    change_unit(machine, "User=www-data", "DynamicUser=no", "RuntimeDirectoryPreserve=restart")
    apply(machine, {"http": f"unix:{UNIX_SOCKET}"})
    request = partial(machine.host.run, ASK_AS_NGINX)
    for command in RESTART, KILL:
        expect_waiting(machine, command, {"API": request})
        request()


def unix_socket_is_reached_by_the_user_of_the_unit(machine: Machine) -> None:
    change_unit(machine, "User=www-data")
    for _ in range(2):
        apply(machine, {"http": f"unix:{UNIX_SOCKET}"})
        machine.host.run(ASK_AS_NGINX)


def socket_unit_starts_the_node(machine: Machine) -> None:
    machine.configure({name: value for name, value in ALL.items() if name != "http"})
    machine.host.run("systemctl start pingd.socket")
    expect_service({"API": get_members})
    expect("pingd to be ready", lambda: shown(machine, "SubState") == "running")
    for command in RESTART, KILL:
        expect_waiting(machine, command, REQUESTS)


def socket_unit_works_with_the_address_of_the_guide(machine: Machine) -> None:
    machine.host.run("systemctl start pingd.socket")
    apply(machine, {"http": f"0.0.0.0:{API[1]}", "http-token-file": "/etc/pingd/tokens"})
    requests: Requests = {host: partial(get_self, (host, API[1]), RESPONSE_SECONDS)
                          for host in (API[0], machine.host.address)}
    expect_service(requests)
    for command in RESTART, KILL:
        expect_waiting(machine, command, requests)


def get_self(address: Address, timeout: float) -> None:
    """Succeeds only if the API is at that address."""
    with contextlib.closing(http.client.HTTPConnection(*address, timeout)) as connection:
        if b'"incarnation"' not in exchange(connection, "/self", None,
                                            {"Authorization": f"Bearer {TOKEN}"}):
            raise WrongResponse("another server has answered")


SCENARIOS = [
    clients_wait_during_a_restart, clients_wait_after_a_kill, clients_wait_with_several_threads,
    gossip_port_refuses_while_the_process_is_away, stop_refuses_clients,
    wrong_setting_leaves_no_open_port, check_before_the_start_lets_the_node_return,
    step_that_fails_before_pingd_refuses_until_it_is_mended, stop_ends_the_starts_that_fail,
    stop_during_a_step_before_pingd_lasts,
    removed_listeners_close_at_a_restart,
    reload_closes_and_stores_forwards, change_to_loopback_takes_effect,
    unix_socket_outlasts_a_restart, unix_socket_is_reached_by_the_user_of_the_unit,
    socket_unit_starts_the_node, socket_unit_works_with_the_address_of_the_guide,
]
