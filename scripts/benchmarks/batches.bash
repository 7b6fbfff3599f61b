# SPDX-License-Identifier: Apache-2.0
#
# Measures batches of 1,000 small messages between two nodes, and between two NATS servers, and what
# a backlog of them costs; sourced by scripts/bench, after measurements.bash. docs/benchmarks.md
# says what each side guarantees.

# The kinds of lines, as in gobatches/shapes.go.
shapes=(text swapped json key)

# ask_gobatches OPTION...: about the servers at offset 1, which sends, and at offset 0.
ask_gobatches() {
    "$gobatches" -from "127.0.0.1:$((base + to_http + 1))" -to "127.0.0.1:$((base + to_http))" "$@"
}

# send_batches KIND MODE [SHAPE]: prints "MODE[-SHAPE]-rate NUMBER", and as "-cpu" the microseconds
# that both servers need for a message.
send_batches() {
    local before paced=false
    # A consumer's messages wait in the journal, so it must lose none however far it falls behind.
    # A build to compare with may not keep them.
    [[ $2 != read && -z $other ]] || paced=true
    before=$(all_ticks)
    ask_gobatches -kind "$1" -mode "$2" -shape "${3:-text}" -paced=$paced -for "${send_seconds}s" \
        > "$scratch/sent"
    awk -v name="$2${3:+-$3}" -v ticks=$(($(all_ticks) - before)) -v hz="$(getconf CLK_TCK)" \
        '{ printf "%s-rate %s\n%s-cpu %.3f\n", name, $1, name, ticks / hz * 1e6 / $2 }' \
        "$scratch/sent"
}

# with_extremes: copies the figures of the shapes, and adds for each mode the rate of the slowest
# shape as "MODE-rate", and that of the fastest.
with_extremes() {
    awk '{ print }
        split($1, name, "-") == 3 && name[3] == "rate" {
            mode = name[1]
            if (!(mode in least) || $2 < least[mode]) least[mode] = $2
            if ($2 > most[mode]) most[mode] = $2
        }
        END {
            for (mode in least) print mode "-rate", least[mode] "\n" mode "-fastest-rate", most[mode]
        }'
}

new_stores() {
    rm -rf "$scratch/stores"
    mkdir "$scratch/stores"
}

# run_stored_pair KIND: two nodes with new data directories, and otherwise default settings.
run_stored_pair() {
    new_stores
    PINGD_DATA_DIR=$scratch/stores/peer run "$1" peer 0
    wait_ready $((base + to_http)) /readyz
    PINGD_DATA_DIR=$scratch/stores/sender run "$1" sender 1 "$base"
    wait_for 10 knows_all $((base + to_http + 1)) 2
}

# run_nats NAME OFFSET OTHER-OFFSET...: a server with JetStream, on the ports of a node.
run_nats() {
    local offset routes=()
    for offset in "${@:3}"; do routes+=("\"nats://127.0.0.1:$((base + offset))\","); done
    cat > "$scratch/$1.conf" <<TEXT
server_name: $1
server_tags: [$1]
listen: 127.0.0.1:$((base + to_http + $2))
jetstream { store_dir: "$scratch/stores/$1" }
cluster {
    name: bench
    listen: 127.0.0.1:$((base + $2))
    routes: [${routes[*]}]
}
TEXT
    "$(command -v nats-server || echo /usr/sbin/nats-server)" --config "$scratch/$1.conf" \
        > "$scratch/$1.log" 2>&1 &
    started+=($!)
}

measure_batches() {
    local mode shape
    if [[ $1 == nats ]]; then
        new_stores
        run_nats peer 0 1
        run_nats sender 1 0
        for mode in read consumed durable; do send_batches nats "$mode"; done
        end_all_nodes
        return
    fi
    run_pair "$1"
    send_all "${started[1]}" single-
    for shape in "${shapes[@]}"; do
        for mode in delivered read; do in_turns 1 send_batches pingd "$mode" "$shape"; done
    done > "$scratch/shapes"
    end_started
    for shape in "${shapes[@]}"; do
        run_stored_pair "$1"
        for mode in consumed durable; do in_turns 1 send_batches pingd "$mode" "$shape"; done
        end_started
    done >> "$scratch/shapes"
    with_extremes < "$scratch/shapes"
}

# work_on_backlog MODE COUNT PID: stores or drains; prints the CPU time of that node for a message.
work_on_backlog() {
    local before
    before=$(cpu_ticks "$3")
    ask_gobatches -mode "$1" -count "$2"
    awk -v name="$1" -v count="$2" -v ticks=$(($(cpu_ticks "$3") - before)) \
        -v hz="$(getconf CLK_TCK)" 'BEGIN { print name "-cpu", ticks / hz * 1e6 / count }'
}

# Messages that wait in a journal for a registered consumer, across a restart. The kind tenth has
# 100,000 of them, and pingd 1,000,000.
measure_backlog() {
    local count=1000000 begun stored drained
    [[ $1 != tenth ]] || count=100000
    run_stored_pair pingd
    work_on_backlog store "$count" "${started[0]}"
    stored=$(private_kib "${started[0]}")
    end_process "${started[0]}"
    started=("${started[1]}")
    begun=${EPOCHREALTIME/[.,]/}
    PINGD_DATA_DIR=$scratch/stores/peer run pingd peer 0
    wait_ready $((base + to_http)) /readyz
    echo "ready $(((${EPOCHREALTIME/[.,]/} - begun) / 1000))"
    work_on_backlog drain "$count" "${started[1]}"
    drained=$(private_kib "${started[1]}")
    echo "private $(((stored > drained ? stored : drained) / 1024))"
    end_started
}
