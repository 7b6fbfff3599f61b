# SPDX-License-Identifier: Apache-2.0
"""Troubles in which every process runs and every check passes, but visitors are not served.

Each is a brief action, and a long one that waits for its alert.
"""

import contextlib
import math
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path

from lab.waiting import check
from stack.actions import WEBS, Action, combined, edited_shop
from stack.checker import Harm, Outage, Request, lies
from stack.guide import commands
from stack.hosts import SITE, Host, expect
from stack.notifications import RESOLVE_SECONDS, firing, since, wrong_notifications
from stack.trial import Trial, refuse
from stack.visitors import REQUESTS_A_SECOND, RESPONSE_SECONDS

Trouble = Callable[[Trial, Host], AbstractContextManager[Outage]]

# For how long "all is well" may outlast the begin of a trouble, and must not lag behind its end.
NOTICE_SECONDS, RECOVERY_SECONDS = 25, 90
# The site serves for so long before a trouble. A brief trouble is judged for as long.
WATCH_SECONDS = 10
# A long trouble lasts for so long after its notification, the restart and the change of rate.
LASTING_SECONDS = 120
GIVE_UP_SECONDS = 8
# Requests a second at both gateways together. The lowest is ten a minute at each.
RATE, LOW_RATES = 5, [1 / 3, 1]

# Only visitors' requests have the header, so the check passes.
FOR_SITE = f"""
@app.before_request
def disturb():
    if flask.request.headers.get("X-Forwarded-Host", "").startswith("{SITE}"):
        return {{}}
"""
# A page outlasts its visitor, and then frees its thread, so that the front page still gets one.
SLOW_THIRD_PARTY = "third-party-is-slow"
PRODUCT_PAGES = f"""
import time
@app.get("/products/<number>")
def product(number):
    if os.path.exists("/srv/{SLOW_THIRD_PARTY}"):
        time.sleep({2 * GIVE_UP_SECONDS})
    return "a product"
"""
MAKE_CHAIN = f"""
make() {{
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 \\
        -keyout $1.key -out $1.crt -subj /CN=$1 ${{2:+-CA $2.crt -CAkey $2.key}} "${{@:3}}"
}}
make root; make intermediate root
for name in former renewed; do
    make $name intermediate -addext subjectAltName=DNS:{SITE} -addext basicConstraints=CA:FALSE
done"""


def at_both_webs(trial: Trial, script: str) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda host: host.run(script), trial.stack.webs))


def release(trial: Trial, source: str) -> None:
    with edited_shop(trial, source):
        at_both_webs(trial, commands("Deploy").replace("v2", next(trial.versions)))


@contextlib.contextmanager
def trouble(trial: Trial, host: Host, text: str, symptom: Callable[[Request], bool],
            cause: Callable[[], object], repair: Callable[[], object]) -> Iterator[Outage]:
    trial.truth.is_visiting, trial.visitors.requests_a_second = False, RATE
    time.sleep(WATCH_SECONDS)
    with trial.outage(host, Harm.NONE) as outage:
        outage.symptom, outage.is_serving, trial.target = symptom, True, None
        cause()
        outage.breach, outage.held = text, time.monotonic()
        outage.noticed = outage.held + NOTICE_SECONDS
        yield outage
        outage.repair, trial.visitors.requests_a_second = time.monotonic(), RATE
        repair()
    judge(trial, outage)
    trial.truth.is_visiting, trial.visitors.requests_a_second = True, REQUESTS_A_SECOND


def judge(trial: Trial, outage: Outage) -> None:
    """The trouble must have been real, each node must have known of it, and must get well."""
    seen = trial.seen
    ended = [one for one in seen.requests if outage.held < one.begin and 0 < one.end
             and one.begin < outage.repair - GIVE_UP_SECONDS - 1]
    failed = sum(not one.is_good for one in ended)
    check(failed > len(ended) / 2, f"{outage.breach}, but {failed} of {len(ended)} requests failed")
    refuse(lies(seen))
    while unwell := {name for name, host in trial.stack.hosts.items() if host.runs("pingd.service")
                     } - {one.host for one in seen.statuses
                          if one.begin > outage.end and (one.is_well or one.blames_machine)}:
        check(time.monotonic() < seen.postponed(outage.end + RECOVERY_SECONDS, since=outage.end),
              f"{outage.breach}, and {RECOVERY_SECONDS} s after the end not all is well: "
              f"{[one for one in seen.statuses if one.host in unwell][-1:]}")
        time.sleep(1)
    during = [one for one in seen.statuses if outage.held < one.begin < outage.repair]
    last = max((one.begin for one in during if one.is_well), default=outage.held)
    print(f"    {failed} of {len(ended)} requests failed; well until {last - outage.held:.0f} s "
          f"after the begin, and again {time.monotonic() - outage.end:.0f} s after the end; "
          f"last status: {during[-1].findings}", flush=True)


def bad_release(trial: Trial, host: Host, text: str, status: int, response: str
                ) -> AbstractContextManager[Outage]:
    return trouble(trial, host, text, lambda request: request.status == status,
                   partial(release, trial, FOR_SITE.format(response)), partial(release, trial, ""))


def refuse_name(trial: Trial, host: Host) -> AbstractContextManager[Outage]:
    return bad_release(trial, host, "the shop refused the site's name", 400, '"Bad host", 400')


