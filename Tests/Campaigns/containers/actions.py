# SPDX-License-Identifier: Apache-2.0
"""What an operator does with Compose in one round."""

import random
import time
from collections.abc import Callable
from ipaddress import ip_address

from containers.host import Host
from containers.images import APPLICATIONS, release

Action = Callable[[Host, random.Random], None]
MOST_REPLICAS = 4


def update(host: Host, chance: random.Random) -> None:
    for application in APPLICATIONS:
        release(host, application)
    host.run("docker compose up -d")


def swap(host: Host, chance: random.Random) -> None:
    """Docker gives out the lowest free address, so its last owner starts second."""
    second = min((one for one in host.containers() if one.service in APPLICATIONS),
                 key=lambda one: ip_address(one.address)).service
    [first] = set(APPLICATIONS) - {second}
    host.run(f"docker compose stop {first} {second}; docker compose up -d {first}; "
             f"docker compose up -d {second}")


def take_over(host: Host, chance: random.Random) -> None:
    stopped, other = chance.sample(APPLICATIONS, 2)
    host.run(f"docker compose stop {stopped}; "
             f"docker compose up -d --scale {other}={MOST_REPLICAS + 1} {other}")
    # The longer times outlast a lookup that gets no answer.
    time.sleep(chance.uniform(2, 15))
    host.run("docker compose up -d")


def restart(host: Host, chance: random.Random) -> None:
    host.run("docker compose restart " + chance.choice(["shop admin", "shop admin", "shop", ""]))


def scale(host: Host, chance: random.Random) -> None:
    host.run("docker compose up -d " + " ".join(
        f"--scale {name}={chance.randint(1, MOST_REPLICAS)}" for name in APPLICATIONS))


def recreate_pingd(host: Host, chance: random.Random) -> None:
    host.save_logs()
    host.run("docker compose up -d --force-recreate pingd")


def down_and_up(host: Host, chance: random.Random) -> None:
    host.save_logs()
    host.run("docker compose down && docker compose up -d")


ACTIONS: list[Action] = [update, swap, take_over, restart, scale, recreate_pingd, down_and_up]
