# SPDX-License-Identifier: Apache-2.0
"""Turns what scripts/bench took into its table, and into files when asked.

    report.py VALUES [--json FILE] [--markdown FILE] [--plot FILE]

VALUES has lines of "ROUND MEASUREMENT KIND WHAT NUMBER". The median of the rounds counts.
"""
import argparse
import html
import json
import math
from collections.abc import Iterator
from dataclasses import dataclass
from statistics import median

# Measurement, kind, and what was measured.
Key = tuple[str, str, str]
# For each round, the figures of its turns.
Taken = dict[Key, list[list[float]]]


@dataclass
class Row:
    """One line of the table: a number of pingd's beside one of another program, or of itself."""
    title: str
    measurement: str
    what: str
    unit: str
    peer: str = ""
    # What of the peer, when it is another number than `what`.
    peer_what: str = ""
    # Bounds on the ratio to the peer, or on pingd's number itself.
    ratio_at_most: float = None
    ratio_at_least: float = None
    at_most: float = None
    at_least: float = None
    # Whether the peer's number takes the place of `at_least` if it is lower.
    or_peer: bool = False


MEMBERS = "GET /members"
FAULTS = {"application": "application killed", "node": "node killed", "rolling": "rolling restart",
          "hang": "node hangs", "cut": "network cut"}
SHAPES: dict[str, str] = {"text": "to, text", "swapped": "text, to", "json": "to, json",
                          "key": "to, key, value"}
LINK_FAULTS = {"forgotten": "connection forgotten", "cut": "link cut", "outward": "A to B dropped",
               "backward": "B to A dropped", "dialling": "only B can dial",
               "rejected": "link rejects", "relay": "link cut, third member killed"}
STREAMS = {"upgrade": "WebSockets", "events": "event streams", "tcp": "forwards"}
SERVERS = {"gunicorn": "gunicorn", "uvicorn": "uvicorn", "go": "Go server"}
PLACES = {1: "one host", 3: "three hosts"}
FEATURES: list[tuple[str, str, float]] = [
    ("get", "GET of 1 KiB", 1.3),
    ("connect", "the same on a new connection", 1.3),
    ("handshake", "the same with a TLS handshake", 1.3),
    ("login", "GET of 1 KiB behind a login server", 1.3),
    ("post", "POST of 2 kB", 1.3),
    ("upload", "POST of 200 kB", 1.3),
    ("page", "a page of 40 kB", 1.3),
    ("page-h2", "the same over HTTP/2", 1.3),
    ("compressed", "the same over HTTP/1.1, compressed", 0.5),
    ("script", "a folder's script of 400 kB, compressed", 0.05),
    ("sibling", "the same with a .gz file beside it", 1.2),
    ("photo", "a folder's photo of 150 kB", 1.1),
    ("photo-h2", "the same over HTTP/2", 1.0),
]
DISTANCES = {"unlimited": "80 ms", "limited": "80 ms, 50 Mbit/s"}


def link_rows(fault: str, title: str) -> Iterator[Row]:
    for text, what, unit, most in [
        ("longest time without traffic", "gap", "s", 3),
        ("messages and calls that fail", "failed", "", 0),
        ("proxied requests that fail", "requests-failed", "", None),
        ("lost, repeated or reordered", "wrong", "", 0),
        ("results that name a detour", "detoured", "", None),
        ("repair until direct", "return", "s", None),
    ]:
        if (fault, what) != ("forgotten", "return"):
            yield Row(f"{title}, {text}", "links", f"{fault}-{what}", unit, "direct", at_most=most)


def distance_rows(link: str, title: str) -> Iterator[Row]:
    for way in "download", "upload":
        yield Row(f"{title}, {way}", "distance", f"{link}-{way}-rate", "MB/s", "straight",
                  ratio_at_least=0.7)
        yield Row("the same, in its first 2 s", "distance", f"{link}-{way}-start-rate", "MB/s",
                  "straight")
    for which in "median", "slowest":
        yield Row(f"{title}, {which} request beside the download", "distance",
                  f"{link}-beside-{which}", "round trips", "straight", at_most=3)
    for kind, name in ("batches", "batches"), ("backlog", "durable backlog"):
        for size, text in ("small", "24 B"), ("large", "10 kB"):
            what = f"{link}-{kind}-{size}"
            yield Row(f"{title}, {name}, {text} messages per second", "distance", f"{what}-rate",
                      "")
            yield Row("the same, payload (other: upload)", "distance", f"{what}-byte-rate", "MB/s",
                      "straight", f"{link}-upload-rate")


