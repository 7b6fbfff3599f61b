// SPDX-License-Identifier: Apache-2.0

import HTTP1
package import HTTPServer
import Reactor
package import TLS
import TextForms

/// How an API server serves a node over HTTP.
package struct GatewaySettings: Sendable {
    /// How many HTTP threads an API server may have.
    package static let threadRange = 1...64
    /// The most threads that traffic gets by default.
    private static let usualThreads: Int = 8
    /// The longest time that a request may wait for news.
    package static let longestWait: Duration = .seconds(300)

    package enum Listen: Sendable, Equatable {
        /// `host` is an IP literal without brackets; port 0 lets the system choose.
        case tcp(host: String, port: UInt16)
        /// The path of a unix socket, at most 107 bytes; its file gets mode 0600.
        case unix(path: String)
        /// The number of a descriptor that listens already.
        case passed(Int32)
    }

    /// Where clients reach the applications beside members.
    package enum ProxyPlace: Sendable, Equatable {
        /// Where they reach the API; pages of both have the same origin.
        case api
        /// On a listener that serves nothing else.
        case listener(Listen)
        /// On the listener of the API, under a host name that serves nothing else.
        case host(String)
    }

    package var listen: Listen = .tcp(host: "127.0.0.1", port: 8946)
    /// The certificate with which the API speaks TLS.
    package var identity: ServerIdentity?
    package var proxyPlace = ProxyPlace.api
    /// Where the job queues are served in the protocol of Amazon SQS.
    package var sqs: Listen?
    package var search = ClusterSearch.joinList
    /// Clients must send one of these as `Authorization: Bearer …`.
    package var tokens: [BearerToken] = []
    /// What users of this machine may do without tokens, beside root and the node's own user.
    package var users: [UInt32: Grant] = [:]
    /// What clients may do, whatever their token permits.
    package var allowed = Set(Permission.allCases)
    /// Accept clients of other machines without a token.
    package var insecure = false
    /// Names that requests may have in `Host`, besides the machine's own.
    package var hosts: [String] = []
    /// Domains in lower case, besides `localhost`, whose hosts name services at `proxyPlace`.
    package var serviceDomains: [String] = []
    /// Pages that may use the API from a browser, besides the node's own.
    package var origins: [WebOrigin] = []
    /// Threads for the API, and as many for traffic, 1 to 64; see `trafficThreads` for `nil`.
    package var threads: Int?
    package var limits = GatewayLimits()
    /// How long members that died or left are shown.
    package var retention = Retention()
    /// The time between two self-checks of the node, whose findings go to the history.
    package var selfCheckInterval: Duration = .seconds(30)
    /// Announce the address of the API in the node's metadata, if other machines can reach it.
    package var announces = false
    /// Announce there that the node has lanes.
    package var hasLanes = false
    /// The node's label and use of its keys.
    package var envelope = GossipEnvelope()
    /// The version of the program, for `GET /self`.
    package var version: String

    /// Threads for visitors, forwards and messages; by default, the API then has one.
    package var trafficThreads: Int { threads ?? min(Machine.cores, Self.usualThreads) }

    package init(version: String) { self.version = version }

    /// Whether each client proves who it is, by a token or a certificate.
    package var knowsClients: Bool { !tokens.isEmpty || identity?.asksForCertificates == true }

    /// Whether the clients of a listener are told apart by their user on this machine.
    ///
    /// `insecure` opens only a listener that other machines reach: there, a local user could pose
    /// as one of them.
    package func asksForUsers(at listener: Listen) -> Bool {
        !knowsClients && (!insecure || listener.address?.isLoopback == true)
    }
}

extension GatewaySettings.Listen {
    /// `nil` for a host that is no IP literal, and for a descriptor that does not listen.
    fileprivate var address: SocketAddress? {
        switch self {
        case .tcp(let host, let port): SocketAddress(literal: host, port: port)
        case .unix(let path): .unix(path: path)
        case .passed(let number): try? ListeningSocket.address(ofPassed: number)
        }
    }

    var isUnix: Bool { if case .unix? = address { true } else { false } }
}

extension GatewaySettings.Listen: CustomStringConvertible {
    package var description: String {
        switch self {
        case .tcp(let host, let port): HostPort.text(host: host, port: port)
        case .unix(let path): "unix:\(path)"
        case .passed(let number):
            (try? ListeningSocket.address(ofPassed: number))?.description ?? "descriptor \(number)"
        }
    }
}

