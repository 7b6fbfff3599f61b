// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import JSONText
import ServiceRouting
import TextForms

/// Describes an instance to its node, for `pingctl run` and `pingctl services add`.
struct InstanceOptions: ParsableArguments {
    @Flag(help: "Once the instance is healthy, drain the node's older instances of the service.")
    var replace: Bool = false

    @Option(
        name: .customLong("publish"),
        help: ArgumentHelp(
            "Have the gateways serve the service under this hostname, until pingctl services "
                + "retire; repeatable. Their --public-domain must allow it.",
            valueName: "host"
        )
    )
    var hostLists: [String] = []

    @Option(
        help: ArgumentHelp(
            "Share of requests relative to other instances, 1 to 10000. (default: 100)",
            valueName: "number"
        )
    )
    var weight: Int?

    @Option(
        name: [.customLong("tag"), .customLong("tags")],
        help: ArgumentHelp(
            "Tag for the instance, such as its version; repeatable.",
            valueName: "text"
        )
    )
    var tagLists: [String] = []

    @Option(
        help: ArgumentHelp(
            "Maximum number of connections from the node to the instance.",
            valueName: "number"
        )
    )
    var connections: Int?

    @Option(
        help: ArgumentHelp(
            "When draining, close WebSockets and event streams after this time. (default: 15s)",
            valueName: "duration"
        ),
        transform: DurationText.positive
    )
    var endStreams: Duration?

    @Option(
        help: ArgumentHelp(
            "Path or URL for health checks. Without it, GET / must return a status below 500 once.",
            valueName: "path"
        )
    )
    var check: String?

    @Option(
        help: ArgumentHelp(
            "Host header for health checks. (default: a published hostname)",
            valueName: "host"
        )
    )
    var checkHost: String?

    @Option(
        help: ArgumentHelp("Timeout for each health check. (default: 2s)", valueName: "duration"),
        transform: DurationText.positive
    )
    var checkTimeout: Duration?

    @Option(
        help: ArgumentHelp("Interval between health checks. (default: 1s)", valueName: "duration"),
        transform: DurationText.positive
    )
    var checkInterval: Duration?

    @Option(
        help: ArgumentHelp(
            "Status codes that pass the health check, such as 200-299,401. (default: all below "
                + "400)",
            valueName: "list"
        )
    )
    var checkStatus: String?

    private var tags: [String] { tagLists.flatMap { $0.split(separator: ",") }.map(String.init) }
    private var hostnames: [String] {
        hostLists.flatMap { $0.parts(separatedBy: ",") }.map(HostName.canonical)
    }

    func validate() throws {
        guard hostnames.count <= ServiceOffer.hostnameLimit,
            hostnames.allSatisfy(ServiceOffer.isHostname)
        else {
            throw ValidationError("--publish takes \(ServiceOffer.hostnameRule)")
        }
        if let weight, !ServiceOffer.weights.contains(weight) {
            throw ValidationError("--weight must be 1 to \(ServiceOffer.weights.upperBound)")
        }
        guard tags.count <= ServiceOffer.tagLimit, tags.allSatisfy(ServiceOffer.isTag) else {
            throw ValidationError(
                "use up to \(ServiceOffer.tagLimit) tags, of 1 to 63 visible ASCII characters each"
            )
        }
    }

    /// The body of `PUT /services/{name}/instances/{id}`.
    func body(
        address: String,
        fallback: String? = nil,
        ttl: Duration?,
        replacing: Bool,
        hasReplaced: Bool = false
    )
        -> [UInt8]
    {
        JSONWriter.object { json in
            json.member("address", address)
            json.member("fallback", fallback)
            json.member("weight", weight)
            if !tags.isEmpty { json.member("tags", tags) }
            if !hostnames.isEmpty { json.member("publish", hostnames) }
            json.member("connections", connections)
            json.member("ttl", ttl?.text)
            if replacing { json.member("replace", true) }
            // A node without a journal forgets at a restart that its own instances were replaced.
            if hasReplaced { json.member("replaceSettings", true) }
            json.member("endStreams", endStreams?.text)
            json.member("check", check)
            json.member("checkHost", checkHost)
            json.member("checkTimeout", checkTimeout?.text)
            json.member("checkInterval", checkInterval?.text)
            json.member("checkStatus", checkStatus)
        }
    }
}

/// `NAME` or `NAME/ID`, as in the settings of pingd.
struct InstanceArgument: CustomStringConvertible {
    let service: String
    var id: String?

    var description: String { id.map { "\(service)/\($0)" } ?? service }
    var servicePath: String { "/services/" + PercentEncoding.encode(service) }
    var path: String {
        servicePath + "/instances/" + PercentEncoding.encode(id ?? InstanceID.standard.text)
    }
}

extension InstanceArgument: ExpressibleByArgument {
    init?(argument: String) {
        let parts: [Substring] = argument.split(
            separator: "/",
            maxSplits: 1,
            omittingEmptySubsequences: false
        )
        self.init(service: String(parts[0]), id: parts.dropFirst().first.map(String.init))
        if let id, InstanceID(id) == nil { return nil }
    }
}

/// The requests about one registered instance.
extension NodeClient {
    /// How long a node may need to tell the members of a change, after the wait that it was given.
    static let announcementTime: Duration = .seconds(1)

    /// Registers or renews the instance; the node waits up to `wait` until it is settled.
    func register(
        _ name: InstanceArgument,
        _ body: [UInt8],
        wait: Duration
    ) throws(PingctlError) -> DecodedReply<OwnInstanceBody> {
        try ask(
            name.path + QueryText(["timeout": wait > .zero ? wait.text : nil]).text,
            method: "PUT",
            uploading: .json(body),
            for: OwnInstanceBody.self,
            waiting: wait + Self.announcementTime
        )
    }

    /// Drains and removes the instance; the node waits up to `wait` for open requests.
    func remove(
        _ name: InstanceArgument,
        wait: Duration,
        endStreams: Duration?,
        isStopping: Bool = false,
        as end: InstanceEnd = InstanceEnd()
    ) throws(PingctlError) -> DecodedReply<OwnInstanceBody> {
        let query = QueryText([
            "timeout": wait.text, "endStreams": endStreams?.text,
            "crashed": end.hasCrashed ? "true" : nil, "stopping": isStopping ? "true" : nil,
            "expected": end.isExpectedBack ? "true" : nil, "served": end.hasServed ? nil : "false",
        ])
        return try ask(
            name.path + query.text,
            method: "DELETE",
            for: OwnInstanceBody.self,
            waiting: wait + Self.announcementTime
        )
    }
}

/// Why an instance is removed; the default is a removal on purpose.
struct InstanceEnd: Equatable {
    var hasCrashed: Bool = false
    var isExpectedBack: Bool = false
    /// False leaves it to the node, which may have seen the instance healthy a moment earlier.
    var hasServed: Bool = true
}

extension OwnInstanceBody {
    /// Whether the instance gets requests at its latest address.
    var isServing: Bool { instance.health == "healthy" && nextTarget == nil }

    /// Why the instance does not serve, as a sentence of the node.
    var failureReason: String {
        checkFailure ?? instance.reason ?? "No health check has finished yet."
    }
}