def load_rows(measurement: str) -> Iterator[Row]:
    yield Row("the gossip thread's share of the CPU under load", measurement, "gossip-share", "",
              at_most=0.05)
    yield Row("1 GiB down beside 1,000 visitors who never read", measurement, "unread", "ms",
              "haproxy")
    yield Row("the same, as a share of the rate without them", measurement, "unread-share", "",
              "haproxy", at_least=0.8)
    yield Row("the next download, as a share of that rate", measurement, "unread-next-share", "",
              "haproxy")


def queue_rows(title: str, measurement: str, prefix: str, of_nats: float) -> Iterator[Row]:
    yield Row(f"{title}, per second (NATS: no fsync)", measurement, f"{prefix}rate", "", "nats",
              ratio_at_least=of_nats)
    yield Row(f"{title}, per second", measurement, f"{prefix}rate", "", "postgres",
              ratio_at_least=1)
    for peer in "nats", "postgres":
        yield Row("the same, CPU of all servers for a job", measurement, f"{prefix}cpu", "us", peer)


ROWS = [
    Row("kill -9 until all of 16 nodes know", "crash", "of-16", "s", "go", ratio_at_most=0.15),
    Row("kill -9 until all of 100 nodes know", "crash", "of-100", "s", "go", ratio_at_most=0.15),
    *(row for size in (250, 500) for row in [
        Row(f"{size} nodes start at once, until all know all", "forming", f"of-{size}", "s",
            "unwatched", ratio_at_most=1.2),
        Row(f"false deaths in the logs of those {size}", "forming", f"of-{size}-deaths", "",
            "unwatched"),
        Row(f"CPU of those {size} afterwards", "forming", f"of-{size}-cores", "cores", "unwatched"),
    ]),
    Row("start to ready", "start", "time", "ms", "go", at_most=100),
    Row(f"{MEMBERS}, CPU per request", "members", "cpu", "us", "loop", ratio_at_most=1.1),
    Row(f"{MEMBERS}, CPU per request", "members", "cpu", "us", "nginx", ratio_at_most=1.05),
    Row(f"{MEMBERS}, CPU per request", "members", "cpu", "us", "go", ratio_at_most=0.6),
    Row(f"{MEMBERS}, requests per second", "members", "rate", "", "nginx"),
    Row(f"{MEMBERS}, requests per second", "members", "rate", "", "go"),
    Row(f"{MEMBERS}, p50", "members", "p50", "ms", "go"),
    Row(f"{MEMBERS}, p99", "members", "p99", "ms", "go", ratio_at_most=0.4),
    Row(f"{MEMBERS}, p99", "members", "p99", "ms", "nginx"),
    Row("private memory under that load", "members", "private", "MiB", "go"),
    Row("CPU per request that 1,000 members add", "thousand", "growth", "us", "nginx",
        ratio_at_most=1.05),
    Row("connection per request, CPU", "connections", "cpu", "us", "go", ratio_at_most=0.6),
    Row("connection per request, per second", "connections", "rate", "", "go"),
    Row("POST /send to a Go peer, CPU each", "send", "cpu", "us", "go", ratio_at_most=0.6),
    Row("POST /send to a Go peer, per second", "send", "rate", "", "go", ratio_at_least=1.6),
    Row("POST /send to a Go peer, p99", "send", "p99", "ms", "go"),
    Row("POST /send between two nodes, CPU each", "between", "cpu", "us", "go",
        ratio_at_most=0.2),
    Row("POST /send between two nodes, per second", "between", "rate", "", "go",
        ratio_at_least=8),
    Row("the same, p99", "between", "p99", "ms", "go"),
    Row("the same, until on disk (Go: until sent)", "between", "stored-rate", "", "go", "rate",
        ratio_at_least=1),
    Row("batches, delivered (other: one a request)", "batches", "delivered-rate", "", "pingd",
        "single-rate", ratio_at_least=10),
    Row("batches, delivered (NATS: not confirmed)", "batches", "delivered-rate", "", "nats",
        "read-rate", ratio_at_least=0.5),
    Row("the same, slowest shape (other: fastest)", "batches", "delivered-rate", "", "pingd",
        "delivered-fastest-rate", ratio_at_least=0.7),
    *(row for shape, title in SHAPES.items() for row in [
        Row(f"delivered, lines with {title}", "batches", f"delivered-{shape}-rate", "", "nats",
            "read-rate"),
        Row(f"CPU of both nodes for a line with {title}", "batches", f"delivered-{shape}-cpu",
            "us", "nats", "read-cpu"),
    ]),
    Row("batches, read from memory", "batches", "read-rate", "", "nats", ratio_at_least=0.6),
    Row("batches, consumed (other: one a request)", "batches", "consumed-rate", "", "pingd",
        "single-rate", ratio_at_least=5),
    Row("batches, consumed (NATS: no fsync)", "batches", "consumed-rate", "", "nats",
        ratio_at_least=2),
    Row("batches, on two disks (NATS: no fsync)", "batches", "durable-rate", "", "nats",
        at_least=50_000, or_peer=True),
    *(Row(f"CPU for a call {title}", "calls", what, "us", "nats", ratio_at_most=2)
      for what, title in [("alone", "of 100 bytes, one client"), ("small", "of 100 bytes"),
                          ("large", "of 100 kB")]),
    *(Row(f"CPU for an event {title}", "events", what, "us", peer, ratio_at_most=2)
      for peer in ("nats", "redis")
      for what, title in [("to-1", "to 1 subscriber"), ("to-100", "to 100 subscribers"),
                          ("to-1000", "to 1,000 subscribers"), ("large", "of 10 kB")]),
    *(Row(f"CPU of pingctl {title}", "pingctl", what, "ms", "curl", ratio_at_most=2)
      for what, title in [("members", "members"), ("send", "send"),
                          ("lines", "send --lines, 20,000 lines")]),
    Row("backlog of 1,000,000, CPU to store one", "backlog", "store-cpu", "us", "tenth",
        ratio_at_most=1.1),
    Row("backlog of 1,000,000, CPU to consume one", "backlog", "drain-cpu", "us", "tenth",
        ratio_at_most=1.1),
    Row("backlog of 1,000,000, private memory", "backlog", "private", "MiB", "tenth", at_most=64),
    Row("backlog of 1,000,000, start to ready", "backlog", "ready", "ms", "tenth", at_most=2000),
    *queue_rows("jobs in batches", "queue-rate", "", 0.8),
    *queue_rows("one job a request, 64 clients", "queue-single", "", 0.75),
    *queue_rows("batches with idempotency keys", "queue-keys", "batches-", 0.8),
    *queue_rows("one job a request with a key", "queue-keys", "single-", 0.75),
    Row("SQS, ten jobs a request, CPU for a job", "queue-sqs", "batches-cpu", "us", "api",
        ratio_at_most=1.2),
    Row("SQS, one job a request, CPU for a job", "queue-sqs", "single-cpu", "us", "api",
        ratio_at_most=1.2),
    Row("SQS, 5,000 waiting polls, memory that they add", "queue-polls", "private", "MiB",
        at_most=100),
    Row("the same, CPU of three nodes in percent of a core", "queue-polls", "cpu", ""),
    Row("job to an idle worker, p50 (other: durable message)", "queue-delay", "job-p50", "ms",
        "pingd", "message-p50", ratio_at_most=1.5),
    Row("the same, p99", "queue-delay", "job-p99", "ms", "pingd", "message-p99"),
    Row("job to an idle worker, p50 (NATS: no fsync)", "queue-delay", "job-p50", "ms", "nats"),
    Row("kill -9 until jobs flow again (NATS: three replicas)", "queue-crash", "gap", "s", "nats",
        at_most=3, ratio_at_most=1),
    Row("first holder's disk hangs, until jobs flow", "queue-disk", "hang-gap", "s", at_most=10),
    Row("first holder's disk fills, until jobs flow", "queue-disk", "full-gap", "s", at_most=10),
    Row("holder restarts, a round in the slowest second (other: usual)", "queue-restart", "stretch",
        "ms", "pingd", "usual", ratio_at_most=3),
    Row("the same without a restart (other: usual)", "queue-restart", "stretch-before", "ms",
        "pingd", "usual"),
    Row("holder restarts, the slowest round (other: before)", "queue-restart", "round", "ms",
        "pingd", "round-before"),
    Row("holder restarts, until all is well", "queue-restart", "well", "s", at_most=20),
    *(Row(f"{size}, {title}", measurement, what, unit, "tenth", ratio_at_most=1.5)
      for measurement, size in [("queue-depth", "1,000,000 jobs"), ("queue-count", "1,000 queues")]
      for title, what, unit in [("CPU to add a job", "store-cpu", "us"),
                                ("CPU to lease and acknowledge it", "drain-cpu", "us"),
                                ("private memory", "private", "MiB")]),
    Row("proxied GET of 1 KiB, p50 that it adds", "proxy", "added", "ms", at_most=0.3),
    Row("proxied GET of 1 KiB, per second", "proxy", "rate", "", "nginx", ratio_at_least=0.5),
    Row("proxied GET of 1 KiB, p99", "proxy", "p99", "ms", "nginx"),
    Row("the same, CPU of two proxies in a row", "proxy", "chain-cpu", "us", "nginx",
        ratio_at_most=1.2),
    Row("the same, encrypted between them", "proxy", "sealed-cpu", "us", "nginx", "chain-cpu",
        ratio_at_most=1.5),
    Row("proxied body of 1 GiB", "bulk", "plain-rate", "MB/s", at_least=500),
    Row("the same, encrypted", "bulk", "sealed-rate", "MB/s", at_least=250),
    Row("resident that the body adds", "bulk", "plain-more", "MiB", at_most=16),
    Row("the same, encrypted", "bulk", "sealed-more", "MiB", at_most=16),
    Row("request to a service, CPU (other: /proxy)", "services", "few-service-cpu", "us", "pingd",
        "few-proxy-cpu", ratio_at_most=1.15),
    Row("the same among 1,000 members", "services", "many-service-cpu", "us", "pingd",
        "many-proxy-cpu", ratio_at_most=1.15),
    *(Row(f"same host, {title}", "local", what, unit, "haproxy", ratio_at_most=most)
      for title, what, unit, most in [
          ("CPU for a GET of 1 KiB", "cpu", "us", 0.9),
          ("one request alone, p50", "alone-p50", "ms", 1.1),
          ("1 GiB down", "http-down", "ms", 1),
          ("1 GiB up with --public-buffer 0", "streamed-up", "ms", None),
          ("1 GiB down, by --forward", "tcp-down", "ms", None),
      ]),
    *load_rows("local"),
    *(Row(f"same host with TLS, {title}", "local", f"tls-{what}", unit, peer)
      for title, what, unit in [("CPU for a GET of 1 KiB", "cpu", "us"),
                                ("one request alone, p50", "alone-p50", "ms"),
                                ("1 GiB down", "down", "ms")]
      for peer in ["haproxy", "nginx"]),
    *(Row("HTTP/2, CPU for a GET of 1 KiB", "http2", "cpu", "us", peer, ratio_at_most=most)
      for peer, most in [("haproxy", 1.2), ("caddy", 1)]),
    Row("HTTP/2, a small request beside a download", "http2", "beside", "ms", "haproxy",
        ratio_at_most=1),
    *(Row(f"80 files in Chromium over {trip} ms", "pages", f"page-{trip}", "ms", "caddy",
          ratio_at_most=1.1) for trip in [60, 300]),
    Row("50 MB up over 60 ms with HTTP/2 (other: HTTP/1.1)", "pages", "http2-rate", "MB/s", "pingd",
        "http1.1-rate", ratio_at_least=0.9),
    Row("a site with rules, CPU for a GET of 1 KiB", "rules", "cpu", "us", "plain",
        ratio_at_most=1.05),
    *(Row(f"a folder, CPU for a file of {size}", "files", what, unit, peer, ratio_at_most=most)
      for size, what, unit in [("4 kB", "cpu", "us"), ("1 GiB", "large-cpu", "ms")]
      for peer, most in [("nginx", 1.5), ("caddy", 0.5)]),
    Row("a folder, memory that the file of 1 GiB adds", "files", "more", "MiB", at_most=2),
    *(Row(f"CPU, {title}", "features", what, "us", "nginx", ratio_at_most=most)
      for what, title, most in FEATURES),
    Row("CPU, a DNS query", "features", "dns", "us", "dnsmasq", ratio_at_most=1.3),
    *(row for what, title in [("handshake", "TLS handshakes"), ("compressed", "compressed pages")]
      for row in [
        Row(f"{title} per second", "cores", f"{what}-rate", "", "single"),
        Row("the same, cores that the node takes", "cores", f"{what}-cores", "cores", "single"),
        Row("the same, share of the busiest thread", "cores", f"{what}-share", "", "single"),
    ]),
    Row("public GET of 1 KiB, CPU of both hops", "traffic", "cpu", "us", "haproxy",
        ratio_at_most=0.9),
    Row("the same with an access log (other: without)", "traffic", "logged-cpu", "us", "pingd",
        "unlogged-cpu", ratio_at_most=1.1),
    Row("one public request alone, p50", "traffic", "alone-p50", "ms", "haproxy",
        ratio_at_most=1.15),
    *(Row(f"1 GiB {way}, {title}", "traffic", f"{kind}-{way}", "ms", "haproxy", ratio_at_most=1.15)
      for kind, title in [("http", "by HTTP"), ("tcp", "by --forward")] for way in ["down", "up"]),
    Row("1 GiB up, by HTTP with --public-buffer 0", "traffic", "streamed-up", "ms", "haproxy",
        "http-up", ratio_at_most=1.15),
    Row("a small request beside eight downloads, p50", "traffic", "beside-p50", "ms", "haproxy",
        ratio_at_most=1),
    *load_rows("traffic"),
    *(row for kind, title in STREAMS.items() for row in [
        Row(f"10,000 {title}, memory of each at both hops", "streams", f"{kind}-each", "KiB",
            "haproxy", at_most=16),
        Row("a request beside them, CPU (other: without)", "streams", f"{kind}-with-cpu", "us",
            "pingd", f"{kind}-without-cpu", ratio_at_most=1.1),
        Row("the same, p50", "streams", f"{kind}-with-p50", "ms", "pingd", f"{kind}-without-p50",
            ratio_at_most=1.1),
    ]),
    *(row for fault, title in FAULTS.items() for row in [
        Row(f"{title}, GETs that fail", "failover", f"{fault}-GET-failed", "", "haproxy",
            at_most=0),
        Row(f"{title}, slowest GET", "failover", f"{fault}-GET-slowest", "ms", "haproxy",
            at_most=3000),
        Row(f"{title}, POSTs that fail", "failover", f"{fault}-POST-failed", "", "haproxy",
            at_most=0 if fault == "rolling" else None),
        Row(f"{title}, slowest POST", "failover", f"{fault}-POST-slowest", "ms", "haproxy"),
        Row(f"{title}, POSTs that run twice", "failover", f"{fault}-twice", "", "haproxy",
            at_most=0),
    ]),
    Row("new instance, first good check to first request", "failover", "new-time", "ms", "haproxy",
        at_most=2000),
    Row("instance ten times slower, of its even share", "failover", "slow-share", "%", "haproxy",
        at_most=50),
    Row("deploys in each of the next rows", "deploys", "count", ""),
    *(row for server, name in SERVERS.items() for size, place in PLACES.items() for row in [
        Row(f"{name} on {place}, requests that fail", "deploys", f"{server}-{size}-failed", "",
            at_most=0),
        Row("the same, all requests", "deploys", f"{server}-{size}-requests", ""),
        Row("the same, slowest request", "deploys", f"{server}-{size}-slowest", "ms"),
    ]),
    Row("restarts under systemd, all requests", "restarts", "requests", ""),
    Row("visitors and forwards, requests that fail", "restarts", "shared-failed", "", "haproxy",
        at_most=0),
    Row("the same, longest wait", "restarts", "shared-slowest", "ms", "haproxy", at_most=2000),
    Row("all other clients, requests that fail", "restarts", "other-failed", "", at_most=0),
    Row("the same, longest wait", "restarts", "other-slowest", "ms", at_most=2000),
    Row("restarts without a supervisor, longest refusal", "restarts", "bare-refusal", "ms",
        at_most=1000),
    Row("the same, requests that fail in another way", "restarts", "bare-not-refused", ""),
    Row("one of two instances answers 500, requests that fail", "errors", "failed", "%", "haproxy",
        at_most=5),
    Row("weights 19 and 1, share of the second", "weights", "share", "%", at_least=4, at_most=6),
    Row("500 instances, threads (other: one)", "instances", "of-500-threads", "", "pingd",
        "of-1-threads", ratio_at_most=1),
    Row("500 instances, CPU per request (other: four)", "instances", "of-500-cpu", "us", "pingd",
        "of-4-cpu", ratio_at_most=1.15),
    Row("500 instances, CPU per second without requests", "instances", "of-500-idle", "ms"),
    *(row for fault, title in LINK_FAULTS.items() for row in link_rows(fault, title)),
    *(row for link, title in DISTANCES.items() for row in distance_rows(link, title)),
    Row("10,000 parked connections, more resident", "parked", "more", "MiB", "go", at_most=20),
    Row(f"{MEMBERS} p99 with them (other: without)", "parked", "with-p99", "ms", "pingd",
        "without-p99"),
    Row(f"{MEMBERS} CPU with them (other: without)", "parked", "with-cpu", "us", "pingd",
        "without-cpu"),
    Row(f"{MEMBERS} over TLS, CPU per request", "tls", "cpu", "us", "nginx", ratio_at_most=1),
    Row("full TLS handshakes per second of CPU", "tls", "full-rate", "", "nginx",
        ratio_at_least=0.95),
    Row("resumed TLS sessions per second of CPU", "tls", "tickets-rate", "", "nginx",
        ratio_at_least=0.95),
    Row("private memory with 10,000 idle TLS connections", "idle_tls", "private", "MiB", "nginx",
        ratio_at_most=1),
    Row("gossip ack under full load, p50", "gossip", "ack-p50", "ms"),
    Row("gossip ack under full load, p99", "gossip", "ack-p99", "ms", at_most=20),
    Row("pings without an ack meanwhile", "gossip", "ack-lost", "", at_most=0),
    Row("suspicions at five nodes meanwhile", "gossip", "suspicions", "", at_most=0),
    Row("private memory in a cluster of two", "memory", "private", "MiB", "go"),
    Row("proportional share in a cluster of two", "memory", "share", "MiB", "go"),
    Row("CPU of 1 of 50 idle, per second", "fifty", "cpu", "ms", "go", ratio_at_most=0.5),
    Row("private memory, 1 of 50 idle", "fifty", "private", "MiB", "go"),
    Row("proportional share, 1 of 50 idle", "fifty", "share", "MiB", "go"),
    *(Row(title, "tenfold", what, unit, "tenth") for title, what, unit in [
        (f"{MEMBERS} by 640 connections, CPU each", "members-cpu", "us"),
        ("POST /send to a Go peer by 160, CPU each", "send-cpu", "us"),
        ("POST /send between two nodes by 640, CPU each", "between-cpu", "us"),
        ("the same, delivered to a journal", "between-stored-cpu", "us"),
        ("proxied GET by 640, CPU of both nodes", "proxy-chain-cpu", "us"),
        ("the same, encrypted", "proxy-sealed-cpu", "us"),
        ("proxied body of 10 GiB", "bulk-plain-rate", "MB/s"),
        ("the same, encrypted", "bulk-sealed-rate", "MB/s"),
        ("resident that the body adds", "bulk-plain-more", "MiB"),
        (f"{MEMBERS} of 10,000 members, CPU for each 1,000", "thousand-many-cpu", "us"),
        ("the same, private memory for each 1,000", "thousand-many-private", "MiB"),
        ("10,000 parked connections, resident for each 1,000", "parked-more", "MiB"),
        ("private memory with TLS, the node included", "idle_tls-private", "MiB"),
        ("CPU of 1 of 100 idle, per second", "fifty-cpu", "ms"),
        ("private memory, 1 of 100 idle", "fifty-private", "MiB"),
    ]),
]
# What is better when it is more; of everything else less is.
GAINS = ("rate", "pings", "detoured")
NAMES = {"api": "the HTTP API",
         "go": "Go gateway", "loop": "bare loop in C", "nginx": "nginx", "pingd": "pingd",
         "nats": "NATS", "redis": "Redis", "postgres": "PostgreSQL", "haproxy": "haproxy",
         "unwatched": "no crash detection", "caddy": "Caddy", "plain": "no rules",
         "single": "one thread", "dnsmasq": "dnsmasq", "curl": "curl",
         "direct": "no detours", "straight": "straight connection",
         "tenth": "a tenth of the size", "": ""}


