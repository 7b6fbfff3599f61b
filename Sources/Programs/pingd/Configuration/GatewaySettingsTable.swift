// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import GatewayTraffic
import HTTPClient
import Logging
import Memberlist

/// Where the HTTP API listens, and for whom.
enum HTTPSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("http", \.http, .listener(HTTPAddress.reader(standard: .http)))
            .help(
                "Address of the HTTP API: ADDR:PORT, unix:PATH for a socket with mode 0600, or "
                    + "fd:NAME for a socket passed by systemd. (default: the socket that systemd "
                    + "passes, else 127.0.0.1:8946)"
            ),
        Setting("http-token-file", \.httpTokens, .optional(.value("file", TokenFile.read)))
            .reloadable
            .help(
                "File of API tokens, one per line. Every request needs a token, except for "
                    + "/healthz and /readyz. To restrict a token, add its permissions after it: "
                    + "TOKEN read,send, TOKEN service=api,shop, TOKEN deploy=shop, TOKEN "
                    + "queue=orders or TOKEN event=chat.*. Lines that start with # are comments. "
                    + "On a non-loopback address, the API requires this or --http-tls-client-ca."
            ),
        Setting("http-user", \.gateway.users, UserGrantText.kind).reloadable
            .help(
                "Permissions of a local user without a token, like www-data=read,send or "
                    + "ci=deploy=shop; repeatable. Root and pingd's own user have full access. "
                    + "(default: other users see only members, status and metrics)"
            ),
        Setting("http-allow", \.gateway.allowed, permissions).reloadable.permitting
            .help(
                "Limit all requests to these permissions, whatever their token allows: read, send, "
                    + "operate, separated by commas. (default: all three)"
            ),
        Setting("http-insecure", \.gateway.insecure, .on).reloadable
            .help(
                "Listen on a non-loopback address without tokens. Every client that can connect "
                    + "has full access."
            ),
        Setting("http-host", \.gateway.hosts, .each("name", host)).reloadable
            .help("Additional hostname that clients can use for this node; repeatable."),
        Setting("http-origin", \.gateway.origins, .each("origin", origin)).reloadable
            .help(
                "Origin that is allowed to call the API from a browser (CORS), like "
                    + "https://console.example.com; repeatable."
            ),
        Setting("http-threads", \.gateway.threads, .optional(.number(1...64)))
            .help(
                "Number of threads for public sites, forwards and messages, 1 to 64. The API gets "
                    + "the same number. (default: one per usable core up to 8, and one for the "
                    + "API)"
            ),
    ]

    private static let permissions = SettingKind<Set<Permission>>
        .list("groups", Permission.read, default: "[read, send, operate]")

    private static func origin(_ text: String) throws(SettingError) -> WebOrigin {
        if let origin = WebOrigin(text) { return origin }
        let example: String = "https://console.example.com, without a path"
        throw .invalid(text, "the origin of a web page", like: example)
    }

    private static func host(_ text: String) throws(SettingError) -> String {
        guard !text.contains(where: { " :/".contains($0) }) else {
            let step: String = "write it without http:// and port"
            throw SettingError("\(text.quoted) is not a hostname", nextStep: step, ofTarget: true)
        }
        return try PlainText.line(text, limitBytes: 255)
    }
}

/// What the clients of the HTTP API may use, each and together; sizes in bytes.
///
/// The bounds keep a typing error from taking all memory.
enum HTTPLimitSettings: SettingGroup {
    static let times = Duration.milliseconds(1)...Duration.seconds(3_600)

