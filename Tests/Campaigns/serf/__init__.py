# SPDX-License-Identifier: Apache-2.0
"""Serf agents and nodes in one encrypted cluster, judged by Serf's own tools.

The checks:
  tags          serf members shows each node with its tags
  leaves        members of both kinds leave cleanly, and no member takes one for failed
  queries       serf query gets the answer of each member that has one
  reachability  serf reachability reaches all members
  rtt           serf rtt knows the way to each node
  keys          serf keys replaces the key of all, and no member is lost
"""

from lab.campaign import Campaign, Option

CAMPAIGN = Campaign(
    [Option("--agents", "N", "agents that stay", 5), Option("--nodes", "N", "nodes that stay", 20),
     Option("--leaves", "N", "members that come and leave, 8 at a time", 40),
     Option("--queries", "N", "queries that are asked", 9),
     Option("--only", "NAME", "make only this check; repeatable")],
    tools=["serf"], is_optimised=False,
)
