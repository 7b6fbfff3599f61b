# SPDX-License-Identifier: Apache-2.0
"""The shop of docs/guide.md on five hosts, under planned work and faults.

Runs the guide's commands in containers with systemd, gunicorn and PostgreSQL. Visitors place orders
while the seed draws deploys, reloads, restarts, upgrades, reboots, key rotations, kills, freezes,
power failures, cut links, stopped nodes, shops and workers, an expired certificate, hosts that are
lost with their disks, and an operator who wipes a host after each "all is well". A round of all
takes about fifty minutes.

The actions restart and upgrade have further clients, at that host and at another: senders of
durable messages to all, callers, pools of database connections, and Celery. The run fails if a new
request fails, a message is missing or doubled, or a finished task runs again. Only the stop of a
released pingd is excused, until the members know of its successor.

A run of more than two minutes, or one with --only, has illnesses too: hang_disk, fill_disk,
slow_disk, stall_disk (seconds for each commit), damage_payloads, freeze_holder, set_clock_back,
set_clock_ahead and slow_links. Each also comes as NAME_during_join and NAME_during_drain. Each host
is then the first holder of a further queue with steady clients. The run fails if that queue pauses
for over 10 s, or if its job is lost, changed, early or 20 s late, or is repeated by a holder that
was frozen or whose disk hung.

Such a run also has reboot_for_a_minute, and retire_holders, which ends both holders of a backlog
with leave-on-stop. It fails if a plain message that got 200 is missing, or if a job stays on a
retired host or reaches none of the workers that poll there. And freeze_shop_until_alert fails
unless Prometheus fires an alert for one of two shops that hangs.

And it has troubles in which all checks pass: refuse_name, loop_redirects, hang_pages and
break_chain. It fails if all is well 25 s into one, or is not 90 s after it. NAME_until_alert takes
up to ten minutes, with a restart and a change of the rate. It fails unless Alertmanager notifies an
alert that lasts as long as the trouble.

Every run fails if a confirmed order has no row or two; if a request or job fails that the
guarantees cover; if the doctor is well while requests fail, or is not well after the repair; if a
node's status is well 15 s after visitors are affected or 90 s after jobs are, or warns during
planned work; or if an alert fires before the first fault or while all is well, or a finding lasts
for 90 s without one. Tests/Campaigns/README.md describes the judge of "all is well".

With --only quiet, and no other name, healthy sites get scanners, crawlers, a monitor that follows
no redirect, cancelled requests, wrong passwords, and visitors of a moved site and an ended page,
for --minutes. The run fails on any warning or alert, and if a node is not well.

With --releases, one web host instead gets bad releases, for a minute or two: cannot_start, crashes,
drains_slowly, and with an odd seed hangs_at_start, hangs_later or refuses_site. Deploys and roll
backs overlap, are killed or lose power, with reboots between. --only each_step interrupts a deploy
at each of its steps. The run fails if a version answers that the operator has not asked for, if a
request fails at a good one, if an exit code is false, or if a second version stays.
"""

from lab.campaign import ENDING, SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--minutes", "N", "how long", 2), SEED,
     Option("--only", "NAME", "draw only this action, at least once; repeatable"),
     Option("--planned", "", "draw only planned work, and wait for the alerts that it may raise"),
     Option("--releases", "", "instead, deploy bad releases at one host, and take them back"),
     Option("--plant-loss", "", "lose one job on purpose, to see the run fail"),
     Option("--plant-lie", "", "delete copies of jobs behind a node's back, to see the run fail"),
     Option("--upgrade-from", "PROGRAM", "instead, start with this pingd of the last "
            "release, its unit and a backlog of jobs, and upgrade node by node")],
    tools=["systemd-nspawn", "nft", "gunicorn", "pg_createcluster", "prometheus",
           "prometheus-alertmanager", "jq", "pebble"],
    install=["Tests/Campaigns/sqs/install.sh"], namespaces=ENDING, needs_root=True, has_disks=True,
)
