# SPDX-License-Identifier: Apache-2.0
"""Whether pingd does a cluster of Consul or Serf more harm than its own agents do.

Runs two encrypted clusters of Consul, and then two of Serf. Each has three servers, two clients and
two guests, with a host for each. The guests are nodes in one cluster, and agents in the other,
which is the control.

Both clusters take the same steps at the same time. In each round a client and a guest are stopped,
killed and restarted, and join again; an agent and a guest each replace the key. The seed draws the
members and the order. After each step a server fires an event. A round takes three minutes.

Fails if the servers fare worse beside pingd than in the control:
  - intents, events or queries stay in their queues, or events come late,
  - they list a member in a wrong state, or a change of keys is left half done,
  - they log other warnings and errors, or more of them,
  - they receive half as many packets, connections or bytes again.
Exits with 2 if the control itself has such a fault, so that nothing can be said.
"""

from lab.campaign import ENDING, SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--rounds", "N", "how many", 2), SEED,
     Option("--only", "NAME", "only beside consul, or only beside serf"),
     Option("--consul", "PROGRAM", "the Consul to use, if it is not in PATH. 1.7.3 is the oldest "
            "that pingd was tried with; conda-forge has it")],
    tools=["nft", "serf"], is_optimised=False, namespaces=ENDING,
)
