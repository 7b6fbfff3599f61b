# SPDX-License-Identifier: Apache-2.0
"""The guide's stack as 0.3.0 can run it, and its upgrade node by node.

That release has no public listener, forwards or registration. So visitors come through the API,
gunicorn has a fixed port, and workers connect to PostgreSQL themselves.
"""

import re
import time
from collections.abc import Iterator

from actions import Action, rotate_keys
from guide import DATABASE, Stack, commands
from hosts import NAMES, Broken, Host, expect
from trial import Trial
from visitors import Entrance

SETTINGS = {
    "database.yaml": 'service: {db: "tcp://127.0.0.1:5432"}\n',
    "worker.yaml": "meta: {role: worker}\n",
    "web.yaml": 'service: {shop: "http://127.0.0.1:8000"}\nservice-check: {shop: /}\n',
}
OPEN_DATABASE = """
cd /etc/postgresql/*/main
echo "listen_addresses = '*'" >>postgresql.conf
echo 'host shop shop all scram-sha-256' >>pg_hba.conf
systemctl restart 'postgresql@*'
"""


def build(stack: Stack) -> Entrance:
    for name, text in SETTINGS.items():
        (stack.files / name).write_text(text)
    tokens = stack.files / "tokens"
    tokens.write_text(tokens.read_text().replace(" deploy=shop", ""))
    unit = stack.files / "shop@.service"
    unit.write_text(re.sub(r"ExecStart=.*\n.*", "ExecStart=gunicorn shop:app", unit.read_text()))
    worker = stack.files / "store-order"
    worker.write_text(worker.read_text().replace("psql", f"psql -h {DATABASE} -p 5432"))
    stack.follow("Start the cluster", "Add the database", "Add the workers")
    stack.hosts[DATABASE].run(OPEN_DATABASE)
    for host in stack.webs:
        host.run(commands("Publish the shop"))
    stack.add_fifth_host()
    stack.follow("Get alerts")
    stack.offer("pingd-new")
    return Entrance(8946, "/readyz", prefix="/services/shop/proxy", headers=stack.credentials)


def upgrade(trial: Trial, host: Host) -> None:
    before = trial.stack.get(host, "/self")["version"]
    if backend := trial.visitors.backends.get(host.name):
        # The API gives a balancer no notice, so the operator takes the host out.
        backend.is_enabled, now = False, time.monotonic()
        expect("open requests", lambda: trial.visitors.have_ended(before=now))
        host.run(commands("Upgrade"))
        backend.is_enabled = True
    else:
        # Jobs pile up, which the new program must find in the old one's journal.
        host.run(f"systemctl stop worker; sleep 5\n{commands('Upgrade')}systemctl start worker")
    if trial.stack.get(host, "/self")["version"] == before:
        raise Broken(f"{host.name} still runs {before}")
    time.sleep(5)


def plan(trial: Trial) -> Iterator[tuple[Action, str]]:
    """Upgrades the hosts in a drawn order, and replaces the key in each mixture of versions."""
    for name in trial.chance.sample(NAMES, len(NAMES)):
        yield upgrade, name
        yield rotate_keys, trial.chance.choice(NAMES)
