# SPDX-License-Identifier: Apache-2.0
"""Planned work and faults. Each action repairs what it breaks, or leaves that to systemd."""

import contextlib
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from lab.waiting import Broken
from stack.checker import (
    ALERT_SECONDS,
    CRASH_SECONDS,
    JOB_SECONDS,
    KEPT_ALERT_SECONDS,
    SILENCE_SECONDS,
    TRUTH_SECONDS,
    VISITOR_SECONDS,
    Harm,
    Outage,
)
from stack.guide import DATABASE, MONITOR, commands
from stack.hosts import NAMES, SITE, Host, expect
from stack.trial import Trial

Action = Callable[[Trial, Host], None]
WEBS, WORKERS = NAMES[:2], NAMES[2:]
OBSERVER_PORT = 8950


def forwards_of(host: Host) -> Harm:
    return Harm.DATABASE if host.name == DATABASE else Harm.WORKER


def all_of(host: Host) -> Harm:
    return Harm.GATEWAY | Harm.SHOP if host.name in WEBS else forwards_of(host)


def hold(trial: Trial, outage: Outage, breach: str, notice: float = SILENCE_SECONDS) -> None:
    """Lets a fault last: a moment, or until well after the cluster must have noticed it."""
    outage.breach, outage.held = breach, time.monotonic()
    outage.noticed = outage.held + notice
    is_brief = trial.chance.random() < 0.25
    time.sleep(trial.chance.uniform(1, 5) if is_brief else notice + trial.chance.uniform(4, 10))
    outage.repair = time.monotonic()


def kill(trial: Trial, host: Host, unit: str, harm: Harm) -> None:
    with trial.outage(host, harm) as outage:
        host.run(f"systemctl kill --signal KILL --kill-whom main {unit}")
        outage.repair = time.monotonic()
        outage.noticed = outage.repair + CRASH_SECONDS
        time.sleep(1)
        expect(f"systemd to restart {unit}",
               lambda: host.attempt(f"systemctl is-active {unit}").returncode == 0)


@contextlib.contextmanager
def frozen(trial: Trial, host: Host, unit: str, harm: Harm) -> Iterator[Outage]:
    with trial.outage(host, harm) as outage:
        host.run(f"systemctl kill --signal STOP {unit}")
        outage.is_suspended = unit == "pingd"
        yield outage
        # The watchdog may have ended it, and its new start was then the repair.
        host.attempt(f"systemctl kill --signal CONT {unit}")
        shown = host.attempt(f"systemctl show --value -p ExecMainStartTimestampMonotonic {unit}")
        if (start := int(shown.stdout) / 1e6) > outage.begin:
            outage.repair = min(outage.repair, start)


def freeze(trial: Trial, host: Host, unit: str, harm: Harm) -> None:
    with frozen(trial, host, unit, harm) as outage:
        hold(trial, outage, f"{unit} was frozen at {host.name}")


@contextlib.contextmanager
def cut(trial: Trial, host: Host, peers: list[str]) -> Iterator[None]:
    ends = [str(host.number), ",".join(str(NAMES.index(peer)) for peer in peers)]
    for direction in (ends, ends[::-1]):
        trial.stack.network.impair("cut", direction, "both", "drop", 0)
    yield
    trial.stack.network.mend("cut")


@contextlib.contextmanager
def without_power(trial: Trial, host: Host) -> Iterator[None]:
    trial.stack.network.add_rule("power", f"ip saddr {host.address} drop")
    host.power_off()
    yield
    trial.stack.network.mend("power")


@contextlib.contextmanager
def edited_shop(trial: Trial, line: str) -> Iterator[None]:
    path = trial.stack.files / "shop.py"
    source = path.read_text()
    path.write_text(f"{source}{line}\n")
    yield
    path.write_text(source)


def shops(host: Host) -> list[str]:
    units = host.run("systemctl list-units --plain --no-legend --state running 'shop@*'")
    return [line.split()[0] for line in units.splitlines()]


def deploy(trial: Trial, host: Host) -> None:
    version = next(trial.versions)
    host.run(commands("Deploy").replace("v2", version))
    expect("the old version to end", lambda: shops(host) == [f"shop@{version}.service"])
    expect("a visitor to get the new version", lambda: any(
        request.text == f"shop {version}" for request in trial.seen.requests[-100:]))


