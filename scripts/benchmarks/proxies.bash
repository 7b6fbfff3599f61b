# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of the proxy; sourced by it, after measurements.bash. nginx is the
# application beside the second of two nodes, and the first one is asked for what it has.

# The application's port, above those of the nodes.
application_offset=40

# start_nginx FOLDER PORT PATH SERVER: runs nginx with that server block until it answers PATH.
start_nginx() {
    mkdir -p "$1"
    cat > "$1/nginx.conf" <<TEXT
daemon off;
master_process off;
pid $1/nginx.pid;
error_log $1/error.log;
events { worker_connections 4000; }
http {
    access_log off;
    sendfile on;
    open_file_cache max=10;
    keepalive_requests 1000000000;
    keepalive_timeout 1h;
    client_body_temp_path $1/body;
    proxy_temp_path $1/proxy;
    fastcgi_temp_path $1/fastcgi;
    uwsgi_temp_path $1/uwsgi;
    scgi_temp_path $1/scgi;
    $4
}
TEXT
    "$(command -v nginx || echo /usr/sbin/nginx)" -p "$1" -c "$1/nginx.conf" -e "$1/error.log" &
    started+=($!)
    wait_ready "$2" "$3"
}

# run_application FOLDER: serves the files in it.
run_application() {
    local port=$((base + application_offset))
    start_nginx "$1" "$port" /small "server { listen 127.0.0.1:$port backlog=1024; root $1; }"
}

# run_nginx_proxy NAME PORT TO: relays requests to the port TO.
run_nginx_proxy() {
    start_nginx "$scratch/$1" "$2" /small "upstream next { server 127.0.0.1:$3; keepalive 256; }
    server {
        listen 127.0.0.1:$2 backlog=1024;
        location / {
            proxy_pass http://next;
            proxy_http_version 1.1;
            proxy_set_header Connection '';
        }
    }"
}

# make_application: a folder with a small file to serve.
make_application() {
    application=$scratch/application
    mkdir -p "$application"
    head -c 1024 /dev/zero | tr '\\0' x > "$application/small"
}

# run_proxied KIND [SETTING=VALUE...]: two nodes, the second one beside the application.
run_proxied() {
    local kind=$1
    shift
    (($# == 0)) || local -x "$@"
    run "$kind" front 0
    wait_ready $((base + to_http)) /readyz
    local -x PINGD_UPSTREAM=http://127.0.0.1:$((base + application_offset))
    run "$kind" back 1 "$base"
    wait_for 20 knows_all $((base + to_http)) 2
    # The first request opens the lane.
    wait_for 20 answers "$(address /proxy/back/small)" ||
        { echo "bench: the application is not reached: $(proxied_problem)" >&2; exit 1; }
}

proxied_problem() { curl --silent --max-time 5 "$(address /proxy/back/small)"; }

make_keyring() {
    printf '["%s"]\n' "$(head -c 32 /dev/urandom | base64)" > "$scratch/keyring"
    chmod 600 "$scratch/keyring"
}

# One request at a time says what the way adds, 64 how much it takes. Then, of nginx too, two
# proxies in a row, whose CPU time is counted together.
measure_proxy() {
    local url application_port=$((base + application_offset)) front=$((base + to_http))
    make_application
    run_application "$application"
    if is_pingd "$1"; then
        run_proxied "$1"
        url=$(address /proxy/back/small)
    else
        url=http://127.0.0.1:$application_port/small
    fi
    load "${started[-1]}" alone- "$members_seconds" --threads 1 --connections 1 "$url"
    load "${started[-1]}" '' "$members_seconds" "${wrk_members[@]}" "$url"
    if ! is_pingd "$1"; then
        run_nginx_proxy back $((front + 1)) "$application_port"
        run_nginx_proxy front "$front" $((front + 1))
        url=$(address /small)
    fi
    load "${started[1]} ${started[2]}" chain- "$members_seconds" "${wrk_members[@]}" "$url"
    end_started
    is_pingd "$1" || return 0
    make_keyring
    run_application "$application"
    run_proxied "$1" "PINGD_KEYRING=$scratch/keyring"
    load "${started[1]} ${started[2]}" sealed- "$members_seconds" "${wrk_members[@]}" "$url"
    end_started
}

# peak_kib PID: the most memory that a process has ever had.
peak_kib() { awk '$1 == "VmHWM:" { print $2 }' "/proc/$1/status"; }

# fetch_large PREFIX: fetches the large body through both nodes, and prints MB per second.
fetch_large() {
    local got
    got=$(curl --silent --fail --max-time 600 --output /dev/null \
        --write-out '%{size_download} %{speed_download}' "$(address /proxy/back/large)")
    [[ ${got% *} == $((bulk_mib * 1024 * 1024)) ]] ||
        { echo "bench: the body came as ${got% *} bytes" >&2; exit 1; }
    echo "${1}rate $((${got#* } / 1000000))"
}

# large_body PREFIX: prints the rate, and the most memory that the body added to one of the nodes.
large_body() {
    local before=() after=() pid
    for pid in "${started[1]}" "${started[2]}"; do before+=("$(peak_kib "$pid")"); done
    in_turns 3 fetch_large "$1"
    for pid in "${started[1]}" "${started[2]}"; do after+=("$(peak_kib "$pid")"); done
    awk -v prefix="$1" -v a=$((after[0] - before[0])) -v b=$((after[1] - before[1])) \
        'BEGIN { printf "%smore %.2f\n", prefix, (a > b ? a : b) / 1024 }'
}

measure_bulk() {
    make_application
    # A hole costs no disk. It is read once before it counts, so that the system has its pages.
    truncate --size "${bulk_mib}M" "$application/large"
    cat "$application/large" > /dev/null
    run_application "$application"
    run_proxied "$1"
    large_body plain-
    end_started
    make_keyring
    run_application "$application"
    run_proxied "$1" "PINGD_KEYRING=$scratch/keyring"
    large_body sealed-
    end_started
}
