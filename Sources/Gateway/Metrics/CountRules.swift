// SPDX-License-Identifier: Apache-2.0

import PrometheusText

/// Shows some counts of `GET /self` as one family of Prometheus series.
struct CountRule: Sendable {
    let description: MetricDescription
    /// Names of counts, each with the labels of its series.
    private(set) var series: [(name: String, labels: LabelText)]
    /// The beginning of further names; the remainder of such a name is the value of the label.
    private(set) var rest: (prefix: String, label: String)?

    /// Shows the count that has hyphens where `name` has underscores, unless `of` or `by` follows.
    fileprivate init(_ name: String, _ description: MetricDescription) {
        self.description = description
        series = [(String(name.map { $0 == "_" ? "-" : $0 }), .none)]
    }

    /// Shows the count with this name.
    fileprivate func of(_ name: String) -> CountRule {
        var rule = self
        rule.series = [(name, .none)]
        return rule
    }

    /// Shows several counts; beside the name of each stands the value of its label.
    fileprivate func by(_ label: String, _ values: KeyValuePairs<String, String>) -> CountRule {
        by([label], values.map { ($0, [$1]) })
    }

    fileprivate func by(_ labels: [String], _ values: [(String, [String])]) -> CountRule {
        var rule = self
        rule.series = values.map { ($0, LabelText(Array(zip(labels, $1)))) }
        return rule
    }

    /// Shows all counts whose names begin with `prefix`.
    fileprivate func by(_ label: String, prefix: String) -> CountRule {
        var rule = self
        (rule.series, rule.rest) = ([], (prefix, label))
        return rule
    }

    /// Writes the series whose counts are known.
    func write(_ counts: [String: UInt64], to writer: inout ExpositionWriter) {
        writer.begin(description)
        for (name, labels) in series {
            if let count = counts[name] { writer.sample(count, labels) }
        }
        guard let rest else { return }
        let named = counts.filter { $0.key.hasPrefix(rest.prefix) }
        for (name, count) in named.sorted(by: { $0.key < $1.key }) {
            let value = String(name.dropFirst(rest.prefix.count))
            writer.sample(count, LabelText([(rest.label, value)]))
        }
    }
}

private func counter(_ name: String, _ help: String) -> CountRule {
    CountRule(name, .counter("pingd_\(name)", help))
}

private func gauge(_ name: String, _ help: String) -> CountRule {
    CountRule(name, .gauge("pingd_\(name)", help))
}

extension CountRule {
    /// In the order of the page.
    static let all = [
        gossip, detection, members, messages, lanes, sends, stored, calls, waiting, http,
    ].flatMap { $0 }

    private static let gossip: [CountRule] = [
        counter("gossip_packets", "Packets, by direction.")
            .by("direction", ["packets-received": "received", "packets-sent": "sent"]),
        counter(
            "gossip_packets_overrun",
            "Packets that the system dropped because the node read too slowly."
        )
        .of("packets-overrun"),
        counter("gossip_messages", "Messages by type, direction and carrier.")
            .by(
                ["direction", "carrier", "type"],
                types(
                    "packet",
                    [
                        "ping", "indirect-ping", "ack", "nack", "suspect", "alive", "dead", "user",
                        "compound",
                    ]
                ) + types("stream", ["push-pull", "user", "ping", "ack", "error"])
            ),
        counter("gossip_stream_received_bytes", "Bytes received over TCP.")
            .of("stream-bytes-received"),
        counter("gossip_streams_dialled", "TCP connections that this node opened.").of(
            "streams-dialled"
        ),
        counter("gossip_streams_failed", "Push/pulls and TCP pings of this node that failed.")
            .of("streams-failed"),
        counter("gossip_streams_cut", "Peers' TCP connections that ended early, by reason.")
            .by(
                "reason",
                [
                    "streams-refused": "too-many", "streams-timed-out": "timed-out",
                    "streams-reset": "reset",
                ]
            ),
        counter("push_pulls_answered", "Push/pulls that peers started and this node answered."),
        counter("merges", "States of peers that were merged into the member table."),
        counter("merges_refused", "States of peers that were refused."),
        counter("quarantines", "Times an address was ignored for sending malformed data."),
    ]

    private static func types(_ carrier: String, _ types: [String]) -> [(String, [String])] {
        ["received", "sent"].flatMap { direction in
            types.map { ("\(direction)-\(carrier)-\($0)", [direction, carrier, $0]) }
        }
    }

    private static let detection: [CountRule] = [
        counter("probes", "Probes started."),
        counter("probe_outcomes", "Probes by result.")
            .by(
                "outcome",
                [
                    "acks-direct": "direct", "acks-late": "late",
                    "probes-saved-by-stream": "stream", "probes-failed": "failed",
                ]
            ),
        counter("relays_served", "Pings sent on behalf of other members."),
        counter("refutations", "Suspicions about this node that it refuted."),
        counter("suspicions", "Suspicions started."),
        counter("suspicion_confirmations", "Confirmations of suspicions by other members."),
        counter("suspicion_timeouts", "Suspicions that ended in declaring the member dead."),
        counter("pauses", "Times the process was paused for a second or more."),
        counter("gossip_rounds", "Rounds of gossip that had updates to send."),
    ]

    private static let members: [CountRule] = [
        counter(
            "members_forgotten",
            "Members removed from gossip's table some time after they died or left."
        ),
        counter("members_refused", "Members that were refused, by reason.")
            .by("reason", prefix: "refused-member-"),
        counter("reconnects", "Attempts to reach a dead member again."),
        counter("rejoins", "Attempts to join the addresses of the join list again."),
        counter("name_conflicts", "Reports of two nodes with the same name."),
        counter("alive_conflicts", "Alive messages with a known name and another address."),
        counter("name_takeovers", "Attempts to take over a dead member's name, by result.")
            .by("verdict", ["name-takeovers": "granted", "name-takeovers-refused": "refused"]),
        counter(
            "outdated_alive_answered",
            "Outdated alive messages that were answered with the newer state."
        ),
    ]

    private static let messages: [CountRule] = [
        counter("message_copies", "Copies of messages, one for each recipient, by result.")
            .by(
                ["carrier", "outcome"],
                outcomes("stream") + outcomes("lane")
                    + [
                        ("copies-packet-sent", ["packet", "sent"]),
                        ("copies-local-sent", ["local", "sent"]),
                    ]
            ),
        counter("message_sent_bytes", "Bytes of the copies that were sent.")
            .of("message-bytes-sent"),
        counter("messages_received", "Messages of applications received, by carrier.")
            .by(
                "carrier",
                [
                    "user-packets-received": "packet", "user-streams-received": "stream",
                    "lane-messages-received": "lane",
                ]
            ),
        counter("broadcasts", "Broadcasts queued.").of("user-broadcasts"),
        counter("broadcast_repeats_dropped", "Repeated broadcasts that were left out."),
        counter("serf_messages_repeated", "Repeated messages of a Serf cluster."),
        counter("subscription_lost_events", "Events lost by slow readers within the process.")
            .of("events-lost"),
        counter("inbox_messages", "Messages added to the inbox.")
            .of("inbox-messages-received"),
        counter("inbox_forgotten_messages", "Messages removed from the inbox to make room.")
            .of("inbox-messages-forgotten"),
        counter("event_log_forgotten_events", "Events removed from the event log to make room.")
            .of("events-forgotten"),
        gauge("idempotency_held_keys", "Idempotency keys remembered.")
            .of("idempotency-keys"),
        gauge("sends_remembered", "Messages whose results are remembered."),
        gauge("sends_remembered_bytes", "Approximate bytes of those results."),
        gauge("inbox_held_messages", "Messages in the inbox.").of("inbox-messages"),
        gauge("inbox_held_bytes", "Bytes of the messages in the inbox.").of("inbox-bytes"),
        gauge("event_log_held_events", "Events in the log.").of("event-log-events"),
        gauge("event_log_held_bytes", "Bytes of the events in the log.").of("event-log-bytes"),
    ]

    private static func outcomes(_ carrier: String) -> [(String, [String])] {
        [
            "sent", "timed-out", "connection-refused", "unreachable", "connection-lost",
            "unusable-address", "overloaded", "unconfirmed", "node-stopped",
        ].map { ("copies-\(carrier)-\($0)", [carrier, $0]) }
    }

    /// Lanes and their connections (docs/lane-protocol.md).
    private static let lanes: [CountRule] = [
        gauge("lanes_known", "Members that this node has a lane to.").of("lanes"),
        gauge("lanes_open", "Lanes with an open connection."),
        counter("lane_connections", "Connections of lanes, by event.")
            .by(
                "event",
                [
                    "lane-connections-dialled": "dialled", "lane-connections-answered": "answered",
                    "lane-connections-opened": "opened",
                ]
            ),
        counter("lane_openings_refused", "Peers whose lane was refused, by reason.")
            .by("reason", prefix: "lane-refused-"),
        counter("lane_connections_ended", "Connections of lanes that ended, by reason.")
            .by("reason", prefix: "lane-ended-"),
        counter("lane_messages", "Messages given to lanes, and acknowledged.")
            .by(
                "event",
                ["lane-messages-sent": "sent", "lane-messages-acknowledged": "acknowledged"]
            ),
        counter("lane_transferred_bytes", "Bytes of lanes' connections, by direction.")
            .by("direction", ["lane-bytes-sent": "sent", "lane-bytes-received": "received"]),
        counter("lane_repeated_frames", "Repeated frames that were left out.")
            .of("lane-frames-repeated"),
    ]

    private static let sends: [CountRule] = [
        counter("sends_forgotten", "Messages whose results were removed to make room."),
        counter("idempotency_keys", "Requests with an Idempotency-Key, by result.")
            .by(
                "outcome",
                [
                    "idempotency-keys-claimed": "claimed", "idempotency-keys-replayed": "replayed",
                    "idempotency-keys-refused": "refused",
                ]
            ),
    ]

