# SPDX-License-Identifier: Apache-2.0
"""Thousands of readers of one node's events.

The readers follow the first node of three, to which the second sends messages. Beside them, its
gossip port is pinged and its API is asked. On few cores, the readers themselves set the pace.

Fails if a reader misses an event, gets one twice or is cut off; if the memory is exceeded; or if a
node suspects another.
"""

from lab.campaign import Campaign, Option

CAMPAIGN = Campaign(
    [Option("--readers", "N", "how many", 5000), Option("--seconds", "N", "how long", 60),
     Option("--rate", "N", "the most messages in a second", 100),
     Option("--mebibytes", "N", "the memory that the node may take beyond an idle one's", 100)],
    products=["pingd"], namespaces=(),
)