def read(path: str) -> Taken:
    taken: Taken = {}
    with open(path) as lines:
        for line in lines:
            place, measurement, kind, what, number = line.split()
            rounds = taken.setdefault((measurement, kind, what), [])
            if len(rounds) < int(place):
                rounds.append([])
            rounds[-1].append(float(number))
    for (measurement, kind, what), many in list(taken.items()):
        if (measurement, what) == ("thousand", "many-cpu"):
            few = taken[measurement, kind, "few-cpu"]
            taken[measurement, kind, "growth"] = [[a - b] for [a], [b] in zip(many, few)]
    return taken


def medians_of(taken: Taken) -> dict[Key, float]:
    values = {key: median(map(median, rounds)) for key, rounds in taken.items()}
    proxied, direct = (("proxy", kind, "alone-p50") for kind in ("pingd", "nginx"))
    if proxied in values and direct in values:
        values["proxy", "pingd", "added"] = values[proxied] - values[direct]
    return values


def bounds(row, theirs):
    if row.ratio_at_most is not None:
        yield f"ratio at most {row.ratio_at_most:g}", "ratio", lambda x: x <= row.ratio_at_most
    if row.ratio_at_least is not None:
        yield f"ratio at least {row.ratio_at_least:g}", "ratio", lambda x: x >= row.ratio_at_least
    if row.at_most is not None:
        unit = f" {row.unit}" if row.unit else ""
        yield f"at most {row.at_most:g}{unit}", "ours", lambda x: x <= row.at_most
    if row.at_least is not None:
        unit = f" {row.unit}" if row.unit else ""
        least = min(row.at_least, theirs) if row.or_peer else row.at_least
        other = " or the other's" if row.or_peer else ""
        yield f"at least {row.at_least:g}{unit}{other}", "ours", lambda x: x >= least


