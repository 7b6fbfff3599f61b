// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
import GatewayAPI
import HTTP1
package import HTTPClient
import Reactor
import Synchronization
package import TLS

/// Which requests of other members reach the application beside this node.
package struct ProxySettings: Sendable, Equatable {
    /// Where the application listens; `nil` if there is no application.
    package var upstream: UpstreamAddress?
    /// Who vouches for an application that speaks TLS.
    package var trust: ServerTrust?
    /// The methods that are allowed; all if the set is empty.
    package var methods: Set<String> = []
    /// The paths that are allowed, with all paths below them; all if the array is empty.
    package var paths: [String] = []
    /// How long the application may take to accept a connection.
    package var connectTime: Duration = .seconds(5)
    /// How long the application may take to begin its response.
    package var timeout: Duration = .seconds(60)
    /// Whether the application gets the host that the client has asked for as `Host`, instead of
    /// its own address.
    package var keepsHost = false

    /// The longest `timeout` of a site.
    package static let longestTimeout: Duration = .seconds(86_400)

    package init() {}

    /// Whether a text can be one of `paths`, which must have the form that `ProxyPath` gives them.
    package static func isPrefix(_ text: String) -> Bool {
        text.hasPrefix("/") && (try? ProxyPath.normalized(text)) == text
    }
}

/// Decides what of a request reaches an application beside this node, and holds its client.
///
/// A node has one without an application, from which `serving` makes one for each.
final class ProxyBackend: Sendable {
    let settings: ProxySettings
    private let name: String
    /// What this node adds to `Via`.
    private let via: String
    /// The host and port of the application.
    private let authority: String
    let upstream: UpstreamClient?
    /// Stands in the place of `upstream`.
    let folder: Folder?
    private let thread: UpstreamThread
    private let disks: BlockingPool

    let counts: ProxyCounts
    let streams: StreamLimit
    let loops: TrafficLoops

    /// `name` is this node's.
    init(_ settings: ProxySettings, of name: String) {
        self.settings = settings
        self.name = name
        via = "1.1 \(ViaName.token(of: name))"
        authority = ""
        upstream = nil
        folder = nil
        disks = FolderDisk.makePool()
        loops = TrafficLoops()
        (thread, counts, streams) = (UpstreamThread(), ProxyCounts(), StreamLimit())
    }

    private init(_ node: ProxyBackend, for upstream: UpstreamClient?, or folder: Folder? = nil) {
        settings = node.settings
        name = node.name
        via = node.via
        authority = upstream?.address.authority ?? "localhost"
        self.upstream = upstream
        self.folder = folder
        disks = node.disks
        thread = node.thread
        counts = node.counts
        streams = node.streams
        loops = node.loops
    }

    /// Makes the backend of an application, with the node's limits, thread and counts.
    func serving(_ application: UpstreamSettings) throws(Errno) -> ProxyBackend {
        var client: UpstreamSettings = application
        settings.apply(to: &client)
        client.window = TransportLimits.window
        client.followsPace = true
        client.largestPiece = ProxyFrameSender.largestPiece - ProxyFrameWriter.overhead
        return ProxyBackend(self, for: try thread.client(client))
    }

    func serving(folder path: String, fallback: FolderPath?) -> ProxyBackend {
        ProxyBackend(self, for: nil, or: Folder(at: path, fallback: fallback, on: disks))
    }

    /// Has a loop of the node run the checks of applications, which spares them a thread.
    func run(on loop: LoopRemote) { thread.share(loop) }

    func stop() { thread.stop() }

    /// Returns the request for the application, or throws why `caller` may not make it.
    ///
    /// The address is the one under which the application and the client see it; `nil` for a
    /// visitor. Most requests of visitors lose nothing here, and are not copied.
    func admit(_ sent: Head, from caller: String) throws(ProxyRefusal)
        -> (request: Head, address: ApplicationAddress?)
    {
        guard upstream != nil || folder != nil else {
            throw counted(
                ProxyRefusal(.noUpstream, "It has no application; start its pingd with --upstream.")
            )
        }
        var request: Head = sent
        try restrict(&request)
        // Only a public listener proxies `Host`. Its visitors must not learn this node's name from
        // an application that shows its requests.
        let isPublic: Bool = sent.fields.contains(.host)
        // The fields are filtered here too, because the peer may not have done it.
        request.dropHopByHop()
        request.drop(.answered | .betweenNodes)
        request.dropForgeries(isFromProxy: true, mayChangePath: !isPublic && settings.paths.isEmpty)
        if !isPublic, caller != name { request.add(.via, via) }
        var address: ApplicationAddress?
        if let shown = PublicAddress(forwardedIn: sent.fields) {
            let own = ApplicationAddress(
                authority,
                isSecure: upstream?.address.isSecure == true,
                behind: shown,
                keepsHost: settings.keepsHost
            )
            request.changeFields(own.translateRequest)
            request.drop(.host)
            request.add(.host, own.authority)
            address = own
        } else if !request.fields.contains(.host) || request.fields.repeats(.host) {
            request.drop(.host)
            request.add(.host, sent.fields[.host] ?? authority)
        }
        if isPublic, let timeout = sent.timeout {
            let granted: Duration = min(timeout, ProxySettings.longestTimeout)
            request.add(.pingdTimeout, "\(granted.nanoseconds / 1_000_000)")
        }
        // Between nodes, `X-Forwarded-Prefix` would stand for a request to `/proxy`.
        if isPublic, sent.fields.contains(.pingdPrefix) {
            request.changeFields {
                $0.append(.forwardedPrefix, like: .pingdPrefix, of: sent.fields)
                // A gateway sends this header only by a rule.
                if settings.paths.isEmpty, sent.fields.contains(SiteRule.Header.scriptName) {
                    $0.append("X-Script-Name", sent.fields[.pingdPrefix] ?? "")
                }
            }
        }
        if folder != nil, sent.fields.contains(FileCoding.wish) {
            request.changeFields { $0.append(FileCoding.wish, "1") }
        }
        if sent.fields.logsInConnection {
            request.add(.pingdLogin, Self.owner(ofLogin: sent.fields, at: caller))
        }
        if sent.isUpgrade {
            if let offer = UpgradeOffer(sent.fields[.upgrade]) { request.add(.upgrade, offer.text) }
            // The bytes of the other protocol are no body.
            request.length = .none
        }
        return (request, address)
    }

