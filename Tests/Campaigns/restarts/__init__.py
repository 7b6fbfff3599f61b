# SPDX-License-Identifier: Apache-2.0
"""The listeners that systemd keeps for a node with the packaged unit.

One node runs in a container with systemd. It is restarted, killed, reloaded and stopped, with
wrong, removed and changed listeners, a unix socket and pingd.socket.

Fails if a client is refused during a restart or after a kill, if a port stays open that must close,
if the release of --upgrade-from serves its API at another listener's port, or if the package
upgrades a node whose cluster has no key.
"""

from lab.campaign import ENDING, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--only", "NAME", "run only this scenario; repeatable"),
     Option("--upgrade-from", "PROGRAM", "also upgrade from this release, and go back to it")],
    tools=["systemd-nspawn"], namespaces=ENDING, needs_root=True,
)
