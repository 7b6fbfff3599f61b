# SPDX-License-Identifier: Apache-2.0
#
# The servers that scripts/bench compares, started and watched; sourced by it, after
# scripts/parts/nodes.bash. A KIND is pingd, other (another build of pingd), go
# (scripts/benchmarks/gogateway), or nginx or loop (scripts/benchmarks/bareloop), which answer with
# bytes that pingd has answered with before.
#
# The sourcing script sets pingd, other, gogateway, gomembers, bareloop (programs), base and to_http
# (ports).

is_pingd() { [[ $1 == pingd || $1 == other ]]; }

# run KIND NAME OFFSET [JOIN]: starts a node; its pid is then the last of started. It gossips on
# base+OFFSET and answers HTTP to_http above that.
run() {
    local kind=$1 name=$2 gossip=$((base + $3)) http=$((base + $3 + to_http)) join=()
    if is_pingd "$kind"; then
        [[ -z ${4:-} ]] || join=(--join "127.0.0.1:$4")
        # The Go programs, which join it or are compared with it, have no key.
        PINGD_GOSSIP_INSECURE=${insecure:-true} PINGD_HTTP_MAX_CONNECTIONS=12000 "${!kind}" \
            --name "$name" --bind "127.0.0.1:$gossip" --http "127.0.0.1:$http" "${join[@]}" \
            > "$scratch/$name.out" 2> "$scratch/$name.log" &
    else
        [[ -z ${4:-} ]] || join=(-join "127.0.0.1:$4")
        "$gogateway" -name "$name" -port "$gossip" -http "127.0.0.1:$http" "${join[@]}" \
            > "$scratch/$name.out" 2> "$scratch/$name.log" &
    fi
    started+=($!)
}

# run_cluster KIND COUNT: so many that know each other, the first one on base; the pid of that one
# is started[0].
run_cluster() {
    local i
    run "$1" node0 0
    wait_ready $((base + to_http)) "$(ready_path "$1")"
    for ((i = 1; i < $2; i++)); do
        run "$1" "node$i" "$i" "$base"
    done
    # A stock node may learn from its next push/pull alone what gossip has not told it.
    for ((i = 0; i < $2; i++)); do
        wait_for 180 knows_all $((base + to_http + i)) "$2" ||
            { echo "bench: $1 $i does not know all $2" >&2; exit 1; }
    done
}

# run_nginx SMALL LARGE: answers /members with the bytes of the file SMALL, and /large with as many
# as the file LARGE has. One process, no log, connections kept for ever. A text of nginx's
# configuration has at most 4 KiB, so that the large body is joined from a part of it.
run_nginx() {
    local folder=$scratch/nginx large part
    mkdir -p "$folder"
    large=$(wc -c < "$2")
    part=$(head -c 3000 "$2" | tr -d "'\\\\\$\n" | head -c 2000)
    cat > "$folder/nginx.conf" <<TEXT
daemon off;
master_process off;
pid $folder/nginx.pid;
error_log $folder/error.log;
worker_rlimit_nofile 20000;
events { worker_connections 16000; }
http {
    access_log off;
    default_type application/json;
    keepalive_requests 1000000000;
    keepalive_timeout 1h;
    client_body_temp_path $folder/body;
    proxy_temp_path $folder/proxy;
    fastcgi_temp_path $folder/fastcgi;
    uwsgi_temp_path $folder/uwsgi;
    scgi_temp_path $folder/scgi;
    server {
        listen 127.0.0.1:$((base + to_http)) backlog=1024;
        location = /members { return 200 '$(< "$1")
'; }
        location = /large {
            set \$part '$part';
            return 200 "$(printf "\$part%.0s" $(seq $(((large + 1999) / 2000))))";
        }
    }
}
TEXT
    "$(command -v nginx || echo /usr/sbin/nginx)" -p "$folder" -c "$folder/nginx.conf" \
        -e "$folder/error.log" &
    started+=($!)
    wait_ready $((base + to_http)) /members
}

# run_loop FILE: answers everything with the bytes of that file.
run_loop() {
    "$bareloop" $((base + to_http)) "$1" &
    started+=($!)
    wait_ready $((base + to_http)) /members
}

# is_ready PORT PATH: whether a GET is answered with 200; without a process, so that it is quick.
is_ready() {
    local status=''
    { exec 5<> "/dev/tcp/127.0.0.1/$1"; } 2> /dev/null || return 1
    printf 'GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' "$2" >&5
    IFS= read -r -t 1 status <&5 || true
    exec 5>&-
    [[ $status == *' 200 '* ]]
}

wait_ready() {
    local deadline=$((SECONDS + 11))
    until is_ready "$1" "$2"; do
        ((SECONDS < deadline)) || { echo "bench: nothing answers on port $1" >&2; exit 1; }
    done
}

# How the two are asked whether they are there.
ready_path() { if is_pingd "$1"; then echo /readyz; else echo /members; fi; }

end_started() {
    local pid
    for pid in "${started[@]}"; do
        end_process "$pid"
    done
    started=()
}

# All at once: many that leave one after the other would tell each other about it for minutes.
end_all_nodes() {
    {
        kill -KILL "${started[@]}" || true
        wait "${started[@]}" || true
    } 2> /dev/null
    started=()
}

knows_all() { [[ $(member_names "$1" | wc -l) -eq $2 ]]; }

# member_names PORT: what GET /members lists, of either program.
member_names() {
    curl --silent --fail --max-time 2 "http://127.0.0.1:$1/members" | grep -o '"name":"[^"]*"'
}

# cpu_ticks PID: user and system time of a process, its ended threads included.
cpu_ticks() {
    local stat
    stat=$(< "/proc/$1/stat")
    awk '{ print $12 + $13 }' <<< "${stat##*) }"
}

# ticks_of PID...: the same of several processes together.
ticks_of() {
    local pid sum=0
    for pid in "$@"; do sum=$((sum + $(cpu_ticks "$pid"))); done
    echo "$sum"
}

# all_ticks: user and system time of everything that was started. One process reads all: one for
# each of 500 busy nodes would take longer than the measurement.
all_ticks() {
    local folders=("${started[@]/#//proc/}")
    cat "${folders[@]/%//stat}" | awk '{ sub(/.*\) /, ""); sum += $12 + $13 } END { print sum }'
}

resident_kib() { awk '$1 == "VmRSS:" { print $2 }' "/proc/$1/status"; }

# private_kib PID: the memory that a process has for itself: its pages that belong to no file.
private_kib() { awk '$1 == "RssAnon:" { print $2 }' "/proc/$1/status"; }

# print_memory PID...: the mean private memory and the mean proportional share, in MiB. The share
# divides each page among the processes that use it (Pss in proc(5)).
print_memory() {
    local pid
    for pid in "$@"; do cat "/proc/$pid/smaps_rollup"; done | awk -v count=$# '
        $1 == "Anonymous:" { private += $2 }
        $1 == "Pss:" { share += $2 }
        END { printf "private %.2f\nshare %.2f\n", private / 1024 / count, share / 1024 / count }'
}
