# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of links that fail or are long; sourced by it, after turns.bash.

# in_network SCRIPT ARGUMENT...: runs a script of this folder as the router of a new network.
in_network() {
    local as_root=()
    ((EUID == 0)) || as_root=(--map-root-user)
    PATH=$PATH:/usr/sbin:/sbin \
        unshare "${as_root[@]}" --net python3 -B "scripts/benchmarks/$1" "${@:2}"
}

# The kind direct is pingd without detours.
measure_links() {
    local command=("$pingd")
    if [[ $1 != direct ]]; then
        command=("${!1}")
    elif [[ $("$pingd" --help) == *--detours* ]]; then
        command+=(--detours never)
    fi
    in_turns 1 in_network links.py "${command[@]}"
}

# The kind straight has no nodes between the client and the application.
measure_distance() {
    local program=()
    [[ $1 == straight ]] || program=("${!1}")
    in_turns 1 in_network distance.py "${program[@]}"
}
