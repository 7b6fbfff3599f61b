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
                "Where the HTTP API listens: ADDR:PORT, unix:PATH for a socket of mode "
                    + "0600, or fd:NAME for one that systemd passes. (default: the socket that "
                    + "systemd passes, else 127.0.0.1:8946)"
            ),
        Setting("http-token-file", \.httpTokens, .optional(.value("file", TokenFile.read)))
            .reloadable
            .help(
                "File of API tokens, one per line. Requests must present one, except for "
                    + "/healthz and /readyz. To "
                    + "limit a token, say after it what it may use: TOKEN read,send, "
                    + "TOKEN service=api,shop, TOKEN deploy=shop, TOKEN queue=orders or "
                    + "TOKEN event=chat.*. Lines "
                    + "that begin with # are comments. Beyond loopback, the API requires this "
                    + "or --http-tls-client-ca."
            ),
        Setting("http-user", \.gateway.users, UserGrantText.kind).reloadable
            .help(
                "What a user of this machine may do without a token, like www-data=read,send or "
                    + "ci=deploy=shop; repeatable. Root and pingd's own user may do everything. "
                    + "(default: other users see only members, status and metrics)"
            ),
        Setting("http-allow", \.gateway.allowed, permissions).reloadable.permitting
            .help(
                "What requests may do, whatever their token permits: read, send, operate, "
                    + "separated by commas. (default: all three)"
            ),
        Setting("http-insecure", \.gateway.insecure, .on).reloadable
            .help(
                "Listen on a non-loopback address without tokens; every client there may do "
                    + "everything."
            ),
        Setting("http-host", \.gateway.hosts, .each("name", host)).reloadable
            .help("Another host name under which clients may call this node; repeatable."),
        Setting("http-origin", \.gateway.origins, .each("origin", origin)).reloadable
            .help(
                "Web page that may use the API from a browser, like "
                    + "https://console.example.com; repeatable."
            ),
        Setting("http-threads", \.gateway.threads, .optional(.number(1...64)))
            .help(
                "Threads for visitors, forwards and messages, and as many for the API, 1 to 64. "
                    + "(default: one for each usable core, at most 8, and one for the API)"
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
            throw SettingError("\(text.quoted) is not a host name", nextStep: step, ofTarget: true)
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
            .help("Open connections; more get 503. (default: 10000)"),
        Setting(
            "http-max-connections-per-address",
            \.gateway.limits.connectionsPerAddress,
            .number(0...1_000_000)
        )
        .help("Open connections from one IP address; more get 503. 0: no limit. (default: 0)"),
        Setting("http-header-timeout", \.gateway.limits.headerTimeout, .time(times)).reloadable
            .help(
                "Time to receive the headers of a request, and for a TLS handshake; then "
                    + "408. (default: 10s)"
            ),
        Setting("http-body-timeout", \.gateway.limits.bodyTimeout, .time(times)).reloadable
            .help("Time to receive a whole body; then 408. (default: 1m)"),
        Setting("http-body-progress-timeout", \.gateway.limits.bodyProgressTimeout, .time(times))
            .reloadable
            .help("Longest pause within a body; then 408. (default: 10s)"),
        Setting("http-idle-timeout", \.gateway.limits.idleTimeout, .time(times)).reloadable
            .help("How long a connection may stay open without a request. (default: 75s)"),
        Setting("http-write-timeout", \.gateway.limits.writeTimeout, .time(times)).reloadable
            .help(
                "How long a client may take to read a response before its connection is "
                    + "closed. (default: 30s)"
            ),
        Setting("http-max-pipelined", \.gateway.limits.pipelined, .number(1...10_000)).reloadable
            .help(
                "Responses that may wait for a slow client before its next request is "
                    + "read. (default: 128)"
            ),
        Setting("http-max-request-line", \.gateway.limits.requestLineBytes, .size(64...1_048_576))
            .reloadable
            .help("Longest request line, in bytes; then 414. (default: 8192)"),
        Setting("http-max-fields", \.gateway.limits.fields, .number(8...10_000)).reloadable
            .help("Headers in a request; then 431. (default: 100)"),
        Setting("http-max-header-bytes", \.gateway.limits.headerBytes, .size(256...1_048_576))
            .reloadable
            .help("Bytes of all headers together; then 431. (default: 16384)"),
        Setting("http-max-body", \.gateway.limits.bodyBytes, .size(1_024...67_108_864)).reloadable
            .help("Largest body, in bytes; then 413. (default: 1048576)"),
    ]
}

