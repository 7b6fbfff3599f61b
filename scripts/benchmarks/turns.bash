# SPDX-License-Identifier: Apache-2.0
#
# Runs one measurement for two builds of pingd at once, for `scripts/bench --against`.
#
# A shared machine changes its speed from second to second, by more than two builds differ. So the
# nodes of both builds stay up, and get their load alternately, in short turns.

# 0 or 1 in the two shells that `side_by_side` starts; empty elsewhere.
side=

# side_by_side MEASUREMENT KIND KIND: leaves the figures of each kind in $scratch/KIND.measured.
side_by_side() {
    local pid
    [[ -p $scratch/to0 ]] || mkfifo "$scratch/to0" "$scratch/to1"
    run_side 0 "$1" "$2" 6> "$scratch/to1" 7< "$scratch/to0" > "$scratch/$2.measured" &
    started+=($!)
    run_side 1 "$1" "$3" 7< "$scratch/to1" 6> "$scratch/to0" > "$scratch/$3.measured" &
    started+=($!)
    for pid in "${started[@]}"; do wait "$pid"; done
    started=()
}

# run_side SIDE MEASUREMENT KIND: measures with ports, files and processes of its own.
run_side() {
    side=$1 base=$((base + $1 * ports)) scratch=$scratch/side$1 started=()
    mkdir "$scratch"
    trap end_all EXIT
    trap 'exit 143' TERM PIPE
    # A page fault maps as much of a program as the page cache holds of it in one piece, so its
    # share of memory depends on its file's history. New copies have the same history.
    cp "${!3}" "$scratch/pingd"
    printf -v "$3" %s "$scratch/pingd"
    "measure_$2" "$3"
    exit
}

# barrier: waits until the other side has come as far. Exits if that side has failed.
barrier() {
    [[ -n $side ]] || return 0
    echo >&6
    read -r -u 7 || exit 1
}

# in_turns COUNT COMMAND...: runs the command COUNT times, each time while the other side waits.
# The order is 0 1, 1 0, 0 1 and so on. Without another side, the command runs once.
in_turns() {
    local turn count=$1
    shift
    [[ -n $side ]] || { "$@"; return; }
    for ((turn = 0; turn < 2 * count; turn++)); do
        barrier
        (((turn + 1) / 2 % 2 != side)) || "$@"
    done
    barrier
}

# run_wrk SECONDS WRK-ARGUMENTS...: prints a report of wrk for each turn.
run_wrk() {
    [[ -n $side ]] || { wrk --duration "$@"; return; }
    # A short turn would end before its connections have finished their handshakes.
    [[ $* != *https://* ]] || { in_turns 1 wrk --duration "$@"; return; }
    # wrk takes only whole seconds. After SIGINT it ends at its next tenth of a second.
    in_turns $((10 * $1)) timeout --foreground --preserve-status --signal INT 0.08 wrk "${@:2}"
}
