# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of visitors' traffic; sourced by it, after proxies.bash. Two hops lead
# to the applications: two nodes with a gossip key, or two haproxy with TLS between them. The site
# is nginx, and the chat is streams.py.
#
# Each stream carries 100 kB before it falls silent. A client that never reads holds 1.2 MB of the
# kernel's memory; once all sockets exceed net.ipv4.tcp_mem, Linux slows every connection.

# Ports above base: the chat, the first hop, and the second of haproxy.
chat_offset=41 public_offset=42 site_forward_offset=43 chat_forward_offset=44 to_second_hop=4
# The --http-threads of pingd, which haproxy gets too; nginx is one process.
threads=1
scheme=http wrk_alone=(--threads 1 --connections 1)

at() { echo "127.0.0.1:$((base + $1))"; }

# run_haproxy NAME SECTIONS
run_haproxy() {
    cat > "$scratch/$1.cfg" <<TEXT
global
    maxconn $(($(ulimit -n) / 3))
    nbthread $threads
    tune.pipesize 1048576
defaults
    mode http
    http-reuse always
    option splice-request
    option splice-response
    # It includes the TLS handshake, and a thousand at once can take 20 s.
    timeout connect 1m
    timeout client 5m
    timeout server 5m
$2
TEXT
    "$(command -v haproxy || echo /usr/sbin/haproxy)" -q -f "$scratch/$1.cfg" &
    started+=($!)
}

# haproxy_sections FROM BIND_OPTIONS SITE CHAT SITE_TCP CHAT_TCP SERVER_OPTIONS [LINE_OF_SITE]
haproxy_sections() {
    local forwarded=$'http-request del-header X-Forwarded-For\n    option forwardfor'
    # Only the first hop sees the visitor.
    (($1 == 0)) || forwarded=
    cat <<TEXT
listen site
    bind $(at $((public_offset + $1))) $2
    ${8:-}
    $forwarded
    use_backend chat if { hdr(host) chat.test }
    server next $(at "$3") $7
backend chat
    server next $(at "$4") $7
listen site-tcp
    mode tcp
    bind $(at $((site_forward_offset + $1))) $2
    server next $(at "$5") $7
listen chat-tcp
    mode tcp
    bind $(at $((chat_forward_offset + $1))) $2
    server next $(at "$6") $7
TEXT
}

run_haproxy_hops() {
    local second=$((public_offset + to_second_hop))
    make_certificate
    run_haproxy front "$(haproxy_sections 0 '' "$second" "$second" $((second + 1)) \
        $((second + 2)) 'ssl verify none')"
    run_haproxy back "$(haproxy_sections "$to_second_hop" "ssl crt $scratch/tls.pem" \
        "$application_offset" "$chat_offset" "$application_offset" "$chat_offset" '')"
}

# run_node_hops KIND [OPTION OF THE FIRST...]
run_node_hops() {
    local site chat
    local -x PINGD_HTTP_THREADS=$threads
    site=$(at "$application_offset") chat=$(at "$chat_offset")
    make_keyring
    "${!1}" --name front --bind "$(at 0)" --http "$(at "$to_http")" --keyring "$scratch/keyring" \
        --public-listen "$(at "$public_offset")" --publish site.test=site --publish chat.test=chat \
        --forward "$(at "$site_forward_offset")=site-tcp" \
        --forward "$(at "$chat_forward_offset")=chat-tcp" "${@:2}" &> "$scratch/front.log" &
    started+=($!)
    wait_ready $((base + to_http)) /readyz
    "${!1}" --name back --bind "$(at 1)" --http "$(at $((to_http + 1)))" --join "$(at 0)" \
        --keyring "$scratch/keyring" --service "site=http://$site" --service "chat=http://$chat" \
        --service "site-tcp=tcp://$site" --service "chat-tcp=tcp://$chat" \
        --service-allow site-tcp=front --service-allow chat-tcp=front &> "$scratch/back.log" &
    started+=($!)
}

# visit HOST OFFSET PATH [CURL OPTION...]
visit() {
    curl --silent --fail --max-time 600 --output /dev/null --header "Host: $1.test" "${@:4}" \
        "$scheme://$(at "$2")$3"
}

all_ways_lead_on() {
    visit site "$public_offset" /small && visit site "$site_forward_offset" /small &&
        visit chat "$public_offset" / && visit chat "$chat_forward_offset" /
}

wait_for_applications() {
    wait_for 20 all_ways_lead_on || { echo 'bench: the applications are not reached' >&2; exit 1; }
}

run_applications() {
    make_application
    run_application "$application"
    python3 scripts/benchmarks/streams.py serve $((base + chat_offset)) &
    started+=($!)
}

# A hole costs no disk. It is read once before it counts, so that the system has its pages.
make_large() {
    truncate --size "${bulk_mib}M" "$application/large"
    cat "$application/large" > /dev/null
}

# run_hops KIND [OPTION...]: the applications and both hops, whose pids are then in hops.
run_hops() {
    run_applications
    if is_pingd "$1"; then run_node_hops "$@"; else run_haproxy_hops; fi
    hops=("${started[@]:2}")
    wait_for_applications
}

# load_site PREFIX WRK_OPTION...: each request has a URL of its own, and a browser's headers.
load_site() {
    load "${hops[*]}" "$1" "$members_seconds" "${@:2}" --script scripts/benchmarks/varied.lua \
        --header 'Host: site.test' --header 'Accept: text/html,application/xml;q=0.9,*/*;q=0.8' \
        --header 'User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101' \
        --header 'Accept-Language: en-US,en;q=0.5' --header "Cookie: session=$RANDOM$RANDOM" \
        "$scheme://$(at "$public_offset")/small?page="
}

