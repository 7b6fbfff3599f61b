# Varnish in front of a node's API, without TLS. It caches only what applications behind /proxy
# allow.
vcl 4.1;

backend node {
    .host = "127.0.0.1";
    .port = "8946";
    .first_byte_timeout = 6m;           # longer than the longest wait=
    .probe = { .url = "/readyz"; }
}

sub vcl_recv {
    # Events never end, so they must not be stored.
    if (req.url ~ "^/events") { return (pipe); }
    # Long polls must not wait for each other.
    if (req.url !~ "^/proxy/") { return (pass); }
}