/// Whom a listener serves.
package enum ListenerRole: Sendable {
    case api
    /// Clients of the API that ask for applications (`--proxy-listen`).
    case proxy
    /// Everybody (`--public-listen`).
    case visitors
    /// Clients of the job queues that speak the protocol of Amazon SQS (`--sqs`).
    case sqs

    /// The listener's name in the log and in errors.
    package var name: String {
        switch self {
        case .api: "HTTP API"
        case .proxy: "proxy"
        case .visitors: "public listener"
        case .sqs: "SQS listener"
        }
    }

    package var flag: String {
        switch self {
        case .api: "--http"
        case .proxy: "--proxy-listen"
        case .visitors: "--public-listen"
        case .sqs: "--sqs"
        }
    }

    /// The error as one of this listener.
    package func own(_ error: GatewayStartError) -> GatewayStartError {
        switch self {
        case .api: error
        case .proxy: .ofProxy(error)
        case .visitors: .ofPublic(error)
        case .sqs: .ofSQS(error)
        }
    }
}

/// Limits for HTTP clients, each and together.
package struct GatewayLimits: Equatable, Sendable {
    /// Connections open at once; above it 503 and close.
    package var connections: Int = 10_000
    /// Connections from one IP address, 0 for any number; above it 503 and close.
    package var connectionsPerAddress: Int = 0
    /// From the first byte of a head to its last; then 408.
    package var headerTimeout: Duration
    /// Between two bytes of a body; then 408.
    package var bodyProgressTimeout: Duration
    /// From the end of the head to the last byte of the body; then 408.
    package var bodyTimeout: Duration
    /// Without a request; then the connection is closed.
    ///
    /// It is no common period: a client that sends once a minute would meet the close each time.
    package var idleTimeout: Duration = .seconds(75)
    /// Without the client reading a byte of its responses; then the connection is closed.
    package var writeTimeout: Duration
    /// Responses that may wait to be written before the next request is read.
    package var pipelined: Int
    /// Bytes of the request line without its line end; above it 414.
    package var requestLineBytes: Int
    /// Fields in a head, and in a trailer section; above it 431.
    package var fields: Int
    /// Bytes of all field lines of a head, and of a trailer section; above it 431.
    package var headerBytes: Int
    /// Bytes of a body once its chunks are joined; above it 413.
    package var bodyBytes: Int

    /// The HTTP server's own limits, except for `idleTimeout`.
    package init() {
        let own = HTTPLimits()
        headerTimeout = own.headTime
        bodyProgressTimeout = own.bodyProgress
        bodyTimeout = own.bodyTime
        writeTimeout = own.writeStall
        pipelined = own.pipelined
        requestLineBytes = own.requestLineBytes
        fields = own.fields
        headerBytes = own.fieldBytes
        bodyBytes = own.bodyBytes
    }

    /// These limits, with those of `other` where it allows a request more bytes or more time.
    package func raised(to other: GatewayLimits) -> GatewayLimits {
        var limits: GatewayLimits = self
        for time in [\Self.headerTimeout, \.bodyProgressTimeout, \.writeTimeout] {
            limits[keyPath: time] = max(self[keyPath: time], other[keyPath: time])
        }
        for size in [\Self.requestLineBytes, \.fields, \.headerBytes] {
            limits[keyPath: size] = max(self[keyPath: size], other[keyPath: size])
        }
        return limits
    }

    package func apply(to settings: inout ServerSettings) {
        settings.connections = connections
        settings.connectionsPerAddress = connectionsPerAddress
        settings.limits.headTime = headerTimeout
        settings.limits.bodyProgress = bodyProgressTimeout
        settings.limits.bodyTime = bodyTimeout
        settings.limits.idle = idleTimeout
        settings.limits.announcesIdle = true
        settings.limits.allowsLooseTargets = true
        settings.limits.writeStall = writeTimeout
        settings.limits.pipelined = pipelined
        settings.limits.requestLineBytes = requestLineBytes
        settings.limits.fields = fields
        settings.limits.fieldBytes = headerBytes
        settings.limits.bodyBytes = bodyBytes
    }
}