/// The application beside this node, and what other members may ask of it.
enum ApplicationSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("upstream", \.proxy.upstream, .optional(.value("address", upstream))).reloadable(
            by: .services
        )
        .help(
            "The application beside this node, which other nodes reach as "
                + "/proxy/NAME/…: http://HOST:PORT, https://HOST:PORT or unix:/PATH."
        ),
        Setting("upstream-ca", \.upstreamAuthorities, .certificates)
            .help(
                "File of certificates to trust for an https:// application. (default: the system's)"
            ),
        Setting("proxy-methods", \.proxy.methods, .list("methods", methods)).permitting
            .help("HTTP methods that the application gets, like GET,POST. (default: all)"),
        Setting(
            "proxy-path",
            \.proxy.paths,
            .each("prefix", commas: .before { $0.hasPrefix("/") }, prefix)
        ).permitting
            .help(
                "Path that the application gets, with everything below it; repeatable. "
                    + "(default: all)"
            ),
        Setting("proxy-timeout", \.proxy.timeout, .time(HTTPLimitSettings.times))
            .help(
                "How long the application may take to begin its response; then 504. (default: 1m)"
            ),
        Setting("proxy-streams", \.services.streams, .number(1...1_000_000))
            .reloadable(by: .services)
            .help(
                "Open requests, WebSockets and forwarded connections for each service; more are "
                    + "refused. (default: 16384)"
            ),
        Setting("proxy-keep-host", \.proxy.keepsHost, .on)
            .help(
                "Send the client's Host header to the application, instead of the "
                    + "application's own address."
            ),
        Setting("proxy-listen", \.proxyAddress, .optional(.listener(ProxyAddress.init)))
            .help(
                "Separate address for /proxy, where browsers open the pages of "
                    + "applications: ADDR:PORT, unix:PATH, or a host name of the API's listener. "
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
                "A demo: send a message ping to all other members this often, like 3s. pingd "
                    + "nodes answer with pong, and print both."
            ),
        Setting("no-pong", \.pingPong.answers, .off)
            .help("Do not answer the demo's pings."),
        Setting("inbox-messages", \.inboxMessages, .number(1...1_000_000))
            .help(
                "Messages that GET /messages keeps; the oldest are removed first, but with "
                    + "--data-dir durable ones wait at their senders. Unless this is set, a node "
                    + "with --data-dir also keeps all that wait for a reader. (default: 10000)"
            ),
        Setting("inbox-bytes", \.inboxBytes, .size(1_024...64 << 30))
            .help(
                "Bytes of all those messages together. Unless this is set, a node with --data-dir "
                    + "keeps up to 1GiB while messages wait for a reader. (default: 67108864)"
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
                "How long a dead member stays in the member list; longer while a site, a service "
                    + "or a group needs it. (default: 72h)"
            ),
        Setting("keep-left", \.gateway.retention.left, .time).reloadable
            .help(
                "How long a member that left stays in the member list; longer while a site, a "
                    + "service or a group needs it. (default: 24h)"
            ),
    ]
}

/// What is kept on a disk.
enum JournalSettings: SettingGroup {
    static let settings: [Setting] = [
        // The limit leaves room for the names of the journal's files.
        Setting("data-dir", \.dataDirectory, .optional(.line("path", limitBytes: 4_000)))
            .help(
                "Directory for what survives a restart: received messages and their "
                    + "consumers, durable messages, jobs, idempotency keys, known members, "
                    + "instances, the keyring. (default: $STATE_DIRECTORY under systemd, else none)"
            ),
        Setting(
            "reader-timeout",
            \.readerTimeout,
            .time(.seconds(1) ... .seconds(365 * 86_400), "time")
        )
        .help(
            "How long a full inbox waits for a consumer or reader that makes no request. Then it "
                + "deletes their oldest messages to make room; durable ones only if you set this. "
                + "(default: 24h)"
        ),
        Setting("delivery-attempts", \.deliveryAttempts, .number(1...1_000))
            .help(
                "How often a consumer gets a message before it becomes a dead letter. (default: 5)"
            ),
        Setting("queue-bytes", \.queueBytes, .size(1 << 20...1 << 40))
            .help(
                "Size of each job queue that this node serves; all together may have four times "
                    + "that. A job counts its payload and 256 bytes. (default: 1GiB)"
            ),
        Setting("no-jobs", \.holdsQueues, .off)
            .help("Hold no job queues, and hand stored jobs over. Clients can still use queues."),
        Setting("sqs", \.sqsAddress, .optional(.listener(HTTPAddress.reader(standard: .sqs))))
            .help(
                "Serve the job queues in the protocol of Amazon SQS at this address, such as "
                    + "127.0.0.1:9324. It has the API's tokens and TLS."
            ),
    ]
}

/// How the log is written.
enum LogSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("log-level", \.logLevel, .value("level", level)).reloadable
            .help("trace, debug, info, notice, warning, error or critical. (default: info)"),
        Setting("log-format", \.logFormat, .choice("format"))
            .help("text, or json for one JSON object per line. (default: text)"),
        Setting("access-log", \.accessLog, .optional(.value("path", target))).reloadable
            .help(
                "File, or stdout, that gets a line of JSON for each request or connection that "
                    + "this node relays. A reload opens the file again."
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
