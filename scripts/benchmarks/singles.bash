# SPDX-License-Identifier: Apache-2.0
#
# Measures single calls and events beside NATS and Redis, and pingctl beside curl; sourced by
# scripts/bench, after batches.bash.
#
# A call takes three HTTP requests in pingd: the caller's, and the worker's poll and reply.
# shellcheck disable=SC2154 # scripts/bench and its other parts set the variables.

# run_two KIND: two nodes with default settings, two NATS servers, or Redis with a replica.
run_two() {
    if [[ $1 == nats ]]; then
        new_stores
        run_nats peer 0 1
        run_nats sender 1 0
    elif [[ $1 == redis ]]; then
        run_redis $((base + to_http + 1))
        run_redis $((base + to_http)) --replicaof 127.0.0.1 $((base + to_http + 1))
    else
        run_pair "$1"
    fi
}

# run_redis PORT OPTION...
run_redis() {
    redis-server --bind 127.0.0.1 --port "$@" --dir "$scratch" --save '' \
        --repl-diskless-sync-delay 0 > "$scratch/redis-$1.log" 2>&1 &
    started+=($!)
}

# send_singles KIND NAME OPTION...: prints the microseconds of CPU that both servers need for one.
send_singles() {
    local before count
    before=$(all_ticks)
    count=$("$gosingles" -kind "$1" -from "$(at $((to_http + 1)))" -to "$(at "$to_http")" \
        -for "${send_seconds}s" "${@:3}")
    awk -v name="$2" -v ticks=$(($(all_ticks) - before)) -v hz="$(getconf CLK_TCK)" \
        -v count="$count" 'BEGIN { print name, ticks / hz * 1e6 / count }'
}

measure_calls() {
    run_two "$1"
    send_singles "$1" alone -senders 1
    send_singles "$1" small
    send_singles "$1" large -size 100000
    end_all_nodes
}

measure_events() {
    local subscribers
    run_two "$1"
    for subscribers in 1 100 1000; do
        send_singles "$1" "to-$subscribers" -subscribers "$subscribers"
    done
    send_singles "$1" large -subscribers 1 -size 10000
    end_all_nodes
}

# time_command NAME RUNS COMMAND...: prints its milliseconds of CPU; its input is the file lines.
time_command() {
    local run TIMEFORMAT='%U %S'
    {
        time for ((run = 0; run < $2; run++)); do "${@:3}" < "$scratch/lines" > /dev/null; done
    } 2> "$scratch/time"
    awk -v name="$1" -v runs="$2" 'END { print name, ($1 + $2) * 1000 / runs }' "$scratch/time"
}

measure_pingctl() {
    local url client
    url=$(at $((to_http + 1)))
    run_pair pingd
    if [[ $1 == curl ]]; then
        client=(curl --silent --fail)
        seq -f '{"to":"peer","text":"line %06g"}' 20000 > "$scratch/lines"
        time_command members 100 "${client[@]}" "$url/members"
        time_command send 100 "${client[@]}" "$url/send" --json '{"to":"peer","text":"hello"}'
        time_command lines 20 "${client[@]}" "$url/send/batch" --data-binary @- \
            --header 'Content-Type: application/x-ndjson'
    else
        client=(env "PINGCTL_URL=$url" "${pingd%/*}/pingctl")
        seq -f 'line %06g' 20000 > "$scratch/lines"
        time_command members 100 "${client[@]}" members
        time_command send 100 "${client[@]}" send --to peer hello
        time_command lines 20 "${client[@]}" send --to peer --lines
    fi
    end_all_nodes
}
