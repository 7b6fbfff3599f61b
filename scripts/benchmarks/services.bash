# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of services; sourced by it, after proxies.bash.

# Faults under steady requests. The network is one of its own, so that a part of it can be cut off.
measure_failover() {
    local program
    if is_pingd "$1"; then
        program=${!1}
    else
        program=$(command -v haproxy || echo /usr/sbin/haproxy)
    fi
    unshare --user --map-root-user --net python3 scripts/benchmarks/failover.py "$1" "$program"
}

# Both kinds of requests go to the same four nodes, and the CPU time of all five is counted.
compare_with_proxy() {
    local nodes="${started[*]:1:5}"
    load "$nodes" "$1proxy-" "$members_seconds" "${wrk_members[@]}" \
        --script scripts/benchmarks/spread.lua "$(address /)"
    load "$nodes" "$1service-" "$members_seconds" "${wrk_members[@]}" \
        "$(address /services/api/proxy/small)"
}

has_instances() { [[ $(curl --silent "$(address /services/api)") == *"\"healthy\":$1,"* ]]; }

wait_for_instances() {
    wait_for 20 has_instances "$1" || { echo "bench: the instances are not healthy" >&2; exit 1; }
}

# run_instances KIND: four nodes beside the application.
run_instances() {
    local i
    local -x PINGD_UPSTREAM=http://127.0.0.1:$((base + application_offset))
    local -x PINGD_SERVICE=api=$PINGD_UPSTREAM
    for i in 1 2 3 4; do run "$1" "back$i" "$i" "$base"; done
    wait_for_instances 4
}

measure_services() {
    make_application
    run_application "$application"
    run "$1" front 0
    wait_ready $((base + to_http)) /readyz
    run_instances "$1"
    compare_with_proxy few-
    fill_table
    compare_with_proxy many-
    end_all_nodes
}

require_pingctl() {
    [[ $pingd != "$release_folder"/* ]] || release_build --product pingctl >&2
    [[ -x ${pingd%/*}/pingctl ]] || { echo "bench: $1 needs pingctl beside $pingd" >&2; exit 64; }
}

with_instances() {
    require_pingctl "$1"
    in_network instances.py "$pingd" "$goserver" "$@"
}

measure_deploys() {
    local servers=$PWD/.build/servers
    [[ -x $servers/bin/pip ]] || python3 -m venv "$servers"
    "$servers/bin/pip" install --quiet --disable-pip-version-check 'gunicorn>=23,<24' \
        'uvicorn>=0.30,<1' >&2
    with_instances deploys "$deploys" "$servers/bin"
}

# restart_gateway KIND PROGRAM: a container then ends with the measurement, however that ends.
restart_gateway() {
    PATH=$PATH:/usr/sbin:/sbin \
        unshare --net --pid --mount-proc --kill-child=TERM \
        python3 -B scripts/benchmarks/gateway_restarts.py "$@" "$restarts"
}

measure_restarts() {
    if ((EUID != 0)); then
        echo "bench: only root can boot containers, so restarts is left out" >&2
    elif [[ $1 == haproxy ]]; then
        restart_gateway haproxy haproxy
    else
        require_pingctl restarts
        restart_gateway systemd "$pingd"
        restart_gateway bare "$pingd"
    fi
}

measure_errors() { with_instances errors "$errors_seconds" "$1"; }

measure_weights() { with_instances weights "$weighted_requests"; }

# instance_address NUMBER: an address on loopback for each instance, with the application's port.
instance_address() {
    echo "127.0.$((1 + $1 / 250)).$((1 + $1 % 250)):$((base + application_offset))"
}

# One node with 1, 4 and 500 instances of a service, all served by one nginx. The CPU time of a
# request includes its share of the checks.
measure_instances() {
    local i count listeners='' port=$((base + application_offset)) threads before
    local -x PINGD_SERVICE_REGISTER=127.0.0.0/8
    for ((i = 0; i < 500; i++)); do listeners+="listen $(instance_address "$i"); "; done
    start_nginx "$scratch/instances" "$port" / \
        "server { listen 127.0.0.1:$port; $listeners return 200 ok; }"
    run "$1" front 0
    wait_ready $((base + to_http)) /readyz
    i=0
    for count in 1 4 500; do
        for (( ; i < count; i++)); do
            curl --silent --show-error --fail --output /dev/null --request PUT \
                --json "{\"address\":\"http://$(instance_address "$i")\"}" \
                "$(address "/services/api/instances/i$i")"
        done
        wait_for_instances "$count"
        before=$(cpu_ticks "${started[1]}")
        sleep "$members_seconds"
        echo "of-$count-idle $((($(cpu_ticks "${started[1]}") - before) * 1000 /
            $(getconf CLK_TCK) / members_seconds))"
        load "${started[1]}" "of-$count-" "$members_seconds" "${wrk_members[@]}" \
            --script scripts/benchmarks/varied.lua "$(address /services/api/proxy/orders)"
        threads=("/proc/${started[1]}/task/"*)
        echo "of-$count-threads ${#threads[@]}"
    done
    end_all_nodes
}
