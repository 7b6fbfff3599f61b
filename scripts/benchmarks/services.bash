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

has_four_instances() { curl --silent "$(address /services/api)" | grep -q '"healthy":4,'; }

# run_instances KIND: four nodes beside the application.
run_instances() {
    local i
    local -x PINGD_UPSTREAM=http://127.0.0.1:$((base + application_offset))
    local -x PINGD_SERVICE=api=$PINGD_UPSTREAM
    for i in 1 2 3 4; do run "$1" "back$i" "$i" "$base"; done
    wait_for 20 has_four_instances || { echo "bench: the instances are not healthy" >&2; exit 1; }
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
