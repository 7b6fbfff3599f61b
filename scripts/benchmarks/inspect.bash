#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The time and memory that pingctl inspect takes for a large cluster and for a large ring. Called
# by: scripts/bench inspect
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/parts/build.bash
source scripts/parts/nodes.bash
pingctl=$(release_program pingctl)

ulimit -Sn "$(ulimit -Hn)"
sed -n 's/^model name[^:]*: /processor: /p' /proc/cpuinfo | head -n 1
python3 scripts/benchmarks/inspected.py "$pingctl" "$(free_base 1000 21000)"
