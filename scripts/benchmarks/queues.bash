# SPDX-License-Identifier: Apache-2.0
#
# Measures a job queue of three nodes, and a work queue of three NATS servers; sourced by
# scripts/bench, after batches.bash. docs/benchmarks.md has the method.

# ask_goqueues KIND OPTION...: about the three servers that were started.
ask_goqueues() {
    local port=$((base + to_http)) IFS=,
    "$goqueues" -servers "127.0.0.1:$port,127.0.0.1:$((port + 1)),127.0.0.1:$((port + 2))" \
        -pids "${started[*]}" -kind "$@"
}

# run_queue_cluster KIND [REPLICAS]: three servers with new data directories, and a queue in use.
run_queue_cluster() {
    local i
    new_stores
    for i in 0 1 2; do
        if [[ $1 == nats ]]; then
            run_nats "node$i" "$i" $(((i + 1) % 3)) $(((i + 2) % 3))
        else
            PINGD_DATA_DIR=$scratch/stores/node$i run pingd "node$i" "$i" "$base"
            wait_ready $((base + to_http + i)) /readyz
        fi
    done
    for i in 0 1 2; do
        [[ $1 == nats ]] || wait_for 10 knows_all $((base + to_http + i)) 3
    done
    ask_goqueues "$1" -mode prepare -replicas "${2:-2}"
}

# print_job_cpu NAME TICKS JOBS: the microseconds of all servers for a job, since they had TICKS.
print_job_cpu() {
    awk -v name="$1" -v ticks=$(($(all_ticks) - $2)) -v jobs="$3" -v hz="$(getconf CLK_TCK)" \
        'BEGIN { print name, ticks / hz * 1e6 / jobs }'
}

# cycle_jobs KIND CLIENTS BATCH
cycle_jobs() {
    local before
    run_queue_cluster "$1"
    before=$(all_ticks)
    ask_goqueues "$1" -mode cycle -clients "$2" -batch "$3" -for "${queue_seconds}s" \
        > "$scratch/cycled"
    print_job_cpu cpu "$before" "$(sed -n 's/^jobs //p' "$scratch/cycled")"
    grep '^rate ' "$scratch/cycled"
    end_all_nodes
}

measure_queue-rate() { cycle_jobs "$1" 12 1000; }

measure_queue-single() { cycle_jobs "$1" 64 1; }

measure_queue-delay() {
    run_queue_cluster "$1"
    ask_goqueues "$1" -mode latency -for "${queue_seconds}s"
    end_all_nodes
}

# A stream with two replicas has no majority without one of them, so NATS gets three.
measure_queue-crash() {
    local errors
    run_queue_cluster "$1" 3
    # The shell would report the server that is killed.
    {
        (ask_goqueues "$1" -mode crash 2>&"$errors")
        end_all_nodes
    } {errors}>&2 2> /dev/null
    exec {errors}>&-
}

# store_and_drain JOBS QUEUES BATCH: the memory is the most that a node has after either step.
store_and_drain() {
    local mode before pid
    run_queue_cluster pingd
    : > "$scratch/private"
    for mode in store drain; do
        before=$(all_ticks)
        ask_goqueues pingd -mode "$mode" -count "$1" -queues "$2" -batch "$3"
        print_job_cpu "$mode-cpu" "$before" "$1"
        for pid in "${started[@]}"; do private_kib "$pid"; done >> "$scratch/private"
    done
    sort -n "$scratch/private" | awk 'END { print "private", $1 / 1024 }'
    end_all_nodes
}

measure_queue-depth() {
    local jobs=1000000
    [[ $1 != tenth ]] || jobs=100000
    store_and_drain "$jobs" 1 1000
}

measure_queue-count() {
    local count=1000
    [[ $1 != tenth ]] || count=100
    store_and_drain 100000 "$count" 100
}
