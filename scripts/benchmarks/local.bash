# SPDX-License-Identifier: Apache-2.0
#
# What scripts/bench measures of an instance on the gateway's own host; sourced by it, after
# traffic.bash. One hop leads to the applications: a node, haproxy, or nginx. Each has a port with
# TLS for visitors, and nginx is measured only there.

secure_offset=45

run_local_node() {
    local site chat
    site=$(at "$application_offset") chat=$(at "$chat_offset")
    "${!1}" --name front --bind "$(at 0)" --http "$(at "$to_http")" --http-threads "$threads" \
        --publish site.test=site --publish chat.test=chat --public-buffer "$buffer" \
        --service "site=http://$site" --service "chat=http://$chat" \
        --public-listen "$(at "$public_offset")" --public-cert "$scratch/tls.pem" \
        --public-listen "https://$(at "$secure_offset")" \
        --forward "$(at "$site_forward_offset")=site-tcp" --service "site-tcp=tcp://$site" \
        --forward "$(at "$chat_forward_offset")=chat-tcp" --service "chat-tcp=tcp://$chat" \
        --service-allow site-tcp=front --service-allow chat-tcp=front &> "$scratch/front.log" &
    started+=($!)
}

run_local_haproxy() {
    run_haproxy front "$(haproxy_sections 0 '' "$application_offset" "$chat_offset" \
        "$application_offset" "$chat_offset" '' \
        "bind $(at "$secure_offset") ssl crt $scratch/tls.pem alpn h2,http/1.1")"
}

run_local_nginx() {
    start_nginx "$scratch/front" $((base + public_offset)) /small "
    upstream site { server $(at "$application_offset"); keepalive 256; }
    server {
        listen $(at "$public_offset");
        listen $(at "$secure_offset") ssl backlog=1024;
        ssl_certificate $scratch/tls.crt;
        ssl_certificate_key $scratch/tls.key;
        ssl_protocols TLSv1.2 TLSv1.3;
        location / {
            proxy_pass http://site;
            proxy_http_version 1.1;
            proxy_set_header Connection '';
            proxy_set_header Host \$host;
            proxy_set_header X-Forwarded-For \$remote_addr;
            proxy_buffers 8 64k;
            proxy_max_temp_file_size 0;
        }
    }"
}

# run_local KIND [PUBLIC_BUFFER]: the applications and the hop, whose pid is then in hops.
run_local() {
    local buffer=${2:-4GiB}
    make_certificate
    run_applications
    if is_pingd "$1"; then run_local_node "$1"; else "run_local_$1"; fi
    hops=("${started[2]}")
    if [[ $1 != nginx && $1 != caddy ]]; then wait_for_applications; fi
}

measure_secure_visitors() {
    local scheme=https public_offset=$secure_offset
    load_site tls- "${wrk_members[@]}"
    load_site tls-alone- "${wrk_alone[@]}"
    time_visit tls-down site "$public_offset" /large --insecure --http1.1
}

measure_local() {
    # OpenSSL's own defaults: settings of this machine may choose slower curves for all programs.
    local -x OPENSSL_CONF=/dev/null
    run_local "$1"
    make_large
    measure_secure_visitors
    if [[ $1 != nginx ]]; then
        load_with_gossip_share "$1"
        load_site alone- "${wrk_alone[@]}"
        time_visit tcp-down site "$site_forward_offset" /large
        time_downloads
        end_all_nodes
        run_local "$1" 0
        time_visit streamed-up chat "$public_offset" /large --upload-file "$application/large"
    fi
    end_all_nodes
}