def roll_back(trial: Trial, host: Host) -> None:
    if shops(host) == ["shop@v1.service"]:
        deploy(trial, host)
    host.run(commands("Roll back"))
    expect("the first version alone", lambda: shops(host) == ["shop@v1.service"])


def retire(trial: Trial) -> None:
    trial.stack.follow("Retire a host")
    witness = trial.stack.hosts[MONITOR]
    expect("the host to be forgotten", lambda: len(NAMES) - 1 == len(
        trial.stack.get(witness, "/members").get("members", [])))


def rejoin(host: Host) -> None:
    host.run("systemctl enable --now pingd worker")


def retire_fifth_host(trial: Trial, host: Host) -> None:
    """The host returns afterwards, because the other actions need it."""
    with trial.outage(host, Harm.NONE):
        retire(trial)
        rejoin(host)


def deploy_what_cannot_start(trial: Trial, host: Host) -> None:
    before = shops(host)
    with edited_shop(trial, "import missing_module"):
        result = host.attempt(commands("Deploy").replace("v2", next(trial.versions)))
    if result.returncode == 0 or shops(host) != before:
        raise Broken(f"the deploy exited with {result.returncode}, and left {shops(host)}")


def update_so_that_none_starts(trial: Trial, host: Host) -> None:
    """Updates the web hosts in place, each only if all is well; that must halt at the first."""
    unit = shops(host)[0]
    program = f"/opt/shop/{unit.removeprefix('shop@').removesuffix('.service')}/shop.py"
    with trial.outage(host, Harm.NONE) as outage:
        host.run(f"echo 'import missing_module' >>{program}; systemctl stop {unit}")
        outage.breach, outage.held = f"the shop could not start at {host.name}", time.monotonic()
        host.run(f"systemctl start --no-block {unit}")
        gate = host.attempt(f"pingctl wait --well --timeout {3 * TRUTH_SECONDS}s")
        if gate.returncode == 0:
            raise Broken(f"the update went on, though the shop cannot start at {host.name}")
        expect("the supervisor to try again", lambda: 1 < int(
            host.run(f"systemctl show --value -p NRestarts {unit}")))
        outage.repair = time.monotonic()
        host.run(f"sed -i '$d' {program}; systemctl reset-failed {unit}")
        expect("the shop to start", lambda: host.attempt(f"systemctl start {unit}").returncode == 0)


def observe(trial: Trial, host: Host) -> None:
    """The healthy stack must be well from outside too."""
    keyring = "--keyring /var/lib/pingd/keyring"
    host.run(f"systemd-run --unit observer pingd --observe web1 --observe-interval 1s {keyring} "
             f"--http 127.0.0.1:{OBSERVER_PORT}")
    for command in (f"status --url http://127.0.0.1:{OBSERVER_PORT}", f"inspect web1 {keyring}"):
        try:
            expect("all to be well",
                   lambda command=command: host.attempt(f"pingctl {command}").returncode == 0)
        except Broken:
            host.run(f"pingctl {command}")
    host.run("systemctl stop observer")


def reload(trial: Trial, host: Host) -> None:
    host.run("openssl rand -hex 32 >>/etc/pingd/tokens; systemctl reload pingd")


def rotate_keys(trial: Trial, host: Host) -> None:
    host.run(commands("Replace the key"))


def add_fifth_host(trial: Trial, host: Host) -> None:
    trial.stack.add_fifth_host()


def add_alerts(trial: Trial, host: Host) -> None:
    host.run(commands("Get alerts"))


def start_pulses(trial: Trial, host: Host) -> None:
    trial.pulses.start()


def reboot(trial: Trial, host: Host) -> None:
    before = shops(host)
    with trial.outage(host, forwards_of(host)):
        host.power_off(is_orderly=True)
        host.boot()
    expect(f"{before} to run again", lambda: shops(host) == before)


def restart_worker(trial: Trial, host: Host) -> None:
    host.run("systemctl restart worker")


