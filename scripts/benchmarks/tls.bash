# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of the API over TLS; sourced by it, after measurements.bash. nginx has
# the same certificate, and answers with the bytes that pingd has answered with before.
#
# Both servers have the same certificate (ECDSA, P-256). The machine's settings for OpenSSL are
# ignored, because another curve changes the cost of a handshake severalfold.

make_certificate() {
    [[ -s $scratch/tls.pem ]] && return
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 \
        -subj /CN=localhost -addext subjectAltName=DNS:localhost,IP:127.0.0.1 \
        -keyout "$scratch/tls.key" -out "$scratch/tls.crt" 2> /dev/null
    (umask 077; cat "$scratch/tls.crt" "$scratch/tls.key" > "$scratch/tls.pem")
}

secure_address() { echo "https://127.0.0.1:$((base + to_http))/members"; }

ask_securely() { curl --silent --fail --insecure --max-time 10 "$(secure_address)"; }

run_secure_nginx() {
    local folder=$scratch/nginx-tls
    mkdir -p "$folder"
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
        listen 127.0.0.1:$((base + to_http)) ssl backlog=1024;
        ssl_certificate $scratch/tls.crt;
        ssl_certificate_key $scratch/tls.key;
        ssl_protocols TLSv1.2 TLSv1.3;
        location = /members { return 200 '$(< "$scratch/secure")
'; }
    }
}
TEXT
    "$(command -v nginx || echo /usr/sbin/nginx)" -p "$folder" -c "$folder/nginx.conf" \
        -e "$folder/error.log" &
    started+=($!)
}

# handshakes KIND: connections with one request each, per second of the server's CPU time.
handshakes() {
    local before after count
    before=$(cpu_ticks "${started[0]}")
    count=$(python3 scripts/benchmarks/handshakes.py 127.0.0.1 "$((base + to_http))" 2 "$1")
    after=$(cpu_ticks "${started[0]}")
    awk -v ticks=$((after - before)) -v hertz="$(getconf CLK_TCK)" -v count="$count" -v kind="$1" \
        'BEGIN { printf "%s-rate %.0f\n", kind, count * hertz / ticks }'
}

# run_secure KIND: a server with the certificate.
run_secure() {
    make_certificate
    if [[ $1 == nginx ]]; then
        run_secure_nginx
    else
        PINGD_HTTP_TLS_CERT=$scratch/tls.pem run "$1" one 0
    fi
    wait_for 11 ask_securely > /dev/null
    [[ $1 == nginx ]] || ask_securely > "$scratch/secure"
}

# Requests on 64 connections, and connections with one request each. In many short turns: many
# machines are quicker in one minute than in the next.
measure_tls() {
    # OpenSSL's own defaults: settings of this machine may choose slower curves for all programs.
    local -x OPENSSL_CONF=/dev/null
    run_secure "$1"
    load "${started[0]}" '' 2 "${wrk_members[@]}" "$(secure_address)"
    in_turns 1 handshakes full
    in_turns 1 handshakes tickets
    end_all_nodes
}

measure_idle_tls() {
    local holder
    local -x OPENSSL_CONF=/dev/null
    run_secure "$1"
    : > "$scratch/parked"
    python3 scripts/benchmarks/idle.py 127.0.0.1 "$((base + to_http))" "$parked" tls \
        <&"$silence" > "$scratch/parked" 2>&1 &
    holder=$!
    started+=("$holder")
    wait_for 300 grep -q ready "$scratch/parked" ||
        { echo "bench: the connections were not opened: $(< "$scratch/parked")" >&2; exit 1; }
    private_kib "${started[0]}" | awk '{ printf "private %.1f\n", $1 / 1024 }'
    end_all_nodes
}
