# SPDX-License-Identifier: Apache-2.0
#
# Repeats the measurements that have a size with ten times that size, for `scripts/bench --only
# tenfold`; sourced by it, after the measurements. The cost for each unit should not grow.

# measure_tenfold KIND: the kind `pingd` has the tenfold sizes, and `tenth` a tenth of those.
measure_tenfold() {
    local factor=10
    [[ $1 == pingd ]] || factor=1
    local wrk_members=(--threads 1 --connections $((64 * factor))) senders=$((senders * factor))
    local many=$((many * factor)) bulk_mib=$((bulk_mib * factor))
    # 500 nodes overload a small machine: their probes time out, and they suspect each other.
    local nodes=$((10 * factor))
    # Many machines allow a process fewer than 100,000 descriptors.
    local parked=$((parked * factor / 10))
    per_unit members 1
    per_unit send 1
    per_unit between 1
    per_unit proxy 1
    per_unit bulk 1
    wrk_members=(--threads 1 --connections 64)
    per_unit thousand $((many / 1000))
    per_unit parked $((parked / 1000))
    per_unit idle_tls $((parked / 1000))
    # The HTTP ports lie above the gossip ports of all nodes.
    to_http=$many_offset per_unit fifty 1
}

# per_unit MEASUREMENT UNITS: prints the figures of a measurement of pingd, divided by UNITS.
per_unit() {
    echo "bench: tenfold, $1" >&2
    "measure_$1" pingd > "$scratch/figures"
    awk -v name="$1" -v units="$2" '{ print name "-" $1, $2 / units }' "$scratch/figures"
}