def drain(trial: Trial, host: Host) -> None:
    """Takes a web host's shop and its part of the queue out, as before maintenance."""
    host.run("pingctl services drain shop; pingctl queues drain")
    time.sleep(SILENCE_SECONDS)
    host.run("pingctl services resume shop; pingctl queues resume")


@contextlib.contextmanager
def shown_fault(trial: Trial, host: Host, harm: Harm, allowed_delay: float) -> Iterator[Outage]:
    """A fault that every node's status must show in time; `outlast` lets it take longer."""
    with trial.outage(host, harm) as outage:
        outage.allowed_delay = allowed_delay
        yield outage


def outlast(outage: Outage) -> None:
    time.sleep(outage.allowed_delay + 5)
    outage.repair = time.monotonic()


def stop_all_shops(trial: Trial, host: Host) -> None:
    units = {web: shops(web)[0] for web in trial.stack.webs}
    with shown_fault(trial, host, Harm.SITE, VISITOR_SECONDS) as outage:
        for web, unit in units.items():
            web.run(f"systemctl stop {unit}")
        outlast(outage)
        for web, unit in units.items():
            web.run(f"systemctl start {unit}")
        expect("both shops", trial.is_whole)


def stop_all_workers(trial: Trial, host: Host) -> None:
    with shown_fault(trial, host, Harm.NONE, JOB_SECONDS) as outage:
        for worker in trial.stack.workers:
            worker.run("systemctl stop worker")
        outlast(outage)
        for worker in trial.stack.workers:
            worker.run("systemctl start worker")


def offer_certificate(trial: Trial, host: Host, seconds: int) -> None:
    """Gives a gateway a file for the site that expires then, and that the visitors trust."""
    settings = "/etc/pingd/pingd.yaml"
    certificate = host.run(f"""rm -rf /etc/pingd/own; mkdir /etc/pingd/own; cd /etc/pingd/own
        printf '%s\\n' [ca] default_ca=own [own] database=index new_certs_dir=. rand_serial=yes \\
            default_md=sha256 copy_extensions=copy policy=names [names] commonName=supplied >config
        touch index
        openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout privkey.pem \\
            -subj /CN={SITE} -addext subjectAltName=DNS:{SITE} -out request
        openssl ca -batch -notext -config config -selfsign -keyfile privkey.pem -in request \\
            -startdate $(date -ud '-1 day' +%Y%m%d%H%M%SZ) \\
            -enddate $(date -ud '{seconds} seconds' +%Y%m%d%H%M%SZ) -out fullchain.pem
        chgrp pingd-secrets *.pem; chmod 640 *.pem; cat fullchain.pem""")
    trial.visitors.trust(certificate)
    with shown_fault(trial, host, Harm.GATEWAY, VISITOR_SECONDS + max(seconds, 0)) as outage:
        host.run(f"echo 'public-cert: /etc/pingd/own' >>{settings}; systemctl reload pingd || true")
        outlast(outage)
        host.run(f"sed -i '/^public-cert:/d' {settings}; systemctl reload pingd")
        expect("both shops", trial.is_whole)


def expire_certificate(trial: Trial, host: Host) -> None:
    offer_certificate(trial, host, seconds=8)


def fail_reload(trial: Trial, host: Host) -> None:
    """The node refuses a certificate that has expired, and serves the ordered one."""
    offer_certificate(trial, host, seconds=-60)


def deploy_what_fails_orders(trial: Trial, host: Host) -> None:
    """This version passes its check, so only the responses can tell the doctor."""
    with trial.outage(host, Harm.ORDERS):
        with edited_shop(trial, "del NODE"):
            deploy(trial, host)
        time.sleep(SILENCE_SECONDS)
        deploy(trial, host)


def kill_node(trial: Trial, host: Host) -> None:
    kill(trial, host, "pingd", all_of(host))


def kill_shop(trial: Trial, host: Host) -> None:
    kill(trial, host, shops(host)[0], Harm.SHOP)


def kill_worker(trial: Trial, host: Host) -> None:
    kill(trial, host, "worker", Harm.NONE)


