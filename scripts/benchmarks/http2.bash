# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of HTTP/2 and of a site's rules; sourced by it, after local.bash.

run_local_caddy() {
    cat > "$scratch/Caddyfile" <<TEXT
{
    admin off
    auto_https off
}
http://:$((base + public_offset)) {
    bind 127.0.0.1
    reverse_proxy $(at "$application_offset")
}
https://:$((base + secure_offset)) {
    bind 127.0.0.1
    tls $scratch/tls.pem $scratch/tls.pem
    reverse_proxy $(at "$application_offset")
}
TEXT
    HOME=$scratch GOMAXPROCS=$threads caddy run --config "$scratch/Caddyfile" \
        &> "$scratch/front.log" &
    started+=($!)
    wait_ready $((base + public_offset)) /small
}

# load_streams PREFIX H2LOAD_OPTION...: a browser's headers, and 1,000 URLs in turn.
load_streams() {
    local before
    seq 1000 | sed "s|^|https://site.test:$((base + secure_offset))/small?page=|" > "$scratch/urls"
    before=$(ticks_of "${hops[@]}")
    h2load --duration "$members_seconds" --input-file "$scratch/urls" "${@:2}" \
        --connect-to "$(at "$secure_offset")" --header 'accept-language: en-US,en;q=0.5' \
        --header 'accept: text/html,application/xml;q=0.9,*/*;q=0.8' \
        --header 'user-agent: Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101' \
        --header "cookie: session=$RANDOM$RANDOM" > "$scratch/h2load"
    if ! grep -q 'status codes: [1-9][0-9]* 2xx, 0 3xx, 0 4xx, 0 5xx' "$scratch/h2load" ||
        ! grep -q 'Application protocol: h2' "$scratch/h2load"; then
        cat "$scratch/h2load" >&2
        exit 1
    fi
    awk -v ticks=$(($(ticks_of "${hops[@]}") - before)) -v hertz="$(getconf CLK_TCK)" \
        -v prefix="$1" '/^status codes/ { print prefix "cpu", ticks / hertz * 1e6 / $3 }' \
        "$scratch/h2load"
}

measure_http2() {
    local -x OPENSSL_CONF=/dev/null
    run_local "$1"
    make_large
    load_streams '' --clients 16 --max-concurrent-streams 4
    /usr/bin/python3 -B scripts/benchmarks/beside.py \
        $((base + secure_offset))
    end_all_nodes
}

# Beside the kind plain, pingd has a site with all keys but the password.
measure_rules() {
    local site='site.test max-body=100MB,site.test timeout=2m,site.test buffer=true'
    site+=',site.test allow=127.0.0.0/8,site.test compress=true'
    site+=',site.test header=Strict-Transport-Security: max-age=31536000'
    [[ $1 == plain ]] || local -x PINGD_SITE=$site
    run_local pingd
    load_site '' "${wrk_members[@]}"
    end_all_nodes
}

measure_pages() {
    local program=()
    [[ $1 == caddy ]] || program=("$pingd")
    make_certificate
    in_network pages.py "$scratch/tls.pem" "${program[@]}"
}
