# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of static files and features; sourced by it, after http2.bash.
# A node, nginx and Caddy serve the same folder over HTTP/1.1, each with one thread and without a
# log. The node has only the system calls that the packaged unit allows.
# shellcheck disable=SC2154 # scripts/bench and its other parts set the variables.

run_files_pingd() {
    python3 -B scripts/benchmarks/restricted.py \
        "$pingd" --name front --bind "$(at 0)" --http "$(at "$to_http")" --http-threads "$threads" \
        --public-listen "$(at "$public_offset")" --publish '*=site' \
        --service "site=file:$application" &> "$scratch/front.log" &
    started+=($!)
}

# Without open_file_cache, as Debian ships it: like the others, it then sees a change at once.
run_files_nginx() {
    start_nginx "$scratch/front" $((base + public_offset)) /small "server {
        listen $(at "$public_offset") backlog=1024;
        root $application;
        open_file_cache off;
        tcp_nopush on;
    }"
}

run_files_caddy() {
    cat > "$scratch/Caddyfile" <<TEXT
{
    admin off
    auto_https off
}
http://:$((base + public_offset)) {
    bind 127.0.0.1
    root * $application
    file_server
}
TEXT
    HOME=$scratch GOMAXPROCS=$threads caddy run --config "$scratch/Caddyfile" \
        &> "$scratch/front.log" &
    started+=($!)
}

# download_large COUNT: prints the CPU time of one download, and the memory that all have added.
download_large() {
    local i ticks peak got
    ticks=$(ticks_of "${hops[@]}") peak=$(peak_kib "${hops[0]}")
    for ((i = 0; i < $1; i++)); do
        got=$(curl --silent --fail --max-time 600 --output /dev/null \
            --write-out '%{size_download}' "http://$(at "$public_offset")/large")
        ((got == bulk_mib << 20)) || { echo "bench: the file came as $got bytes" >&2; exit 1; }
    done
    awk -v ticks=$(($(ticks_of "${hops[@]}") - ticks)) -v hertz="$(getconf CLK_TCK)" \
        -v count="$1" -v more=$(($(peak_kib "${hops[0]}") - peak)) \
        'BEGIN { print "large-cpu", ticks / hertz * 1000 / count; print "more", more / 1024 }'
}

measure_files() {
    make_application
    head -c 4000 /dev/zero | tr '\0' x > "$application/small"
    make_large
    "run_files_$1"
    hops=("${started[0]}")
    wait_ready $((base + public_offset)) /small
    load_site '' "${wrk_members[@]}"
    download_large $((3 * visits))
    end_all_nodes
}

measure_features() { python3 scripts/benchmarks/features.py cpu "$1" "$pingd" "$send_seconds"; }

measure_cores() { python3 scripts/benchmarks/features.py cores "$1" "$pingd" "$members_seconds"; }
