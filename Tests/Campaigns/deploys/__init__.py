# SPDX-License-Identifier: Apache-2.0
"""Deploys, drains and crashes of drawn applications, under steady requests.

Four clusters run at once, two with --data-dir, with three instances of a service each. The seed
draws applications (0 to 10 s to start and to stop, one worker or many, idle timeouts, fast errors),
requests (slow ones, streams, one that kills) and actions: replace, deploy a broken version, stop,
drain, reload, and restart or kill a node. The clusters share one round of all actions, which takes
about 40 s.

Fails if a request fails without a crash or a drawn error, runs too often or reaches a drained
instance; if errors attract requests; or if the wrong version or an orphan is left.
"""

from lab.campaign import SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--minutes", "N", "draw further actions for so long", 0), SEED],
)
