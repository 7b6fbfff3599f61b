# SPDX-License-Identifier: Apache-2.0
#
# Measures a job queue of three nodes, a work queue of three NATS servers, and a table of PostgreSQL
# with a standby; sourced by scripts/bench, after batches.bash. docs/benchmarks.md has the method.
#
# queue-delay times one job at a time until a waiting worker has it, for all nine pairs of servers.
# queue-crash lasts from kill -9 of the first holder, or of JetStream's leader, until a later job is
# acknowledged; clients use the two other servers, and give up a request after 250 ms. queue-disk is
# the longest time without a confirmed or an acknowledged job after the first holder's ext4 is
# frozen or filled. queue-restart counts a client's rounds from the first holder's SIGTERM until
# pingctl wait --well ends, and for at least 30 s. pingd deletes a finished job's record a minute
# later, which only --queue-seconds 120 or more includes.

# ask_goqueues KIND OPTION...: about the three servers that were started.
ask_goqueues() {
    local port=$((base + to_http)) IFS=,
    "$goqueues" -servers "127.0.0.1:$port,127.0.0.1:$((port + 1)),127.0.0.1:$((port + 2))" \
        -pids "${started[*]}" -kind "$@"
}

# run_postgres: a primary and its synchronous standby, on the API ports of the first two nodes.
run_postgres() {
    local programs folder=$scratch/stores/postgres as_user=() i
    programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
    mkdir "$folder"
    # PostgreSQL refuses to run as root.
    if ((EUID == 0)); then
        as_user=(setpriv --reuid postgres --regid postgres --clear-groups)
        chmod a+x "$scratch" "$scratch/stores"
        chown postgres "$folder"
    fi
    as_user+=(env --chdir "$folder")
    "${as_user[@]}" "$programs/initdb" --no-sync --no-locale --auth trust --username bench 0 \
        > "$scratch/initdb.log"
    cat >> "$folder/0/postgresql.conf" <<TEXT
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
synchronous_standby_names = '*'
hot_standby = off
shared_buffers = 1GB
max_wal_size = 8GB
# A queue's table is mostly dead rows, and its statistics are always out of date.
autovacuum_naptime = 1s
autovacuum_vacuum_cost_delay = 0
enable_seqscan = off
enable_bitmapscan = off
plan_cache_mode = force_generic_plan
jit = off
TEXT
    cp -a "$folder/0" "$folder/1"
    echo "primary_conninfo = 'host=127.0.0.1 port=$((base + to_http)) user=bench'" \
        >> "$folder/1/postgresql.conf"
    "${as_user[@]}" touch 1/standby.signal
    # Otherwise these files would go to the disk during the measurement.
    find "$folder" -type f -exec sync {} +
    for i in 0 1; do
        "${as_user[@]}" "$programs/postgres" -D "$i" -p $((base + to_http + i)) \
            > "$scratch/postgres$i.log" 2>&1 &
        started+=($!)
        ((i == 1)) || wait_for 30 "$programs/pg_isready" -q -h 127.0.0.1 -p $((base + to_http))
    done
}

# family_ticks: as all_ticks, but with the children, also those that have ended. PostgreSQL has a
# process for each connection.
family_ticks() {
    { cat /proc/[0-9]*/stat 2> /dev/null || true; } | awk -v pids=" ${started[*]} " '
        { pid = $1; sub(/.*\) /, "") }
        index(pids, " " pid " ") || index(pids, " " $2 " ") { sum += $12 + $13 + $14 + $15 }
        END { print sum }'
}

