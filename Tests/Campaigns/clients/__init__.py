# SPDX-License-Identifier: Apache-2.0
"""Clients that generators make from openapi.yaml.

Makes clients in Python with openapi-python-client, openapi-generator and datamodel-code-generator,
and has them do every operation of a running node. The generators come from PyPI.
"""

from lab.campaign import Campaign, Option

CAMPAIGN = Campaign(
    [Option("--all", "", "also make clients in Go, Java and TypeScript, and compile them; that "
            "needs Go 1.23, a JDK of version 11, and tsc"),
     Option("--keep", "FOLDER", "leave the clients there")],
    tools=["java"], products=["pingd"], is_optimised=False, namespaces=(),
    install=["scripts/parts/pypi.sh", ".build/client-tools",
             "Tests/Campaigns/clients/requirements.txt"],
)