def loop_redirects(trial: Trial, host: Host) -> AbstractContextManager[Outage]:
    """Like an application that takes each request for plain HTTP."""
    return bad_release(trial, host, "each page redirected to itself", 301,
                       f'flask.redirect("https://{SITE}" + flask.request.path, 301)')


@contextlib.contextmanager
def hang_pages(trial: Trial, host: Host) -> Iterator[Outage]:
    """Four of five visitors ask for a product, whose page waits for a third party."""
    visitors, flag = trial.visitors, trial.stack.files.parent / SLOW_THIRD_PARTY

    def cause() -> None:
        visitors.product_timeout = GIVE_UP_SECONDS
        flag.touch()

    def repair() -> None:
        visitors.product_timeout = RESPONSE_SECONDS
        flag.unlink()

    release(trial, PRODUCT_PAGES)
    visitors.share_of_products = 0.8
    with trouble(trial, host, "all pages but the front page hung",
                 lambda request: request.path != "/" and request.status in (0, 200), cause, repair
                 ) as outage:
        yield outage
    visitors.share_of_products = 0


def make_chain(trial: Trial) -> Path:
    folder = trial.stack.files / "chain"
    if not folder.exists():
        folder.mkdir()
        subprocess.run(["bash", "-ec", MAKE_CHAIN], cwd=folder, check=True, capture_output=True)
        trial.visitors.trust((folder / "root.crt").read_text())
    return folder


@contextlib.contextmanager
def break_chain(trial: Trial, host: Host) -> Iterator[Outage]:
    """A renewed file lacks the intermediate.

    The visitors with HTTP/2 check no certificate. They stand for browsers that fetch it themselves.
    """
    folder, settings = make_chain(trial).name, "/etc/pingd/pingd.yaml"

    def install(name: str, *chain: str) -> None:
        at_both_webs(trial, f"""cd {folder}
            cat {name}.crt {' '.join(chain)} {name}.key >/etc/pingd/site.pem
            chgrp pingd-secrets /etc/pingd/site.pem; chmod 640 /etc/pingd/site.pem
            systemctl reload pingd""")

    # With public-acme, a gateway would serve the ordered certificate in place of the broken file.
    at_both_webs(trial, f"""install -D -m 644 {folder}/root.crt /etc/ssl/certs/ca-certificates.crt
        sed -i 's/^public-acme/#&/; $a public-cert: /etc/pingd/site.pem' {settings}""")
    install("former", "intermediate.crt")
    trial.expect_health()
    with trouble(trial, host, "the certificate lacked its intermediate",
                 lambda request: "CERTIFICATE_VERIFY_FAILED" in request.text,
                 partial(install, "renewed"), partial(install, "renewed", "intermediate.crt")
                 ) as outage:
        yield outage
    at_both_webs(trial, f"""sed -i '/^public-cert:/d; s/^#public-acme/public-acme/' {settings}
        systemctl reload pingd""")


def briefly(kind: Trouble, trial: Trial, host: Host) -> None:
    with kind(trial, host) as outage:
        limit = partial(trial.seen.postponed, outage.noticed + WATCH_SECONDS, since=outage.held)
        expect("the trouble's time", lambda: time.monotonic() > limit())


def restart_node(trial: Trial, host: Host) -> None:
    print(f"{time.monotonic():.2f} {host.name}: restart", flush=True)
    # While the chain is broken, the balancer cannot tell which gateway is about to stop.
    harm = Harm.NONE if trial.visitors.are_all_ready() else Harm.GATEWAY
    with trial.outage(host, harm) as outage:
        host.run("systemctl restart pingd")
        outage.noticed = time.monotonic()


def lower_rate(trial: Trial, host: Host) -> None:
    rate = trial.visitors.requests_a_second = trial.chance.choice(LOW_RATES)
    print(f"{time.monotonic():.2f} {60 * rate:.0f} requests a minute", flush=True)


def until_alert(kind: Trouble, trial: Trial, host: Host) -> None:
    """The restart or the change of rate comes while the alert is due, the other once it fires."""
    notifications = trial.stack.webhook.notifications

    def wait(is_over: Callable[[], object] = bool, seconds: float = math.inf) -> None:
        """Without `seconds`, the judge's time limits end a wait that would last for ever."""
        end = time.monotonic() + seconds
        while True:
            is_last = is_over() or time.monotonic() > end
            refuse(wrong_notifications(notifications, outage, trial.seen, time.monotonic()))
            if is_last:
                return
            time.sleep(1)

    trial.stack.expect_monitoring()
    expect("the end of earlier alerts", lambda: trial.look_at_alerts().is_quiet, RESOLVE_SECONDS)
    first, second = trial.chance.sample([restart_node, lower_rate], 2)
    with kind(trial, host) as outage:
        wait(seconds=trial.chance.uniform(NOTICE_SECONDS + WATCH_SECONDS, 100))
        first(trial, host)
        wait(lambda: since(notifications, outage.begin))
        second(trial, host)
        wait(seconds=LASTING_SECONDS)
    wait(lambda: not firing(since(notifications, outage.begin)))


# Each action, with the hosts among which the seed draws the one that restarts.
TROUBLES: list[tuple[Action, list[str]]] = [
    (combined(kind, length, briefly), WEBS)
    for kind in (refuse_name, loop_redirects, hang_pages, break_chain)
    for length in (briefly, until_alert)]