def crash_node(trial: Trial, host: Host) -> None:
    """Unlike `kill_node`, keeps systemd from starting the node again."""
    with trial.outage(host, all_of(host)) as outage:
        host.run("systemctl kill --signal KILL --kill-whom main pingd; systemctl stop pingd")
        hold(trial, outage, f"the node of {host.name} had crashed", CRASH_SECONDS)
        host.run("systemctl start pingd")


def stop_for_a_while(trial: Trial, hosts: list[Host], unit: str) -> None:
    """A mere stop: `Truth` sees by itself which promises that breaks."""
    with contextlib.ExitStack() as outages:
        for host in hosts:
            outages.enter_context(trial.outage(host, forwards_of(host)))
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda host: host.run(f"systemctl stop {unit}"), hosts))
        time.sleep(3 * TRUTH_SECONDS)
        for host in hosts:
            host.run(f"systemctl start {unit}")


def stop_node(trial: Trial, host: Host) -> None:
    stop_for_a_while(trial, [host], "pingd")


def stop_shop(trial: Trial, host: Host) -> None:
    stop_for_a_while(trial, [host], shops(host)[0])


def stop_holders(trial: Trial, host: Host) -> None:
    """Stops two workers' nodes at once that have both copies of some jobs."""
    partners = trial.truth.partners(host, among=trial.stack.workers)
    stop_for_a_while(trial, [host, trial.chance.choice(partners)], "pingd")


def freeze_node(trial: Trial, host: Host) -> None:
    freeze(trial, host, "pingd", all_of(host))


def freeze_shop(trial: Trial, host: Host) -> None:
    freeze(trial, host, shops(host)[0], Harm.SHOP)


def freeze_shop_until_alert(trial: Trial, host: Host) -> None:
    # The alert of an earlier fault would pass for this one's.
    expect("the end of earlier alerts", lambda: trial.look_at_alerts().is_quiet, KEPT_ALERT_SECONDS)
    with frozen(trial, host, shops(host)[0], Harm.SHOP) as outage:
        hold(trial, outage, f"the shop was frozen at {host.name}")
        # The rule waits for three minutes.
        expect("an alert", lambda: trial.look_at_alerts().firing, 180 + ALERT_SECONDS)
        outage.repair = time.monotonic()


def stop_database(trial: Trial, host: Host) -> None:
    with trial.outage(host, Harm.DATABASE) as outage:
        host.run("systemctl stop 'postgresql@*'")
        hold(trial, outage, "the database was stopped", CRASH_SECONDS)
        host.run("systemctl restart postgresql")


def lose_power(trial: Trial, host: Host) -> None:
    with trial.outage(host, all_of(host)) as outage:
        with without_power(trial, host):
            hold(trial, outage, f"{host.name} had no power")
        host.boot()


def cut_link(trial: Trial, host: Host) -> None:
    """Cuts a link that carries requests, jobs or rows. A detour must hide that."""
    peers = [name for name in (NAMES if host.name in WEBS else [DATABASE]) if name != host.name]
    peer = trial.chance.choice(peers)
    # A detour is promised only to a pair that has had a lane since both started.
    host.run(f"pingctl rpc {peer} echo --text lane")
    with trial.outage(host, Harm.NONE) as outage, cut(trial, host, [peer]):
        hold(trial, outage, breach="")


def isolate(trial: Trial, host: Host) -> None:
    """Cuts a host off from the other members, but not from visitors."""
    others = [name for name in NAMES if name != host.name]
    with trial.outage(host, all_of(host) & ~Harm.GATEWAY) as outage, cut(trial, host, others):
        hold(trial, outage, f"{host.name} was cut off")
        if host.name in WEBS:
            # It must take orders also when it knows no other holder.
            expect("the host to give up the others", lambda: len(others) == len(
                trial.stack.get(host, "/members?state=dead").get("members", [])))
            time.sleep(CRASH_SECONDS)


def combined(fault: Callable[..., object], setting: Callable[..., None],
             plain: Callable[..., None]) -> Action:
    """Runs a fault in a setting, under both names; the `plain` setting adds none."""
    def run(trial: Trial, host: Host) -> None:
        setting(fault, trial, host)

    run.__name__ = fault.__name__ + ("" if setting is plain else f"_{setting.__name__}")
    return run
