# SPDX-License-Identifier: Apache-2.0
"""Drawn faults with real nodes, and the doctor's score.

Each draw has 3 to 6 nodes with a host each. It takes up to a minute, and five run at once. Prints
the wrong answers of `pingctl doctor`, and the counts. The folder .build/faults gets each draw's
logs, and what the doctor has said. --pingd needs a pingsim beside it.

The doctor is right if it names the member, pair or group, with a finding that has the cause. A draw
is judged only if its faults are present in the first second of the run: the doctor rarely finds a
fault that is over or pauses, or one that has kept a node from ever joining.
"""

from lab.campaign import Campaign, Option

CAMPAIGN = Campaign(
    [Option("--seeds", "N", "how many draws", 40), Option("--seed", "N", "the first seed", 1),
     Option("--faults", "N", "faults in each cluster: 0, 1 or 2", 1)],
    tools=["nft"], products=["pingd", "pingctl", "pingsim"], is_optimised=False, needs_root=True,
)
