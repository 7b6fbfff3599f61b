name: "a b"
bind: 127.0.0.1:1
advertise: 10.0.0.1
join: host
profile: lan
meta: [zone=1a, role=web]
label: blue
key: AAECAwQFBgcICQoLDA0ODw==
serf: 1
skip-inbound-label-check: false
no-verify-incoming: no
no-verify-outgoing: off
no-compression: 0
no-lanes: On
disable-tcp-pings: true
no-pong: yes
http-insecure: on
probe-interval: 1500ms
probe-timeout: 250ms
gossip-interval: 50ms
gossip-to-the-dead-time: 30s
push-pull-interval: 2m
tcp-timeout: 500ms
dead-node-reclaim-time: 0s
ping: 1ms
http-header-timeout: 100ms
http-body-timeout: 3s
http-body-progress-timeout: 3s
http-idle-timeout: 3s
http-write-timeout: 3s
proxy-timeout: 3s
protocol-version: 1
indirect-checks: 0
awareness-max-multiplier: 1
suspicion-mult: 1
suspicion-max-timeout-mult: 1
gossip-nodes: 1
retransmit-mult: 1
udp-buffer-size: 1300
receive-buffer-bytes: 8192
send-buffer-bytes: 8192
inbox-messages: 1
inbox-bytes: 1024
delivery-attempts: 1
http-threads: 1
http-max-connections: 1
http-max-connections-per-address: 0
http-max-pipelined: 1
http-max-request-line: 64
http-max-fields: 1000
http-max-header-bytes: 999
http-max-body: 9999
cidrs-allowed: [10.0.0.0/8]
disable-tcp-pings-for-node: [a, b]
data-dir: data
http: 127.0.0.1:80
http-allow: [read, send]
http-host: [a, b]
upstream: unix:/run/app.sock
proxy-methods: [GET, POST]
proxy-path: [/api, /v2]
log-level: trace
log-format: text
---
bind: 127.0.0.1
advertise: "[::1]:7"
join: [host, "[::1]:1"]
profile: wan
meta: {zone: 1a, role: "2"}
label: "a b"
key: AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=
serf: 0
skip-inbound-label-check: true
no-verify-incoming: yes
no-verify-outgoing: on
no-compression: 1
no-lanes: TRUE
disable-tcp-pings: false
no-pong: no
http-insecure: off
probe-interval: 2m
probe-timeout: 1s
gossip-interval: 0s
gossip-to-the-dead-time: 1h
push-pull-interval: 0s
tcp-timeout: 1m
dead-node-reclaim-time: 1h
ping: 3s
http-header-timeout: 5s
http-body-timeout: 2m
http-body-progress-timeout: 1m
http-idle-timeout: 1h
http-write-timeout: 1m
proxy-timeout: 5m
protocol-version: 5
indirect-checks: 9
awareness-max-multiplier: 9
suspicion-mult: 9
suspicion-max-timeout-mult: 9
gossip-nodes: 9
retransmit-mult: 9
udp-buffer-size: 65507
inbox-messages: 1000000
inbox-bytes: 68719476736
delivery-attempts: 1000
http-threads: 64
http-max-connections: 100000
http-max-connections-per-address: 9
http-max-pipelined: 9
http-max-request-line: 65536
http-max-header-bytes: 65536
http-max-body: 16777216
http: unix:/run/pingd.sock
http-allow: operate
upstream: http://127.0.0.1:8080
log-level: debug
log-format: json
---
bind: ":5"
join: a,b
profile: local
meta: zone=1a
probe-interval: 0s
gossip-interval: 1s
ping: 24h
delegate-protocol-min: 1
delegate-protocol-max: 3
delegate-protocol-version: 2
log-level: info
keyring: FOLDER/keyring
http-token-file: FOLDER/tokens
---
bind: "[::]"
join-once: true
join: a
log-level: notice
---
bind: localhost
require-node-names: TRUE
log-level: warning
---
require-node-names: On
log-level: warn
---
log-level: error
---
log-level: critical
---
discover: office
keep-dead: 168h
keep-left: 30m
leave-on-stop: true
reconnect-timeout: 0s
http-origin: [https://console.example.com, "http://localhost:3000"]
http-tls-cert: FOLDER/tls/n.pem
http-tls-key: FOLDER/tls/n.pem
http-tls-client-ca: FOLDER/tls/ca.pem
upstream: https://127.0.0.1:8443
upstream-ca: FOLDER/tls/ca.pem
proxy-keep-host: true
proxy-listen: 127.0.0.1:0
---
label: NULL
http-allow: read,send
http-origin: https://console.example.com
proxy-keep-host: no
proxy-listen: apps.example
---
dns: 127.0.0.1:0
dns-domain: cluster.internal
service: [api=http://127.0.0.1:3000, db=tcp://127.0.0.1:5432]
service-check: api=/healthz
service-check-interval: 1.5s
service-domain: [apps.example]
proxy-listen: 127.0.0.1:0
relay-broadcasts: true
no-crash-detection: true
keep-dead: 3d
inbox-bytes: 64MiB
---
service:
  api: http://127.0.0.1:3000
service-check:
  api: /healthz
---
observe: [127.0.0.1:7946, 127.0.0.1:7947]
observe-kind: loki
observe-interval: 30s
observe-heartbeat-timeout: 0s
observe-tls-ca: FOLDER/tls/ca.pem
observe-tls-cert: FOLDER/tls/n.pem
observe-tls-key: FOLDER/tls/n.pem
observe-tls-server-name: n
---
reader-timeout: 2h
proxy-streams: 1000
service: ["api=http://127.0.0.1:3000", "api/canary=http://127.0.0.1:3001", "db=tcp://127.0.0.1:5432"]
service-check: api=/healthz
service-weight: api/canary=5
service-tags: api=v2
service-connections: api=4
service-check-host: api=example.com
service-check-status: api=200-299
service-check-command: db=true
service-check-timeout: 3s
service-register: 127.0.0.1/32
service-allow: db=tag:role=app
forward: 127.0.0.1:21432=db
forward-insecure: true
shutdown-timeout: 20s
detours: never
no-lane-relay: true
access-log: stdout
---
public-listen: ["127.0.0.1:0", "https://127.0.0.1:0"]
publish: ["example.com=web", "example.com/api=api", "*.example.com=web"]
public-cert: FOLDER/tls/n.pem
public-acme-webroot: FOLDER
public-acme-peer: http://gw2.example.com
public-trusted-proxy: ["10.0.0.0/8", "unix"]
public-ready-path: /ready
public-shutdown-delay: 5s
public-max-connections: 100
public-max-connections-per-address: 0
public-idle-timeout: 30s
public-buffer: 1GiB
---
forward: {21432: db}
public-listen: 127.0.0.1:0
publish: {example.com: web}
detours: auto
---
queue-bytes: 64MiB
no-jobs: true
service-register: shop=127.0.0.1:20000-20999
---
data-dir: FOLDER/data
public-listen: ["127.0.0.1:0", "https://127.0.0.1:0"]
publish: ["example.com=web", "api.example.com=api"]
public-redirect: www.example.com=example.com
public-page: ["503=FOLDER/page.html", "example.com/maintenance=FOLDER/page.html"]
public-maintenance: api.example.com
service-sticky: ["web=cookie", "api=address"]
public-proxy-protocol: ["10.0.0.0/8", "unix"]
public-acme: ops@example.com
public-acme-directory: https://127.0.0.1:1/dir
public-acme-ca: FOLDER/tls/ca.pem
public-acme-eab-file: FOLDER/eab
public-acme-profile: shortlived
public-acme-secret-file: FOLDER/secret
---
data-dir: FOLDER/data
public-listen: ["127.0.0.1:0", "https://127.0.0.1:0"]
publish: example.com=web
public-acme: ops@example.com
public-acme-directory: staging
---
public-listen: 127.0.0.1:0
publish: {example.com: web}
public-redirect: {www.example.com: example.com}
public-page: {503: FOLDER/page.html}
service-sticky: {web: cookie}
service-register: {shop: "127.0.0.1:20000-20999"}
---
sqs: 127.0.0.1:29324
no-public-http2: true
public-listen: 127.0.0.1:0
publish: {example.com: web, staging.example.com: web}
site:
  example.com:
    max-body: 100MB
    compress: true
    header: {Strict-Transport-Security: max-age=31536000, Server: ""}
  example.com/git: {timeout: 10m, buffer: false}
  staging.example.com: {password-file: FOLDER/users, allow: [10.0.0.0/8]}
  staging.example.com/open: {password-file: off, allow: [0.0.0.0/0, "::/0"]}
---
public-listen: 127.0.0.1:0
publish: example.com=web
site: ["example.com/git timeout=10m", "example.com compress=true"]
---
public-listen: 127.0.0.1:0
publish: {example.com: web, example.com/api: api, "*": rest}
site:
  example.com/api: {strip-prefix: true, request-header: {X-Tenant: shop, X-Debug: ""}}
  example.com/admin: {auth: login/verify, auth-headers: [Remote-User]}
  example.com/admin/open: {auth: off}
  example.com/old: {redirect: /new/}
  example.com/old/kept: {redirect: off}
  example.com/metrics: {respond: 404}
  example.com/metrics/open: {respond: off}
  example.com/about: {respond: FOLDER/page.html}
  example.org: {redirect: "https://example.com/"}
  "*": {max-body: 1MB}
---
public-listen: 127.0.0.1:0
service: {web: "file:FOLDER"}
service-fallback: {web: /page.html}
service-register: {app: "file:/srv/app"}
publish: {example.com: web, example.com/dav: dav}
site:
  example.com/admin: {auth: login/verify, auth-host: login.example.com, intended: true}
  example.com/dav: {strip-prefix: true, request-header: {X-Script-Name: /dav}}
---
gossip-insecure: true
http-user: {nobody: [read, send], 1002: deploy=shop, 1003: "event=chat.*"}
service: {blog: "http://127.0.0.1:3000"}
service-publish: {blog: [blog.example.com, www.example.com]}
public-listen: 127.0.0.1:0
public-domain: [example.com, example.org]
publish: {example.com: web}
site:
  example.com: {rate-limit: 100/s, deny: [203.0.113.7, 198.51.100.0/24]}
  example.com/login: {rate-limit: 5/15m POST PUT}
  example.com/open: {rate-limit: off, deny: off}
  example.com/packed: {header: {Content-Encoding: gzip}}
  blog.example.com: {max-body: 1MB}
---
join: AAECAwQFBgcICQoLDA0ODw==@127.0.0.1:1
http-user: nobody=read,send