def results(values):
    for row in ROWS:
        ours = values.get((row.measurement, "pingd", row.what))
        theirs = values.get((row.measurement, row.peer, row.peer_what or row.what))
        if ours is None or (row.peer and theirs is None):
            continue
        ratio = ours / theirs if theirs and math.isfinite(ours + theirs) else None
        numbers = {"ours": ours, "ratio": ratio}
        goals = [(text, numbers[of] is not None and holds(numbers[of]))
                 for text, of, holds in bounds(row, theirs)]
        yield {
            "title": row.title, "measurement": row.measurement, "what": row.what,
            "unit": row.unit, "pingd": ours, "peer": NAMES[row.peer], "of peer": theirs,
            "ratio": ratio, "goal": " and ".join(text for text, _ in goals),
            "reached": all(holds for _, holds in goals) if goals else None,
        }


def number(value, unit=""):
    if value is None:
        return ""
    if math.isinf(value):
        return "given up"
    text = f"{value:,.0f}" if value >= 1000 else f"{value:.3g}"
    return f"{text} {unit}" if unit else text


def cells(result):
    reached = {None: "", True: "reached", False: "missed"}[result["reached"]]
    ratio = f"{result['ratio']:.2f}" if result["ratio"] is not None else ""
    return [result["title"], number(result["pingd"], result["unit"]), result["peer"],
            number(result["of peer"], result["unit"]), ratio, result["goal"], reached]


