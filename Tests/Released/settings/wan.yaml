access-log:
advertise:
awareness-max-multiplier: 8
bind: 0.0.0.0:7946
cidrs-allowed:
data-dir:
dead-node-reclaim-time: 0s
delegate-protocol-max: 0
delegate-protocol-min: 0
delegate-protocol-version: 0
delivery-attempts: 5
detours: auto
disable-tcp-pings-for-node:
disable-tcp-pings: false
discover:
dns-domain: pingd
dns:
forward-insecure: false
forward:
gossip-insecure: false
gossip-interval: 500ms
gossip-nodes: 4
gossip-to-the-dead-time: 1m
http-allow: [read, send, operate]
http-body-progress-timeout: 10s
http-body-timeout: 1m
http-header-timeout: 10s
http-host:
http-idle-timeout: 75s
http-insecure: false
http-max-body: 1048576
http-max-connections-per-address: 0
http-max-connections: 10000
http-max-fields: 100
http-max-header-bytes: 16384
http-max-pipelined: 128
http-max-request-line: 8192
http-origin:
http-threads:
http-tls-cert:
http-tls-client-ca:
http-tls-key:
http-token-file:
http-user:
http-write-timeout: 30s
http: 127.0.0.1:8946
inbox-bytes: 67108864
inbox-messages: 10000
indirect-checks: 3
join-once: false
join:
keep-dead: 72h
keep-left: 24h
key:
keyring:
label:
leave-on-stop: false
log-format: text
log-level: info
meta:
name: node1
no-compression: false
no-crash-detection: false
no-jobs: false
no-lane-relay: false
no-lanes: false
no-pong: false
no-public-http2: false
no-verify-incoming: false
no-verify-outgoing: false
observe-heartbeat-timeout: 1m
observe-interval: 10s
observe-kind:
observe-tls-ca:
observe-tls-cert:
observe-tls-key:
observe-tls-server-name:
observe:
ping:
probe-interval: 5s
probe-timeout: 3s
profile: wan
protocol-version: 2
proxy-keep-host: false
proxy-listen:
proxy-methods:
proxy-path:
proxy-streams: 16384
proxy-timeout: 1m
public-acme-ca:
public-acme-directory:
public-acme-eab-file:
public-acme-peer:
public-acme-profile:
public-acme-secret-file:
public-acme-webroot:
public-acme:
public-buffer: 4294967296
public-cert:
public-domain:
public-idle-timeout: 75s
public-listen:
public-maintenance:
public-max-connections-per-address: 1000
public-max-connections: 30000
public-page:
public-proxy-protocol:
public-ready-path:
public-redirect:
public-shutdown-delay: 10s
public-trusted-proxy:
publish:
push-pull-interval: 1m
queue-bytes: 1073741824
reader-timeout: 24h
receive-buffer-bytes: 2097152
reconnect-timeout: 24h
relay-broadcasts: false
require-node-names: false
retransmit-mult: 4
send-buffer-bytes:
serf: false
service-allow:
service-check-command:
service-check-host:
service-check-interval: 1s
service-check-status:
service-check-timeout: 2s
service-check:
service-connections:
service-domain:
service-fallback:
service-publish:
service-register:
service-sticky:
service-tags:
service-weight:
service:
shutdown-timeout: 5s
site:
skip-inbound-label-check: false
sqs:
suspicion-max-timeout-mult: 6
suspicion-mult: 6
tcp-timeout: 30s
udp-buffer-size: 1400
upstream-ca:
upstream:
