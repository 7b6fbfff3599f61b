# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/containers.md under Docker and Compose, while containers come and go.

Two hosts each have a network namespace and a dockerd of their own. A shop and a guarded admin
application listen on the same port, and both have steady visitors. Each round draws an action:

  update           `up -d` with new images of both applications
  swap             both stop, and start in the order that swaps their addresses
  take_over        one stays stopped for a while, and replicas of the other take its addresses
  restart          `restart` of the applications, or of pingd too
  scale            `up -d --scale` with other numbers of replicas
  recreate_pingd   pingd gets a new container
  down_and_up      all containers and their network are made anew

Docker asks the host's resolver for the name of a stopped container. Each round also draws whether
that says NXDOMAIN or SERVFAIL, or is silent. After the rounds on one host, the second host joins,
and each action runs once more. At last, `pingctl run` deploys containers.

All the while, uninvited nodes and another local user try to get in; the run fails if they do.

The run fails at once on a response of the wrong application. It also fails unless, after each
round, every replica gets requests, no request fails, and all is well with the same members and
certificates; if a request fails in a deploy; and if a container without a name is another member
when it is made anew.

Without --image, `scripts/packaging/image --programs` makes the image of the programs.
"""

from lab.campaign import ENDING, SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--rounds", "N", "how many rounds to draw on one host", 30), SEED,
     Option("--only", "NAME", "draw only this action; repeatable"),
     Option("--image", "FILE", "an archive of scripts/packaging/image; then nothing is built")],
    install=["sh", "Tests/Campaigns/containers/install.sh"], namespaces=ENDING, needs_root=True)