HEADS = ["", "pingd", "compared with", "other", "ratio", "goal", ""]


def percent(now: float, before: float) -> float:
    if now == before:
        return 0
    if math.isinf(before):
        return -100
    return (now - before) / abs(before) * 100 if before else math.copysign(math.inf, now)


def changes(taken: Taken, values: dict[Key, float]) -> Iterator[list[str]]:
    """Compares each turn with the other build's turn next to it, when the machine was as fast."""
    for (measurement, kind, what), ours in sorted(taken.items()):
        theirs = taken.get((measurement, "other", what))
        if kind != "pingd" or theirs is None:
            continue
        rounds = [median(map(percent, a, b)) for a, b in zip(ours, theirs)]
        worse = sum(change < 0 if what.endswith(GAINS) else change > 0 for change in rounds)
        yield [f"{measurement} {what}", number(values[measurement, kind, what]), "before",
               number(values[measurement, "other", what]), f"{median(rounds):+.1f} %",
               f"worse in {worse} of {len(rounds)}"]


def table(lines):
    widths = [max(len(line[i]) for line in lines) for i in range(len(lines[0]))]
    for line in lines:
        print("  ".join(
            text.rjust(width) if i in (1, 3, 4) else text.ljust(width)
            for i, (text, width) in enumerate(zip(line, widths))
        ).rstrip())


