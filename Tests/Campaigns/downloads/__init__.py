# SPDX-License-Identifier: Apache-2.0
"""Thousands of slow downloads, at two nodes with little memory.

A gateway and a second member may each allocate 256 MiB. Clients download over TLS, with HTTP/1.1
and with HTTP/2, from a folder and an application at each node. Half of them read slowly, and the
others not at all.

Fails if a node ends, if another visitor or the API gets no response, if the gateway cuts downloads
and status does not say so, or if the memory does not return afterwards. Before that, it fails if
one slow download from the gateway's folder takes more than 64 KiB.
"""

from lab.campaign import ENDING, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--count", "N", "so many downloads", 5000)],
    tools=["nginx", "openssl", "prlimit"], namespaces=ENDING, needs_root=True,
)