# run_queue_cluster KIND [REPLICAS]: the servers with new data directories, and a queue in use.
run_queue_cluster() {
    local i
    new_stores
    for i in 0 1 2; do
        if [[ $1 == postgres ]]; then
            ((i > 0)) || run_postgres
        elif [[ $1 == nats ]]; then
            run_nats "node$i" "$i" $(((i + 1) % 3)) $(((i + 2) % 3))
        else
            PINGD_SQS=127.0.0.1:$((base + to_http + 20 + i)) \
                PINGD_DATA_DIR=$scratch/stores/node$i run pingd "node$i" "$i" "$base"
            wait_ready $((base + to_http + i)) /readyz
        fi
    done
    for i in 0 1 2; do
        [[ $1 != pingd && $1 != sqs ]] || wait_for 10 knows_all $((base + to_http + i)) 3
    done
    ask_goqueues "$1" -mode prepare -replicas "${2:-2}"
}

# print_job_cpu NAME TICKS JOBS: the microseconds of all servers for a job, since they had TICKS.
print_job_cpu() {
    awk -v name="$1" -v ticks=$(($(family_ticks) - $2)) -v jobs="$3" -v hz="$(getconf CLK_TCK)" \
        'BEGIN { print name, ticks / hz * 1e6 / jobs }'
}

# cycle_jobs KIND CLIENTS BATCH [OPTION]
cycle_jobs() {
    local before
    run_queue_cluster "$1"
    before=$(family_ticks)
    ask_goqueues "$1" -mode cycle -clients "$2" -batch "$3" -for "${queue_seconds}s" "${@:4}" \
        > "$scratch/cycled"
    print_job_cpu cpu "$before" "$(sed -n 's/^jobs //p' "$scratch/cycled")"
    grep '^rate ' "$scratch/cycled"
    # A PostgreSQL that is killed leaves its shared memory behind.
    if [[ $1 == postgres ]]; then
        kill -QUIT "${started[@]}"
        wait "${started[@]}" || true
        started=()
    else
        end_all_nodes
    fi
}

measure_queue-rate() { cycle_jobs "$1" 12 1000; }

measure_queue-single() { cycle_jobs "$1" 64 1; }

measure_queue-keys() {
    cycle_jobs "$1" 12 1000 -keys > "$scratch/batches"
    cycle_jobs "$1" 64 1 -keys > "$scratch/single"
    sed 's/^/batches-/' "$scratch/batches"
    sed 's/^/single-/' "$scratch/single"
}

# SDKs give each send a key, so the API gets one too.
measure_queue-sqs() {
    local kind=sqs
    [[ $1 != api ]] || kind=pingd
    cycle_jobs "$kind" 64 10 -keys > "$scratch/batches"
    cycle_jobs "$kind" 64 1 -keys > "$scratch/single"
    sed 's/^/batches-/' "$scratch/batches"
    sed 's/^/single-/' "$scratch/single"
}

all_private_kib() {
    local pid
    for pid in "${started[@]}"; do private_kib "$pid"; done | awk '{ sum += $1 } END { print sum }'
}

# Each poll begins once within the 20 s that are measured.
measure_queue-polls() {
    local memory before poller
    run_queue_cluster sqs
    memory=$(all_private_kib)
    ask_goqueues sqs -mode poll -clients 5000 -for 30s &
    poller=$!
    sleep 10
    before=$(family_ticks)
    sleep 20
    echo "cpu $((($(family_ticks) - before) * 5000 / $(getconf CLK_TCK)))e-3"
    echo "private $((($(all_private_kib) - memory) / 1024))"
    wait "$poller"
    end_all_nodes
}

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

measure_queue-disk() {
    if ((EUID != 0)); then
        echo "bench: only root can mount disks, so queue-disk is left out" >&2
        return
    fi
    PATH=$PATH:/usr/sbin:/sbin \
        python3 -B Tests/Campaigns/lab/sickness.py \
        unshare --net --mount python3 -B scripts/benchmarks/sick.py "$pingd"
}

measure_queue-restart() {
    require_pingctl queue-restart
    python3 -B scripts/benchmarks/holder_restart.py "$pingd" "$finished_keys"
}

# store_and_drain JOBS QUEUES BATCH: the memory is the most that a node has after either step.
store_and_drain() {
    local mode before pid
    run_queue_cluster pingd
    : > "$scratch/private"
    for mode in store drain; do
        before=$(family_ticks)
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
