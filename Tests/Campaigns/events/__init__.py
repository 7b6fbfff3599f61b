# SPDX-License-Identifier: Apache-2.0
"""Subscribers at three nodes, while all nodes publish, through restarts, kills and cuts.

One cluster has pingd's lanes, and one runs with --serf. In each, the seed orders these actions:

  restart, kill  a node ends, and starts again
  cut            a node is cut off until the others call it dead, and publishes meanwhile
  cut_and_kill   the same, but it is killed before it is back

Then a fourth node is cut off, publishes before and after the others call it dead, never returns,
and is forgotten. One of the three nodes has no data directory.

The run fails unless, for each event that a node has accepted, each subscriber got the event, or a
gap after the event was sent; or if an event came twice without a gap between; or if a subscriber
got a gap while all was well. Each node has one subscriber of /events/NAME, and one of
/events?name=, which is all that --streams-only uses.
"""

from lab.campaign import ENDING, SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--rounds", "N", "how often to draw each action", 1), SEED,
     Option("--only", "NAME", "run only the cluster with lanes, or that with serf"),
     Option("--streams-only", "", "leave out /events/NAME, which 0.9.0 lacks")],
    tools=["nft"], namespaces=ENDING, needs_root=True)
