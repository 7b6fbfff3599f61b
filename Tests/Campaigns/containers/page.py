# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/containers.md."""

from lab import REPOSITORY
from lab.network import address
from stack.guide import blocks

PAGE = (REPOSITORY / "docs/containers.md").read_text()
CONTAINER_ADDRESS = "172.30.0.2"


def block(heading: str, index: int) -> str:
    """A block of a section, with the hosts' real addresses."""
    _, script = blocks(heading, PAGE)[index]
    return script.replace("10.0.0.1", address(0)).replace("10.0.0.2", address(1))
