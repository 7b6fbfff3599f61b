# SPDX-License-Identifier: Apache-2.0
#
# Measures batches of 1,000 messages of 24 bytes between two nodes, and between two NATS servers;
# sourced by scripts/bench, after measurements.bash. docs/delivery.md says what each side guarantees.

# send_batches KIND MODE: from the server at offset 1 to that at offset 0; prints "MODE-rate NUMBER".
send_batches() {
    in_turns 1 "$gobatches" -kind "$1" -mode "$2" -for "${send_seconds}s" \
        -from "127.0.0.1:$((base + to_http + 1))" -to "127.0.0.1:$((base + to_http))"
}

# run_nats NAME OFFSET OTHER-OFFSET: a server with JetStream, on the ports that a node would have.
run_nats() {
    cat > "$scratch/$1.conf" <<TEXT
server_name: $1
server_tags: [$1]
listen: 127.0.0.1:$((base + to_http + $2))
jetstream { store_dir: "$scratch/stores/$1" }
cluster {
    name: bench
    listen: 127.0.0.1:$((base + $2))
    routes: ["nats://127.0.0.1:$((base + $3))"]
}
TEXT
    "$(command -v nats-server || echo /usr/sbin/nats-server)" --config "$scratch/$1.conf" \
        > "$scratch/$1.log" 2>&1 &
    started+=($!)
}

measure_batches() {
    local mode
    rm -rf "$scratch/stores"
    mkdir "$scratch/stores"
    if [[ $1 == nats ]]; then
        run_nats peer 0 1
        run_nats sender 1 0
        for mode in read consumed durable; do send_batches nats "$mode"; done
        end_all_nodes
        return
    fi
    run_pair "$1"
    send_all "${started[1]}" single- delivered
    for mode in delivered read; do send_batches pingd "$mode"; done
    end_started
    PINGD_DATA_DIR=$scratch/stores/peer run "$1" peer 0
    wait_ready $((base + to_http)) /readyz
    PINGD_DATA_DIR=$scratch/stores/sender run "$1" sender 1 "$base"
    wait_for 10 knows_all $((base + to_http + 1)) 2
    for mode in consumed durable; do send_batches pingd "$mode"; done
    end_started
}