/// Why an API server could not be started; `description` is one sentence for the operator.
package enum GatewayStartError: Error, Equatable, Sendable {
    /// Other machines can reach the address, and no token is required.
    case openBindWithoutToken(String)
    case emptyToken
    /// The token holds a byte that no `Authorization` field can carry.
    case unusableToken
    case threadsOutOfRange(Int)
    case invalidHostName(String)
    case notAnAddress(String)
    case addressInUse(String)
    case permissionDenied(String)
    case addressNotAvailable(String)
    /// A server listens on the unix socket, or the path is a file of another kind.
    case unixPathOccupied(String)
    case unixPathInvalid(String)
    /// The passed descriptor is no listening stream socket.
    case notAListener(Int32)
    /// Any other error of the system.
    case system(String)
    /// The listener for applications has this error, and not that of the API.
    indirect case ofProxy(GatewayStartError)
    /// A public listener has this error.
    indirect case ofPublic(GatewayStartError)
    indirect case ofSQS(GatewayStartError)

    package init(_ error: ServerStartError) {
        self =
            switch error {
            case .addressInUse(let address): .addressInUse(address)
            case .permissionDenied(let address): .permissionDenied(address)
            case .addressNotAvailable(let address): .addressNotAvailable(address)
            case .notAnAddress(let host): .notAnAddress(host)
            case .unixPathOccupied(let path): .unixPathOccupied(path)
            case .unixPathInvalid(let path): .unixPathInvalid(path)
            case .system: .system(error.description)
            }
    }

    /// Whether the configuration is at fault; otherwise the machine is.
    package var isUsersConfiguration: Bool {
        switch self {
        case .openBindWithoutToken, .emptyToken, .unusableToken, .threadsOutOfRange,
            .invalidHostName, .notAnAddress, .addressInUse, .permissionDenied,
            .addressNotAvailable, .unixPathOccupied, .unixPathInvalid, .notAListener:
            true
        case .system: false
        case .ofProxy(let error), .ofPublic(let error), .ofSQS(let error):
            error.isUsersConfiguration
        }
    }
}

extension GatewayStartError: CustomStringConvertible {
    package var description: String { sentence(about: "the HTTP API") }

    private func sentence(about listener: String) -> String {
        switch self {
        case .ofProxy(let error): error.sentence(about: "the proxy")
        case .ofSQS(.openBindWithoutToken(let address)):
            "the SQS listener needs a token on \(address), because other machines can reach it; "
                + "set --http-token-file, and give clients a token as their secret access key"
        case .ofSQS(let error): error.sentence(about: "the SQS listener")
        case .ofPublic(.permissionDenied(let address)):
            "the public listener may not listen on \(address); give pingd the capability "
                + "CAP_NET_BIND_SERVICE, or for a container set the sysctl "
                + "net.ipv4.ip_unprivileged_port_start=80, or use a port above 1023"
        case .ofPublic(.addressInUse(let address)):
            "the public listener cannot listen on \(address), because another program does; stop "
                + "that server, or use another port"
        case .ofPublic(let error): error.sentence(about: "the public listener")
        case .openBindWithoutToken(let address):
            "\(listener) needs a token on \(address), because other machines can reach it; set "
                + "--http-token-file or --http-tls-client-ca, or allow requests without a token "
                + "with --http-insecure, which exposes every service; for a web site use "
                + "--public-listen"
        case .emptyToken: "the HTTP token is empty; use visible ASCII characters"
        case .unusableToken: "the HTTP token must be visible ASCII characters"
        case .threadsOutOfRange(let threads):
            "the HTTP API must have \(GatewaySettings.threadRange.lowerBound) to "
                + "\(GatewaySettings.threadRange.upperBound) threads, not \(threads)"
        case .invalidHostName(let name): "\(name) is not a hostname; write it without a port"
        case .notAnAddress(let host):
            "\(listener) cannot listen on \(host); use an IP address"
        case .addressInUse(let address):
            "\(listener) cannot listen on \(address), because another program does; use another "
                + "port"
        case .permissionDenied(let address):
            "\(listener) cannot listen on \(address) without root's rights; use a port above 1023"
        case .addressNotAvailable(let address):
            "\(listener) cannot listen on \(address), which is not an address of this machine; use "
                + "another one"
        case .unixPathOccupied(let path):
            "\(listener) cannot listen on unix:\(path), because another program does; use another "
                + "path"
        case .unixPathInvalid(let path):
            "\(listener) cannot listen on unix:\(path); use a path of 1 to 107 bytes"
        case .notAListener(let number):
            "\(listener) cannot listen on descriptor \(number); pass a stream socket that listens"
        case .system(let sentence): sentence
        }
    }
}

/// How a node wraps what it sends, so that its API server can look at members in the same way.
package struct GossipEnvelope: Equatable, Sendable {
    package var label: [UInt8] = []
    /// Whether the node encrypts with its keys, if it has any.
    package var encrypts: Bool = true
    /// Whether the node drops what is not encrypted.
    package var verifies: Bool = true

    package init() {}
}

/// How long former members are kept.
package struct Retention: Equatable, Sendable {
    /// For members that died; as Consul.
    package var dead = Duration.seconds(72 * 3_600)
    /// For members that left.
    package var left = Duration.seconds(24 * 3_600)
    /// How long a removed member stays hidden; longer than the node's own table has it.
    package static let removed = Duration.seconds(24 * 3_600)

    package init() {}
}

/// How the program finds the cluster of its node.
package enum ClusterSearch: Sendable {
    /// The node joins by itself, if it has a join list.
    case joinList
    /// The program joins once after the start, and ends if that fails.
    case joinOnce
    /// The program also asks the local network.
    case discovery
}