# thread_times: for each thread of the hops, its process, path, name and nanoseconds of CPU.
thread_times() {
    local pid task
    for pid in "${hops[@]}"; do
        for task in "/proc/$pid/task/"*; do
            echo "$pid $task $(cat "$task/comm" "$task/schedstat" 2> /dev/null | xargs)"
        done
    done
}

# load_with_gossip_share KIND: also prints the gossip thread's share of its node's CPU under that
# load. Of two nodes, the larger share counts.
load_with_gossip_share() {
    thread_times > "$scratch/threads"
    load_site '' "${wrk_members[@]}"
    is_pingd "$1" || return 0
    thread_times | awk '
        NF < 4 { next }
        NR == FNR { before[$2] = $4; next }
        { time = $4 - before[$2]; all[$1] += time }
        $3 == "memberlist" { gossip[$1] += time }
        END {
            for (pid in gossip) if (gossip[pid] / all[pid] >= most) most = gossip[pid] / all[pid]
            if (most == "") { print "bench: no gossip thread was found" > "/dev/stderr"; exit 1 }
            print "gossip-share", most
        }' "$scratch/threads" -
}

# at_twin COMMAND...: with the ports and pids of two more nodes, before the same applications.
at_twin() {
    local base=$((base + 10)) hops=("${started[@]:4:2}")
    local application_offset=$((application_offset - 10)) chat_offset=$((chat_offset - 10))
    "$@"
}

# run_twin KIND [OPTION...]
run_twin() {
    at_twin run_node_hops "$@"
    at_twin wait_for 20 all_ways_lead_on
}

# load_both PREFIX TWIN_PREFIX: in short turns, because the machine's speed drifts by more than the
# difference between the pairs.
load_both() {
    local turn turns=$((2 * members_seconds)) members_seconds=1
    for ((turn = 0; turn < turns; turn++)); do
        load_site "$1" "${wrk_members[@]}"
        at_twin load_site "$2" "${wrk_members[@]}"
    done
}

# time_visit NAME ARGUMENT...: the median of some visits.
time_visit() {
    local i
    for ((i = 0; i < visits; i++)); do
        visit "${@:2}" --write-out '%{time_total}\n' || exit 1
    done | sort -n |
        awk -v name="$1" -v count="$visits" '2 * NR - 1 == count { print name, $1 * 1000 }'
}

# hold_streams KIND OFFSET COUNT: returns when streams.py, the last of started, has opened them.
hold_streams() {
    : > "$scratch/streams"
    python3 scripts/benchmarks/streams.py "$1" $((base + $2)) "$3" > "$scratch/streams" &
    started+=($!)
    wait_for 180 has_opened_or_ended $! || true
    grep -q open "$scratch/streams" || { echo "bench: $3 streams did not open" >&2; exit 1; }
}

has_opened_or_ended() { grep -q open "$scratch/streams" || ! kill -0 "$1" 2> /dev/null; }

# time_downloads: alone, and then beside visitors who ask for the same and never read. The first
# download beside them runs while their buffers fill.
time_downloads() {
    time_visit http-down site "$public_offset" /large > "$scratch/downloads"
    hold_streams unread "$public_offset" "$unread"
    visits=1 time_visit unread site "$public_offset" /large >> "$scratch/downloads"
    visits=1 time_visit unread-next site "$public_offset" /large >> "$scratch/downloads"
    awk '{ print } NR == 1 { alone = $2; next } { print $1 "-share", alone / $2 }' \
        "$scratch/downloads"
}

measure_traffic() {
    local downloads
    run_hops "$1"
    make_large
    load_site alone- "${wrk_alone[@]}"
    time_visit tcp-down site "$site_forward_offset" /large
    time_visit tcp-up chat "$chat_forward_offset" /large --upload-file "$application/large"
    wrk --threads 1 --connections 8 --duration $((members_seconds + 2)) --timeout 60 \
        --header 'Host: site.test' "http://$(at "$public_offset")/large" > /dev/null &
    downloads=$!
    sleep 1
    load_site beside- "${wrk_alone[@]}"
    wait "$downloads"
    load_with_gossip_share "$1"
    time_downloads
    end_all_nodes
    if is_pingd "$1"; then
        run_hops "$1" --access-log "$scratch/access.log"
        run_twin "$1" --public-buffer 0
        load_both logged- unlogged-
        at_twin time_visit streamed-up chat "$public_offset" /large -T "$application/large"
    else
        run_hops "$1"
    fi
    # The last one, because the disk stays busy for a while after it.
    time_visit http-up chat "$public_offset" /large --upload-file "$application/large"
    end_all_nodes
    rm -f "$scratch/access.log"
    sync
}

hops_kib() { echo $(($(private_kib "${hops[0]}") + $(private_kib "${hops[1]}"))); }

measure_streams() {
    local kind before offset count=$parked
    # haproxy needs two descriptors and a TLS handshake for each.
    is_pingd "$1" || count=$((count / 10))
    for kind in upgrade events tcp; do
        run_hops "$1"
        if is_pingd "$1"; then run_twin "$1"; fi
        load_site warm- "${wrk_members[@]}" > /dev/null
        before=$(hops_kib) offset=$public_offset
        [[ $kind != tcp ]] || offset=$chat_forward_offset
        hold_streams "$kind" "$offset" "$count"
        awk "BEGIN { print \"$kind-each\", ($(hops_kib) - $before) / $count }"
        if is_pingd "$1"; then load_both "$kind-with-" "$kind-without-"; fi
        kill -USR1 "${started[-1]}"
        wait "${started[-1]}"
        unset 'started[-1]'
        end_all_nodes
    done
}
