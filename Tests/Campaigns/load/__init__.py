# SPDX-License-Identifier: Apache-2.0
"""Full load on one node, while members join, leave and are killed (the default).

Three nodes and a Go member stay. Four further members, nodes and Go members, come and go every few
seconds. wrk asks the first node for GET /members and POST /send as quickly as it answers.

Fails if a status or a code is not in openapi.yaml, or a connection breaks; if a node that stays
ends, logs an error or declares another such member dead; or if the first node's descriptors or
memory are not back where they were.
"""

from lab.campaign import Campaign, Option

CAMPAIGN = Campaign(
    [Option("--minutes", "N", "how long", 1)],
    tools=["wrk", "go"], setup="--bench", products=["pingd"], namespaces=(),
)
