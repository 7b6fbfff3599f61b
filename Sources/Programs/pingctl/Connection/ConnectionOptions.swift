// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CCurl
import GatewayAPI
import Glibc
import Terminal
import TextForms

/// Options that say which node to ask, with which credentials, and how long to wait.
struct ConnectionOptions: ParsableArguments {
    static let certificateHelp = ArgumentHelp(
        "File with your client certificate, for nodes that require one. It can also contain the "
            + "key.",
        valueName: "file"
    )
    static let keyHelp = ArgumentHelp(
        "File with the private key of your client certificate.",
        valueName: "file"
    )

    @Option(
        help: ArgumentHelp(
            "Address of the node's HTTP API: http://HOST:PORT, https://HOST:PORT or unix:PATH. If "
                + "you repeat it, status, members, self, health, ping, events and messages query "
                + "every node; other commands use the first that responds. Environment: "
                + "PINGCTL_URL. (default: http://127.0.0.1:8946)",
            valueName: "url"
        )
    )
    var url: [String] = []

    @Option(
        help: ArgumentHelp(
            "Name of a saved node; see pingctl context list. Environment: PINGCTL_CONTEXT.",
            valueName: "name"
        ),
        completion: ContextNames.completion
    )
    var context: String?

    @Option(
        help: ArgumentHelp(
            "Name of another member to query through the node. Works with status, members, "
                + "history, self, metrics, owner, reachability, rtt and certificates.",
            valueName: "name"
        ),
        completion: MemberNames.completion
    )
    var node: String?

    @Option(
        help: ArgumentHelp(
            "File with the API token. Environment: PINGCTL_TOKEN, which holds the token itself.",
            valueName: "file"
        ),
        completion: .file()
    )
    var tokenFile: String?