def markdown(found):
    """The figures for docs/benchmarks.md, without the columns of the goals."""
    yield "| " + " | ".join(HEADS[:-2]) + " | `--only` |"
    yield "|---|---:|---|---:|---:|---|"
    for result in found:
        name = result["measurement"].removeprefix("idle_")
        yield "| " + " | ".join(cells(result)[:-2]) + f" | `{name}` |"


STYLE = """
.page{fill:#fff}text{fill:#1f2328;font-size:13px}.note,.goal{fill:#59636e;font-size:12px}
.goal{paint-order:stroke;stroke:#fff;stroke-width:4px}
.bar{fill:#0969da}.missed{fill:#bc4c00}.one{stroke:#59636e;stroke-dasharray:3 3}
.mark{stroke:#1f2328;stroke-width:2}
@media (prefers-color-scheme:dark){.page{fill:#0d1117}text{fill:#f0f6fc}
.note,.goal{fill:#9198a1}.goal{stroke:#0d1117}.bar{fill:#4493f8}.missed{fill:#db6d28}.one{stroke:#9198a1}
.mark{stroke:#f0f6fc}}
"""


def bar(result, y, left, scale, end):
    """The ratio as a bar; a mark where the goal is."""
    bound = next((row for row in ROWS if row.title == result["title"]
                  and NAMES[row.peer] == result["peer"]), None)
    goal = bound and (bound.ratio_at_most or bound.ratio_at_least)
    shown = min(result["ratio"] * scale, end - left)
    style = "bar missed" if result["reached"] is False else "bar"
    label = html.escape(f"{result['title']}, {result['peer']}")
    yield f'<text x="{left - 8}" y="{y + 14}" text-anchor="end">{label}</text>'
    yield f'<rect class="{style}" x="{left}" y="{y + 3}" width="{shown:.1f}" height="14"/>'
    # What does not fit ends at the edge, and so does its goal.
    mark = min((goal or 0) * scale, end - left)
    if goal:
        x = left + mark
        yield f'<line class="mark" x1="{x:.1f}" y1="{y}" x2="{x:.1f}" y2="{y + 20}"/>'
    text = f"{result['ratio']:.2f}" + (f" ({result['goal']})" if goal else "")
    yield f'<text class="goal" x="{left + max(shown, mark) + 8:.1f}" ' \
          f'y="{y + 14}">{text}</text>'