    /// Throws unless the method and the path are allowed.
    private func restrict(_ request: inout Head) throws(ProxyRefusal) {
        guard settings.methods.isEmpty || settings.methods.contains(request.method.name) else {
            let sentence: String = "It does not allow the method \(request.method.name)"
            throw counted(ProxyRefusal(forbidding: .method, sentence))
        }
        guard !settings.paths.isEmpty else { return }
        guard let normal = try? ProxyPath.normalized(request.path),
            settings.paths.contains(where: { ProxyPath.isBelow(normal, $0) })
        else { throw counted(ProxyRefusal(forbidding: .path, "It does not allow that path")) }
        // The application gets the path in the form in which it was checked.
        request.target = normal + (request.query.map { "?" + $0 } ?? "")
    }

    /// The address tells apart the clients of a proxy.
    private static func owner(ofLogin fields: HeaderFields, at caller: String) -> String {
        [fields[.pingdLogin] ?? "", fields[.forwardedFor] ?? "", caller].joined(
            separator: "\n"
        )
    }

    private func counted(_ refusal: ProxyRefusal) -> ProxyRefusal {
        counts.refused.increment()
        return refusal
    }
}

/// Counts the requests that were proxied to members, and to the application beside this node.
final class ProxyCounts: Sendable {
    final class Number: Sendable {
        private let number = Atomic<UInt64>(0)

        func increment() { number.add(1, ordering: .relaxed) }
        var value: UInt64 { number.load(ordering: .relaxed) }
    }

    /// Requests of clients to members.
    let requests = Number()
    /// Requests of clients that got no complete response of an application.
    let failed = Number()
    /// Requests of members to the application.
    let served = Number()
    /// Requests of members that are not allowed.
    let refused = Number()
    /// Requests of members that got no complete response of the application.
    let broken = Number()
    /// Requests that were sent to another instance of their service.
    let retries = Number()
    /// Requests that were not, because the budget was used up.
    let retriesDenied = Number()
    /// Requests and connections of members that `--service-allow` excludes.
    let denied = Number()
    /// Connections of clients to forwards.
    let forwards = Number()
    /// Those that reached no instance.
    let forwardsRefused = Number()
    /// Connections of members to `tcp://` services.
    let forwardsServed = Number()

    private static let metrics: [Metric<ProxyCounts>] = [
        .counter("proxy_requests", "Clients' requests to /proxy.") { $0.requests.value },
        .counter(
            "proxy_requests_failed",
            "Clients' requests to /proxy without a complete response of the application."
        ) { $0.failed.value },
        .counter("proxy_served", "Requests of other members to this node's applications.") {
            $0.served.value
        },
        .counter(
            "proxy_served_failed",
            "Requests of other members without a complete response.",
            by: "reason",
            series: [
                .init("not-allowed", named: "proxy-served-refused") { $0.refused.value },
                .init("failed", named: "proxy-served-failed") { $0.broken.value },
            ]
        ),
        .counter("service_retries", "Requests that were sent to another instance of a service.") {
            $0.retries.value
        },
        .counter("service_retries_denied", "Retries denied by a service's retry budget.") {
            $0.retriesDenied.value
        },
        .counter("service_denied", "Members' requests and connections that no rule allows.") {
            $0.denied.value
        },
        .counter("forwards", "Clients' connections to --forward.") { $0.forwards.value },
        .counter("forwards_failed", "Clients' connections that reached no instance.") {
            $0.forwardsRefused.value
        },
        .counter("forwards_served", "Members' connections to this node's TCP services.") {
            $0.forwardsServed.value
        },
    ]

    var readings: Readings { Readings(Self.metrics, of: self) }
}
