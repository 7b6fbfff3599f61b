# SPDX-License-Identifier: Apache-2.0
"""Requests that schemathesis draws from openapi.yaml, valid and not.

Checks openapi.yaml against its standard, and each answer of a running node against openapi.yaml.
Valid requests are also drawn from the description of the last release, whose clients must go on
working. The tools come from PyPI. Some drawn requests have a node dial an address, so the nodes
have a network of their own.
"""

from lab.campaign import Campaign, Option

CAMPAIGN = Campaign(
    [Option("--examples", "N", "the most requests for each operation; a third of that from the "
            "released description", 60), Option("--seed", "N", "draw the same again", 1)],
    install=["scripts/parts/pypi.sh", ".build/api-tools", "Tests/Campaigns/api/requirements.txt"],
    products=["pingd"], is_optimised=False,
)