    /// `nil` if the command line does not say.
    @Option(
        name: .customLong("timeout"),
        help: ArgumentHelp(
            "How long to wait, such as 500ms, 10s or 2m. (default: 10s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var givenTimeout: Duration?

    var timeout: Duration { givenTimeout ?? .seconds(10) }

    @Option(
        help: ArgumentHelp(
            "File with the CA certificates to trust, instead of the system's. Environment: "
                + "CURL_CA_BUNDLE.",
            valueName: "file"
        ),
        completion: .file()
    )
    var cacert: String?

    @Option(help: certificateHelp, completion: .file())
    var clientCert: String?

    @Option(help: keyHelp, completion: .file())
    var clientKey: String?

    @Option(
        help: ArgumentHelp(
            "HTTP or SOCKS proxy, like curl's --proxy; not used for unix:PATH. Environment, for "
                + "nodes on other machines: http_proxy, HTTPS_PROXY, ALL_PROXY, NO_PROXY.",
            valueName: "url"
        )
    )
    var proxy: String?

    @Flag(help: "Read a username and password from ~/.netrc, for a proxy in front of the node.")
    var netrc = false

    func validate() throws {
        guard url.isEmpty || context == nil else {
            throw ValidationError("use either --url or --context, not both")
        }
        guard node != "" else { throw ValidationError("--node is the name of a member") }
        try Self.checkKey(clientKey, for: clientCert)
    }

    static func checkKey(_ key: String?, for certificate: String?) throws {
        guard key == nil || certificate != nil else {
            throw ValidationError("--client-key needs --client-cert")
        }
    }

    /// The node to ask: of several, the first that answers.
    ///
    /// `acceptsNodeOption`: `--node` may name a member to which the node hands the requests.
    func client(
        environment: [String: String],
        acceptsNodeOption: Bool = false
    ) throws(PingctlError) -> NodeClient {
        NodeClient.firstAnswering(
            try clients(environment: environment, acceptsNodeOption: acceptsNodeOption)
        )
    }

    /// Every node that was named, at least one; they share their pool.
    ///
    /// With `--node` the first that answers hands the requests on.
    func clients(
        environment: [String: String],
        acceptsNodeOption: Bool = false
    ) throws(PingctlError) -> [NodeClient] {
        guard node == nil || acceptsNodeOption else { throw .nodeOptionRefused }
        let plan = try ConnectionPlan(self, environment: environment)
        let pool = try TransferPool(for: plan.servers[0])
        let clients = plan.servers.map { server in
            NodeClient(
                pool: pool,
                server: server,
                token: plan.token,
                timeout: timeout,
                trust: plan.trust
            )
        }
        guard let node else { return clients }
        var client = NodeClient.firstAnswering(clients)
        client.member = node
        return [client]
    }
}

extension [String: String] {
    /// An environment's variable; one without a value counts as not set.
    fileprivate func variable(_ name: String) -> String? {
        self[name].flatMap { $0.isEmpty ? nil : $0 }
    }
}

/// Whom to ask, and with what: flags count before the environment, the environment before the
/// context in use, and the context before the defaults.
///
/// A context's token and certificates are used for the URL of that context alone, so that its token
/// is sent to no other node.
struct ConnectionPlan {
    let servers: [NodeURL]
    let token: String?
    let trust: TrustSettings

    init(_ options: ConnectionOptions, environment: [String: String]) throws(PingctlError) {
        var context: NodeContext?
        if !options.url.isEmpty {
            servers = try Self.servers(options.url, source: "--url")
        } else if options.context == nil, let url = environment.variable("PINGCTL_URL") {
            servers = try Self.servers([url], source: "PINGCTL_URL")
        } else {
            context = try ContextStore(environment: environment).read()
                .context(options.context ?? environment.variable("PINGCTL_CONTEXT"))
            if let context {
                servers = try Self.servers([context.url], source: "the context \(context.name)")
            } else {
                servers = [.standard]
            }
        }
        let flagged = options.context == nil ? nil : context
        if let file = options.tokenFile ?? flagged?.tokenFile {
            token = try Self.token(file: file)
        } else if let text = environment.variable("PINGCTL_TOKEN") {
            token = try Self.token(Array(text.utf8), source: "PINGCTL_TOKEN")
        } else {
            token = try context?.tokenFile.map(Self.token(file:))
        }
        trust = try Self.trust(options, context, isFlagged: flagged != nil, environment)
    }

    private static func servers(
        _ texts: [String],
        source: String
    ) throws(PingctlError) -> [NodeURL] {
        var servers: [NodeURL] = []
        for text in texts {
            guard let server = NodeURL(text) else { throw .invalidURL(text, source: source) }
            if !servers.contains(server) { servers.append(server) }
        }
        return servers
    }

    private static func trust(
        _ options: ConnectionOptions,
        _ context: NodeContext?,
        isFlagged: Bool,
        _ environment: [String: String]
    ) throws(PingctlError) -> TrustSettings {
        let usesNetrc = options.netrc || context?.usesNetrc == true
        var trust = TrustSettings(environment: environment, usesNetrc: usesNetrc)
        trust.proxy = options.proxy
        var file = options.cacert
        let isGiven = trust.authorityFile != nil || trust.authorityFolder != nil
        if file == nil, isFlagged || !isGiven { file = context?.authorityFile }
        if let file {
            try check(file, limitBytes: 64 << 20)
            trust.authorityFile = file
            trust.authorityFolder = nil
            trust.isFileAlone = true
        }
        trust.certificate = options.clientCert ?? context?.certificateFile
        trust.key =
            options.clientCert == nil ? context?.keyFile : options.clientKey
        for case let file? in [trust.certificate, trust.key] {
            try check(file, limitBytes: 1 << 20)
        }
        return trust
    }

    /// Reads a file that libcurl will open, whose message for a missing one is less clear.
    private static func check(_ file: String, limitBytes: Int) throws(PingctlError) {
        var status = stat()
        // A pipe, as of `<(…)`, would be empty for libcurl.
        if stat(file, &status) == 0, status.st_mode & S_IFMT == S_IFIFO { return }
        // For libcurl, `-` is the name of a file.
        _ = try InputFile.named(file == "-" ? "./-" : file, limitBytes: limitBytes)
    }

    private static func token(file: String) throws(PingctlError) -> String {
        // 64 KiB is more than any token: a wrong file is noticed before it is read whole.
        try token(Array(try InputFile.text(named: file, limitBytes: 64 << 10).utf8), source: file)
    }

    private static func token(
        _ bytes: [UInt8],
        source: String
    ) throws(PingctlError) -> String {
        let trimmed = bytes.trimmed
        guard !trimmed.isEmpty, trimmed.allSatisfy({ 0x21...0x7E ~= $0 }) else {
            throw .invalidToken(source: source)
        }
        return String(decoding: trimmed, as: UTF8.self)
    }
}

/// What the curl program takes from its surroundings beyond what libcurl does by itself.
struct TrustSettings: Equatable {
    /// Certificates of authorities, in one file or in a hashed folder; `nil`: the system's.
    var authorityFile: String?
    var authorityFolder: String?
    /// Whether the system's authorities are not trusted beside those of `authorityFile`.
    var isFileAlone = false
    /// The client's own certificate, and its key if that is in another file.
    var certificate: String?
    var key: String?
    /// Whether user and password are looked up in `~/.netrc`.
    var usesNetrc = false
    /// A proxy for every node; `nil`: that of the environment, for nodes on other machines.
    var proxy: String?
    /// The environment's proxies by the scheme of the URL, for error messages: libcurl reads the
    /// environment itself.
    private var environmentProxies: [String: String] = [:]
    /// With exceptions, only libcurl knows whether a node is reached by way of those proxies.
    private(set) var hasExceptions: Bool = false

    init() {}

    /// The variables, in the order in which curl prefers them.
    init(environment: [String: String], usesNetrc: Bool) {
        self.usesNetrc = usesNetrc
        // HTTP_PROXY could come from a request to a CGI program; curl does not read it either.
        let names = ["http": ["http_proxy"], "https": ["https_proxy", "HTTPS_PROXY"]]
        for (scheme, names) in names {
            let names = names + ["all_proxy", "ALL_PROXY"]
            environmentProxies[scheme] = names.lazy.compactMap(environment.variable).first
        }
        hasExceptions =
            (environment.variable("no_proxy") ?? environment.variable("NO_PROXY")) != nil
        authorityFile = environment.variable("CURL_CA_BUNDLE")
        guard authorityFile == nil else { return }
        authorityFolder = environment.variable("SSL_CERT_DIR")
        authorityFile = environment.variable("SSL_CERT_FILE")
    }

    /// The proxy that may be on the way to a node, without user and password.
    func proxy(to server: NodeURL) -> String? {
        // libcurl reaches a unix socket through no proxy.
        if case .unix = server { return nil }
        let scheme = server.base.hasPrefix("https:") ? "https" : "http"
        let text = proxy ?? (server.isLocal ? nil : environmentProxies[scheme])
        return text.map { text in
            guard let at = text.lastIndex(of: "@") else { return text }
            return String(text[text.index(after: at)...])
        }
    }
}

/// Where a node's HTTP API is: `http://host:port`, `https://…`, `host:port`, or `unix:/path`.
enum NodeURL: Equatable {
    /// Scheme, host, port and what comes before the API's own paths; no slash at the end.
    case web(base: String, isLoopback: Bool)
    case unix(path: String)

    static let standard = NodeURL.web(base: "http://127.0.0.1:8946", isLoopback: true)

    /// Longest path of a unix socket (`sun_path`, less its final zero).
    static let unixPathBytes = 107

    /// Returns `nil` for text of any other form, and for a URL with a user, query or fragment.
    init?(_ text: String) {
        if text.hasPrefix("unix:") {
            let path = String(text.dropFirst("unix:".count))
            guard (1...Self.unixPathBytes).contains(path.utf8.count), !path.utf8.contains(0) else {
                return nil
            }
            self = .unix(path: path)
            return
        }
        guard let parts = URLParts(text.contains("://") ? text : "http://" + text) else {
            return nil
        }
        self = .web(base: parts.base, isLoopback: parts.isLoopback)
    }

    /// What a request's path is appended to; the host of a unix socket is this machine.
    var base: String {
        switch self {
        case .web(let base, _): base
        case .unix: "http://localhost"
        }
    }

    /// Whether requests stay on this machine, so that they go through no proxy.
    var isLocal: Bool {
        switch self {
        case .web(_, let isLoopback): isLoopback
        case .unix: true
        }
    }
}

extension NodeURL: CustomStringConvertible {
    var description: String {
        switch self {
        case .web(let base, _): base
        case .unix(let path): "unix:" + path
        }
    }
}

/// A URL, taken apart by libcurl, so that it is read here as in the request.
private struct URLParts {
    let base: String
    let isLoopback: Bool

    init?(_ text: String) {
        guard let handle = curl_url() else { return nil }
        defer { curl_url_cleanup(handle) }
        func part(_ part: CURLUPart) -> String? {
            var text: UnsafeMutablePointer<CChar>?
            guard curl_url_get(handle, part, &text, 0) == CURLUE_OK, let text else { return nil }
            defer { curl_free(text) }
            return String(cString: text)
        }
        guard curl_url_set(handle, CURLUPART_URL, text, 0) == CURLUE_OK,
            let scheme = part(CURLUPART_SCHEME), ["http", "https"].contains(scheme),
            let host = part(CURLUPART_HOST),
            ![CURLUPART_USER, CURLUPART_PASSWORD, CURLUPART_QUERY, CURLUPART_FRAGMENT]
                .contains(where: { part($0) != nil })
        else { return nil }
        let port = part(CURLUPART_PORT).map { ":" + $0 } ?? ""
        var path = part(CURLUPART_PATH) ?? ""
        while path.hasSuffix("/") { path.removeLast() }
        base = "\(scheme)://\(Self.host(host, zone: part(CURLUPART_ZONEID)))\(port)\(path)"
        isLoopback = host == "localhost" || host == "[::1]" || host.hasPrefix("127.")
    }

    /// A link-local address needs its interface: `[fe80::1%25eth0]` (RFC 6874 §2).
    private static func host(_ host: String, zone: String?) -> String {
        guard let zone, host.hasSuffix("]"), !host.contains("%") else { return host }
        return host.dropLast() + "%25" + PercentEncoding.encode(zone) + "]"
    }
}