    static let settings: [Setting] = [
        Setting("http-max-connections", \.gateway.limits.connections, .number(1...1_000_000))
            .reloadable
            .help("Maximum open connections; further ones get a 503 response. (default: 10000)"),
        Setting(
            "http-max-connections-per-address",
            \.gateway.limits.connectionsPerAddress,
            .number(0...1_000_000)
        )
        .help(
            "Maximum open connections from one IP address; further ones get a 503 response. 0 "
                + "means no limit. (default: 0)"
        ),
        Setting("http-header-timeout", \.gateway.limits.headerTimeout, .time(times)).reloadable
            .help(
                "Timeout for the TLS handshake, and for receiving a request's headers. Slower "
                    + "requests return 408. (default: 10s)"
            ),
        Setting("http-body-timeout", \.gateway.limits.bodyTimeout, .time(times)).reloadable
            .help(
                "Timeout for receiving a whole request body. Slower requests return 408. (default: "
                    + "1m)"
            ),
        Setting("http-body-progress-timeout", \.gateway.limits.bodyProgressTimeout, .time(times))
            .reloadable
            .help("How long a request body can stall before pingd returns 408. (default: 10s)"),
        Setting("http-idle-timeout", \.gateway.limits.idleTimeout, .time(times)).reloadable
            .help("How long an idle connection stays open. (default: 75s)"),
        Setting("http-write-timeout", \.gateway.limits.writeTimeout, .time(times)).reloadable
            .help(
                "How long a client may take to read a response before its connection is "
                    + "closed. (default: 30s)"
            ),
        Setting("http-max-pipelined", \.gateway.limits.pipelined, .number(1...10_000)).reloadable
            .help(
                "Maximum responses to queue for a slow client before pingd stops reading its "
                    + "requests. (default: 128)"
            ),
        Setting("http-max-request-line", \.gateway.limits.requestLineBytes, .size(64...1_048_576))
            .reloadable
            .help(
                "Maximum length of the request line, in bytes. Longer ones return 414. (default: "
                    + "8192)"
            ),
        Setting("http-max-fields", \.gateway.limits.fields, .number(8...10_000)).reloadable
            .help("Maximum number of headers. Requests with more return 431. (default: 100)"),
        Setting("http-max-header-bytes", \.gateway.limits.headerBytes, .size(256...1_048_576))
            .reloadable
            .help(
                "Maximum total size of the headers, in bytes. Larger requests return 431. "
                    + "(default: 16384)"
            ),
        Setting("http-max-body", \.gateway.limits.bodyBytes, .size(1_024...67_108_864)).reloadable
            .help(
                "Maximum size of a request body, in bytes. Larger ones return 413. (default: "
                    + "1048576)"
            ),
    ]
}

/// The application beside this node, and what other members may ask of it.
enum ApplicationSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("upstream", \.proxy.upstream, .optional(.value("address", upstream))).reloadable(
            by: .services
        )
        .help(
            "Address of this node's application, which other nodes reach at /proxy/NAME/…: "
                + "http://HOST:PORT, https://HOST:PORT or unix:/PATH."
        ),
        Setting("upstream-ca", \.upstreamAuthorities, .certificates)
            .help(
                "File of CA certificates to trust for an https:// application. (default: the "
                    + "system's)"
            ),
        Setting("proxy-methods", \.proxy.methods, .list("methods", methods)).permitting
            .help(
                "HTTP methods to allow through to the application, like GET,POST. (default: all)"
            ),
        Setting(
            "proxy-path",
            \.proxy.paths,
            .each("prefix", commas: .before { $0.hasPrefix("/") }, prefix)
        ).permitting
            .help(
                "Path to allow through to the application, including everything below it; "
                    + "repeatable. (default: all)"
            ),
        Setting("proxy-timeout", \.proxy.timeout, .time(HTTPLimitSettings.times))
            .help(
                "How long to wait for the application to start responding before returning 504. "
                    + "(default: 1m)"
            ),
        Setting("proxy-streams", \.services.streams, .number(1...1_000_000))
            .reloadable(by: .services)
            .help(
                "Maximum concurrent requests, WebSockets and forwarded connections per service; "
                    + "further ones are rejected. (default: 16384)"
            ),
        Setting("proxy-keep-host", \.proxy.keepsHost, .on)
            .help(
                "Send the client's Host header to the application, instead of the "
                    + "application's own address."
            ),
        Setting("proxy-listen", \.proxyAddress, .optional(.listener(ProxyAddress.init)))
            .help(
                "Separate origin for /proxy, so that browsers can open applications' pages apart "
                    + "from the API: ADDR:PORT, unix:PATH, or a hostname on the API's listener. "
                    + "(default: the API's address)"
            ),
    ]

    private static func upstream(_ text: String) throws(SettingError) -> UpstreamAddress {
        do throws(UpstreamAddressError) {
            return try UpstreamAddress(text)
        } catch {
            throw SettingError(quoting: "\(text.quoted) \(error.sentence.dropLast())")
        }
    }

    private static func methods(_ methods: [String]) throws(SettingError) -> Set<String> {
        for name in methods
        where name.utf8.count > 32 || !name.utf8.allSatisfy({ (0x41...0x5A).contains($0) }) {
            throw SettingError(
                "\(name.quoted) is not a method",
                nextStep: "write them in capitals, like GET,POST"
            )
        }
        return Set(methods)
    }

    private static func prefix(_ text: String) throws(SettingError) -> String {
        if ProxySettings.isPrefix(text) { return text }
        let example: String = "/api, without dot segments and needless escapes"
        throw .invalid(text, "the beginning of a path in its plain form", like: example)
    }
}

/// The game of ping and pong, and the messages that are kept for `GET /messages`.
enum MessageSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("ping", \.pingPong.interval, .optional(.time(intervals, "interval")))
            .help(
                "Run the demo: send a ping message to all other members at this interval, like 3s. "
                    + "pingd nodes respond with pong, and print both."
            ),
        Setting("no-pong", \.pingPong.answers, .off)
            .help("Do not respond to the demo's pings."),
        Setting("inbox-messages", \.inboxMessages, .number(1...1_000_000))
            .help(
                "Maximum number of messages in the inbox (GET /messages). When it is full, the "
                    + "oldest are removed, but with --data-dir, durable messages wait at their "
                    + "senders. If you leave this unset, a node with --data-dir also keeps all "
                    + "messages that are waiting for a reader. (default: 10000)"
            ),
        Setting("inbox-bytes", \.inboxBytes, .size(1_024...64 << 30))
            .help(
                "Maximum total size of the inbox, in bytes. If you leave this unset, a node with "
                    + "--data-dir keeps up to 1GiB while messages are waiting for a reader. "
                    + "(default: 67108864)"
            ),
    ]

    /// A cluster that is pinged more often has time for nothing else.
    private static let intervals = Duration.milliseconds(1)...Duration.seconds(86_400)
}

/// How long the API shows members that are gone.
enum HistorySettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("keep-dead", \.gateway.retention.dead, .time).reloadable
            .help(
                "How long a dead member stays in the member list. It stays longer if a site, "
                    + "service or group needs it. (default: 72h)"
            ),
        Setting("keep-left", \.gateway.retention.left, .time).reloadable
            .help(
                "How long a member that left stays in the member list. It stays longer if a site, "
                    + "service or group needs it. (default: 24h)"
            ),
    ]
}

/// What is kept on a disk.
enum JournalSettings: SettingGroup {
    static let settings: [Setting] = [
        // The limit leaves room for the names of the journal's files.
        Setting("data-dir", \.dataDirectory, .optional(.line("path", limitBytes: 4_000)))
            .help(
                "Directory for persistent state: received messages and their consumers, durable "
                    + "messages, jobs, idempotency keys, known members, instances and the keyring. "
                    + "(default: $STATE_DIRECTORY under systemd, else none)"
            ),
        Setting(
            "reader-timeout",
            \.readerTimeout,
            .time(.seconds(1) ... .seconds(365 * 86_400), "time")
        )
        .help(
            "How long a full inbox waits for an inactive consumer or reader before deleting its "
                + "oldest messages to make room. Durable messages are deleted only if you set this "
                + "explicitly. (default: 24h)"
        ),
        Setting("delivery-attempts", \.deliveryAttempts, .number(1...1_000))
            .help(
                "Number of times a message is delivered to a consumer before it becomes a dead "
                    + "letter. (default: 5)"
            ),
        Setting("queue-bytes", \.queueBytes, .size(1 << 20...1 << 40))
            .help(
                "Maximum size of each job queue that this node serves. All queues together are "
                    + "limited to four times that. Each job counts as its payload plus 256 bytes. "
                    + "(default: 1GiB)"
            ),
        Setting("no-jobs", \.holdsQueues, .off)
            .help(
                "Do not store job queues on this node, and hand any stored jobs over to other "
                    + "members. Clients can still use queues through it."
            ),
        Setting("sqs", \.sqsAddress, .optional(.listener(HTTPAddress.reader(standard: .sqs))))
            .help(
                "Serve the job queues over the Amazon SQS protocol at this address, such as "
                    + "127.0.0.1:9324. It uses the API's tokens and TLS settings."
            ),
    ]
}

/// How the log is written.
enum LogSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("log-level", \.logLevel, .value("level", level)).reloadable
            .help(
                "Log level: trace, debug, info, notice, warning, error or critical. (default: info)"
            ),
        Setting("log-format", \.logFormat, .choice("format"))
            .help("Log format: text, or json for one JSON object per line. (default: text)"),
        Setting("access-log", \.accessLog, .optional(.value("path", target))).reloadable
            .help(
                "Log each request or connection that this node proxies to this file, or to stdout, "
                    + "as a line of JSON. A reload reopens the file."
            ),
    ]

    private static func target(_ text: String) throws(SettingError) -> String {
        guard !["true", "false", "on", "off", "yes", "no", "stderr"].contains(text) else {
            throw SettingError(
                "write the path of a file, or stdout",
                nextStep: "leave it out for no log"
            )
        }
        return try PlainText.line(text, limitBytes: 4_000)
    }

    private static func level(_ text: String) throws(SettingError) -> Logger.Level {
        // Serf's words for two of the levels.
        let word = ["warn": "warning", "err": "error"][text.lowercased()] ?? text.lowercased()
        guard let level = Logger.Level(rawValue: word) else {
            throw .notAChoice(text, of: Logger.Level.self)
        }
        return level
    }
}