def picture(found):
    """Ratios as bars beside 1, in SVG that can be read on light and dark pages alike."""
    found = [result for result in found if result["ratio"] and result["peer"]]
    width, left, top, step = 960, 400, 64, 26
    scale = (width - left - 190) / max(2, *(min(result["ratio"], 3) for result in found))
    height = top + step * len(found) + 16
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" role="img" '
           'font-family="system-ui, sans-serif">')
    yield f"<title>pingd beside other programs</title><style>{STYLE}</style>"
    yield f'<rect class="page" width="{width}" height="{height}"/>'
    yield '<text x="16" y="26" style="font-size:16px">pingd beside other programs, ratios</text>'
    yield ('<text class="note" x="16" y="46">pingd divided by the other in the same run; the '
           "dashed line is 1, a mark is the goal</text>")
    one = left + scale
    yield f'<line class="one" x1="{one:.1f}" y1="{top - 6}" x2="{one:.1f}" y2="{height - 10}"/>'
    for index, result in enumerate(found):
        yield from bar(result, top + step * index, left, scale, width - 190)
    yield "</svg>"


def write(path, lines):
    with open(path, "w") as file:
        file.write("\n".join(lines) + "\n")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("values")
    parser.add_argument("--json")
    parser.add_argument("--markdown")
    parser.add_argument("--plot")
    arguments = parser.parse_args()
    taken = read(arguments.values)
    values = medians_of(taken)
    found = list(results(values))
    compared = list(changes(taken, values))
    if compared:
        table(compared)
    else:
        table([HEADS] + [cells(result) for result in found])
    if arguments.markdown:
        write(arguments.markdown, markdown(found))
    if arguments.json:
        medians = [{"measurement": m, "kind": k, "what": w, "median": v,
                    "rounds": [median(turns) for turns in taken.get((m, k, w), [])]}
                   for (m, k, w), v in sorted(values.items())]
        write(arguments.json, [json.dumps({"rows": found, "medians": medians}, indent=1)])
    if arguments.plot:
        write(arguments.plot, picture(found))


main()
