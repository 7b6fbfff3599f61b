# SPDX-License-Identifier: Apache-2.0
"""Gateways that get their certificates from Pebble and from step-ca.

Three gateways behind a balancer go through restarts, kills, a partition, renewals under load,
broken challenges, wrong answers, a trial at another CA, lost accounts and sick disks. That takes
three minutes. The scenarios many_hosts, many_files and crowded run only with --only; they measure
200 orders, 2,000 files, and visitors beside 5,000 failing hosts.

Fails if the gateways do not do what docs/proxy/certificates.md says.
"""

from lab.campaign import Campaign, Option

CAMPAIGN = Campaign(
    [Option("--only", "NAME", "run only this scenario; repeatable"),
     Option("--upgrade-from", "PROGRAM", "instead, renew beside gateways of this release, and with "
            "their data")],
    tools=["nft", "pebble", "caddy", "chromium", "haproxy"],
)
