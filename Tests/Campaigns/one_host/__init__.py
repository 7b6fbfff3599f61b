# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/one-host.md, on two hosts with systemd and a local CA.

The run fails unless visitors get the application over HTTPS, at first from one host and then from
both, with one order of a certificate. The site must also outlast the first host's application.
"""

from lab.campaign import ENDING, Campaign

CAMPAIGN = Campaign([], tools=["systemd-nspawn", "nft", "pebble"], namespaces=ENDING,
                    needs_root=True)