    /// The inbox, the consumers, the outbox and the journal of a node with a data directory.
    private static let stored: [CountRule] = [
        counter("inbox_lost_messages", "Received messages that could not be stored.")
            .of("inbox-messages-lost"),
        counter("inbox_repeated_messages", "Received messages that were in the inbox already.")
            .of("inbox-messages-repeated"),
        gauge("inbox_unstored_messages", "Messages waiting to be stored.")
            .of("inbox-messages-unstored"),
        counter("consumer_messages", "Messages of named consumers, by result.")
            .by(
                "outcome",
                [
                    "inbox-messages-leased": "leased",
                    "inbox-messages-acknowledged": "acknowledged", "inbox-messages-dead": "dead",
                ]
            ),
        gauge("consumers_waiting", "Consumers' requests waiting for a message."),
        counter("outbox_messages", "Copies of durable messages, by result.")
            .by(
                "outcome",
                [
                    "outbox-delivered": "delivered", "outbox-sent": "sent",
                    "outbox-expired": "expired",
                ]
            ),
        counter("outbox_retries", "Failed attempts to deliver a durable message."),
        gauge("outbox_held_messages", "Copies of durable messages waiting for their recipient.")
            .of("outbox-messages"),
        gauge("outbox_held_bytes", "Bytes of those copies.")
            .of("outbox-bytes"),
        counter("journal_commits", "Transactions that the journal has committed."),
        counter("journal_failures", "Journal commands that failed."),
        gauge("journal_waiting_commands", "Commands waiting for the journal.")
            .of("journal-commands-waiting"),
        gauge("journal_log_bytes", "Bytes of the journal's write-ahead log."),
        gauge(
            "journal_outdated",
            "1 if members know messages of this node that its journal lacks."
        ),
    ]

    private static let calls: [CountRule] = [
        counter("calls", "Calls, by who made them: this node or others.")
            .by("by", ["calls-made": "self", "calls-taken": "others"]),
        counter("calls_failed", "Calls of this node that failed, by reason.")
            .by("reason", prefix: "calls-failed-"),
        counter("rpc_calls_ended", "Calls to applications of this node, by result.")
            .by("outcome", prefix: "rpc-ended-"),
        gauge("rpc_calls_waiting", "Calls waiting for a worker.").of("rpc-waiting"),
        gauge("rpc_calls_leased", "Calls that a worker is handling.").of("rpc-leased"),
        gauge("rpc_bytes", "Bytes of those calls."),
        counter("queries_ended", "Queries to applications of this node, by result.")
            .by("outcome", prefix: "queries-ended-"),
        gauge("queries_waiting", "Queries waiting for a worker."),
        gauge("queries_leased", "Queries that a worker is handling."),
        gauge("queries_bytes", "Bytes of those queries."),
    ]

    private static let waiting: [CountRule] = [
        gauge("queue_depth", "Length of each queue.")
            .by(
                ["queue"],
                [
                    "broadcasts", "user-broadcasts", "calls", "inbound-streams",
                    "outbound-streams", "messages-waiting", "messages-under-way", "message-lanes",
                    "lane-copies-under-way", "pings", "push-pulls", "suspicions",
                ].map { ($0, [$0]) }
            ),
        gauge("inbound_stream_bytes", "Bytes buffered for peers' TCP connections."),
    ]

    private static let http: [CountRule] = [
        counter("http_connections_accepted", "HTTP connections accepted."),
        counter(
            "http_connections_refused",
            "HTTP connections refused with 503 or closed, by reason."
        )
        .by(
            "reason",
            [
                "http-connections-refused": "too-many",
                "http-connections-refused-for-address": "too-many-from-address",
            ]
        ),
        counter("http_connections_cut", "HTTP connections closed without a response, by reason.")
            .by(
                "reason",
                [
                    "http-idle-timeouts": "idle", "http-write-stalls": "write-stall",
                    "http-bodies-cut-off": "unread-body",
                ]
            ),
        counter("http_accept_failures", "Times accepting a connection failed."),
        counter("http_tls_failures", "TLS handshakes that failed or took too long."),
        counter(
            "http_pipelines_held",
            "Times a client had to read its responses before its next request was handled."
        ),
        counter("http_malformed_requests", "Malformed requests, by reason.")
            .by("reason", prefix: "http-faults-"),
        counter("proxy_requests", "Clients' requests to /proxy."),
        counter(
            "proxy_requests_failed",
            "Clients' requests to /proxy without a complete response of the application."
        ),
        counter("proxy_served", "Requests of other members to the application beside this node."),
        counter(
            "proxy_served_failed",
            "Requests of other members without a complete response, by reason."
        )
        .by(
            "reason",
            ["proxy-served-refused": "not-allowed", "proxy-served-failed": "failed"]
        ),
        gauge("http_connections", "HTTP connections open now."),
        gauge("http_parked_requests", "Long polls waiting for news.").of("http-parked"),
        gauge("http_streams", "Event streams open now."),
        gauge(
            "http_certificate_expiry_timestamp_seconds",
            "When the TLS certificate of the API expires, in seconds since 1970."
        )
        .of("http-certificate-expiry"),
        gauge(
            "http_certificate_renewal_timestamp_seconds",
            "From when the renewal of that certificate is overdue, in seconds since 1970."
        )
        .of("http-certificate-renewal"),
    ]
}
