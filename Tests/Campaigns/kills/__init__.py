# SPDX-License-Identifier: Apache-2.0
"""The guarantees for messages, calls and events, while nodes are killed and cut off.

Four clusters of four nodes run at once: with and without --serf, and with the packaged settings or
without a data directory. Each node has default limits and a host of its own; one is behind a TCP
forwarder. They get messages and batches with default options, broadcasts, events, calls and
requests for a service, while pingctl runs a handler, keeps a file of members and rotates the keys.
Those with a data directory also get bursts of 15,000 durable messages, for consumers that are slow,
absent or killed.

Meanwhile nodes are reloaded, killed, stopped, frozen, cut off, or all lose power, and the forwarder
loses its connections. Single links are cut too, both ways and one way; messages and calls between
their ends must then succeed.

In a run of more than a minute, as root, the nodes with a disk also fall ill during a burst:
hang_disk, fill_disk, slow_disk, stall_disk (seconds for each commit), set_clock_back,
set_clock_ahead and slow_links. Durable messages must then flow between the others.

Then come parts with nodes of their own:

  volume    Jobs, and messages for a consumer, fill a holder's volume while workers fail. The holder
            is stopped and killed there. Then pingctl empties the volume. With --only two-volumes,
            there are two holders.
  handlers  A command of pingctl events counts user events, and a pipe counts messages, while their
            node restarts in order; without and with --serf.

Fails if a promise of docs/operate/failures.md or docs/operate/journal.md is broken, or a cluster
does not heal.
"""

from lab.campaign import SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--minutes", "N", "how long the four clusters run", 1), SEED,
     Option("--only", "NAME", "run only this part, or draw only this illness; repeatable")],
    tools=["nft"], has_disks=True,
)
