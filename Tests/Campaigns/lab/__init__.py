# SPDX-License-Identifier: Apache-2.0
"""What all campaigns and the benchmarks share: processes, nodes, a network, and waiting."""

from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[3]
