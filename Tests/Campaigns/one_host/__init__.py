# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/install.md on one host and then on two, under power cuts and restarts.

The hosts have systemd, a local CA, a worker, and clients for jobs, durable messages and DNS.
Visitors come through a balancer that checks the ready path. A host that is off is silent.
All the while, uninvited nodes and another local user try to get in; the run fails if they do.

The single host's pingd is restarted or killed, or loses power. With two hosts, each run has
restart_beside_power_cut, and the seed draws further actions:

  restart_beside_power_cut  one host is away, and the other is restarted, killed or loses power,
  restart_beside_shutdown   before or after it has given the first up. It may then forget the
  restart_beside_stop       missing host, and restart again
  restart_beside_silence
  cut_all_power             both hosts lose power, and only one returns at first
  take_turns                both go off in turn, and the first returns first
  restart_one, restart_both
  silence_briefly           a host is silent for up to 5 s
  silence_only_instance     the same, while the other host's application is stopped
  silence_for_long          a host is silent for up to 20 s
  partition                 both halves restart and take jobs; one may renew the certificate

The run fails unless, within 20 s of the start of its pingd, a host is ready, serves visitors,
accepts and runs a job, accepts a durable message, resolves its service, has a complete list of
members, and names a missing host in its status. A host that was silent must be alive in the other's
list within 5 s. Stalls of the machine do not count.

It also fails if a request fails that the guarantees cover, which in a brief silence is each one at
the other gateway, or if a status is well while a promise is broken. After each action all must get
well with one certificate, each confirmed job must have run, and each confirmed durable message must
have arrived once, unless a forget has cancelled it.

At the end, one command at the second host puts a blog online. Both gateways must serve it within
10 s of its only certificate, keep it over restarts, fail no request in a deploy, and end it when it
is retired.
"""

from lab.campaign import ENDING, SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--actions", "N", "how many further actions to draw; 11 are all", 3), SEED,
     Option("--only", "NAME", "draw only this action, at least once; repeatable")],
    tools=["systemd-nspawn", "nft", "pebble"], namespaces=ENDING, needs_root=True)
