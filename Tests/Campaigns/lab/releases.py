# SPDX-License-Identifier: Apache-2.0
"""Where the earlier releases are in git."""

from lab import REPOSITORY


def commit_of(version: str) -> str:
    lines = (REPOSITORY / "Tests/Released/commits.txt").read_text().splitlines()
    return dict(line.split() for line in lines if line[0] != "#").get(version, f"v{version}")
