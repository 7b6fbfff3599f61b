// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
package import GatewayRequests
import HTTP1
package import HTTPServer
package import JSONText
package import Memberlist
import ServiceRouting
import Synchronization
import TextForms

/// `GET /members` and `GET /members/{name}`: the cluster as this node sees it.
///
/// The whole list is rendered once per version and shared by all HTTP threads.
package final class MembersRoute: Sendable {
    /// Entries of the history in `GET /members/{name}`.
    private static let shownHistory = 10

    private let roster: Roster
    private let history: MemberHistory
    private let server: ServerReference
    private let rendered = Mutex<(version: UInt64, response: Response)?>(nil)

    package init(roster: Roster, history: MemberHistory, server: ServerReference) {
        self.roster = roster
        self.history = history
        self.server = server
    }

    package func add(to router: inout Router) {
        router.on(.get, "/members", for: .status, handle: list)
        router.on(.get, "/members/{name}", for: .status, respond: single)
    }

    private func list(_ request: Request) throws(Problem) -> Handling {
        guard !request.query.isEmpty else {
            return .now(unchanged(request) ?? response(to: request, .all))
        }
        let query = try MembersQuery(request.query)
        // A client that follows the list gets an empty one when the service disappears.
        if let name = query.filter.service, query.after == nil, let known = try? roster.services() {
            _ = try known.service(named: name.text)
        }
        guard let after = query.after, query.wait > .zero, roster.version <= after
        else { return .now(response(to: request, query.filter)) }
        return .parked(on: roster.topic, deadline: query.wait) { [self] last in
            guard last || roster.version > after else { return nil }
            return response(to: request, query.filter)
        }
    }

    /// The whole list as it was last rendered, if nothing has changed since.
    private func unchanged(_ request: Request) -> Response? {
        guard !request.fields.contains("If-None-Match") else { return nil }
        let version = roster.version
        return rendered.withLock { rendered in
            guard let rendered, rendered.version == version else { return nil }
            return rendered.response
        }
    }

    private func response(to request: Request, _ filter: MemberFilter) -> Response {
        let roster = roster.soFar
        let snapshot = roster.snapshot
        if let response = Self.notModified(request, snapshot) { return response }
        guard filter == .all else {
            let service = filter.service.map { ServiceMembers($0, in: self.roster.servicesSoFar) }
            let list = MemberWriter(server).list(roster, including: filter, of: service)
            return Self.response(list, snapshot)
        }
        // Other threads wait here: rendering the same list beside this one would take as long.
        return rendered.withLock { rendered in
            if let rendered, rendered.version == snapshot.version { return rendered.response }
            let writer = MemberWriter(server)
            var response = Self.response(writer.list(roster), snapshot)
            response.prepare()
            // The first requests may come before the address of the API is known.
            if writer.localHTTP != nil { rendered = (snapshot.version, response) }
            return response
        }
    }

    private func single(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        let roster = roster.soFar
        let snapshot = roster.snapshot
        let name = request.parameters["name"] ?? ""
        let member = try roster.member(named: name)
        if let response = Self.notModified(request, snapshot) { return response }
        let entries = history.newest(of: name, limit: Self.shownHistory)
        let writer = MemberWriter(server)
        return Self.response(writer.single(member, in: roster, entries), snapshot)
    }

    /// 304 for a client that has this version already.
    private static func notModified(_ request: Request, _ snapshot: MemberSnapshot) -> Response? {
        guard EntityTag.isFresh(request.fields, tag: "\"\(snapshot.version)\"") else { return nil }
        return Response(.notModified, fields: validators(of: snapshot))
    }

    private static func response(_ body: [UInt8], _ snapshot: MemberSnapshot) -> Response {
        var fields = validators(of: snapshot)
        fields.append("Content-Type", "application/json")
        return Response(.ok, fields: fields, body: body)
    }

    private static func validators(of snapshot: MemberSnapshot) -> HeaderFields {
        // The tag is for clients that keep the list themselves.
        ["ETag": "\"\(snapshot.version)\"", "Cache-Control": "no-store"]
    }
}

/// The members that `GET /members?service=` lists.
struct ServiceMembers {
    let healthy: [String: [ServiceInstance]]
    /// False if members or instances may be missing because their records are.
    let isComplete: Bool

    init(_ name: ServiceName, in catalog: ServiceCatalog) {
        let instances: [ServiceInstance] = catalog[name]?.healthy ?? []
        healthy = instances.byMember
        isComplete =
            catalog.knowsMembers(of: name) && !(instances.isEmpty && catalog.mayHide(name))
            && (catalog.hasCaughtUp || !instances.contains(where: \.isSummary))
    }
}

/// The parameters of `GET /members`.
struct MembersQuery: Equatable, Sendable {
    private static let ownNames: [String] = ["service", "after", "wait"]

    var filter = MemberFilter.all
    /// Respond when the version is higher than this one.
    var after: UInt64?
    /// How long to wait for a higher version.
    var wait: Duration = .zero

    init(_ query: Query) throws(Problem) {
        for pair in query.pairs where !Self.ownNames.contains(pair.name) {
            guard try filter.add(pair) else {
                throw .unknownParameter(pair.name, known: MemberFilter.names + Self.ownNames)
            }
        }
        if let text = try query.single("service") {
            guard let name = ServiceName(text) else { throw .noSuchService(text, among: []) }
            filter.service = name
        }
        if let text = try query.single("after") {
            guard let version = UInt64(digits: text) else {
                throw .invalidRequest(
                    field: "after",
                    reason:
                        "after must be the version of a list: a whole number from 0 to "
                        + "18446744073709551615."
                )
            }
            after = version
        }
        guard let wait = try query.wait() else { return }
        guard after != nil else {
            throw .invalidRequest(
                field: "wait",
                reason: "wait needs after, the version of the list that you have."
            )
        }
        self.wait = wait
    }
}

/// `GET /probes`: how long members took to answer this node's probes.
package struct ProbesRoute: Sendable {
    let access: NodeAccess

    package init(access: NodeAccess) { self.access = access }

    package func add(to router: inout Router) {
        router.on(.get, "/probes", for: .status, respond: probes)
    }

    private func probes(_ request: Request) throws(Problem) -> Response {
        try request.query.allow("after")
        let latest = access.node.latestProbes.page(after: try request.query.sequenceNumber("after"))
        let probes = latest.probes.map { probe in
            ProbeBody(
                number: probe.number,
                name: probe.name,
                at: Timestamp.rfc3339(unixMilliseconds: probe.endedAtUnixMilliseconds),
                rttMs: probe.roundTrip.map { $0 / .milliseconds(1) }
            )
        }
        let body = ProbesBody(probes: probes, last: latest.last)
        return Response(json: body, capacity: 64 + 112 * probes.count)
    }
}

/// Writes members as JSON, for `GET /members`, `GET /owner` and the events about members.
///
/// It writes straight from the member table, without a `MemberBody` in between: the member list is
/// the hottest answer of the API.
package struct MemberWriter {
    /// Where the API server of the local node listens; `nil` while that is not known.
    let localHTTP: String?
    /// Whether that API server speaks TLS.
    var speaksTLS = false

    package init(localHTTP: String?) { self.localHTTP = localHTTP }

    init(_ server: ServerReference) {
        localHTTP = server.address
        speaksTLS = server.speaksTLS
    }

    func list(
        _ roster: RosterSnapshot,
        including filter: MemberFilter = .all,
        of service: ServiceMembers? = nil
    ) -> [UInt8] {
        let snapshot = roster.snapshot
        let causes = roster.causes
        var json = JSONWriter(capacity: 256 + 384 * snapshot.members.count)
        json.openObject()
        json.member("self", snapshot.localName)
        json.member("version", snapshot.version)
        json.member("complete", roster.doubt == nil && service?.isComplete != false)
        json.key("counts")
        MembersBody.Counts(snapshot).write(to: &json)
        json.key("members")
        json.openArray()
        for member in snapshot.members where filter.includes(member) {
            let cause = causes.isEmpty ? nil : causes[member.name]
            let instances = service?.healthy[member.name]?.map { InstanceBody($0) }
            guard service == nil || instances != nil else { continue }
            let isSelf: Bool = snapshot.isLocal(member)
            write(member, isSelf: isSelf, cause: cause, instances: instances, to: &json)
        }
        json.closeArray()
        json.closeObject()
        json.endLine()
        return json.bytes
    }

    /// Writes a member with its newest entries of the history.
    func single(_ member: Member, in roster: RosterSnapshot, _ history: [HistoryEntry]) -> [UInt8] {
        var json = JSONWriter(capacity: 512 + history.reduce(0) { $0 + $1.size })
        write(
            member,
            isSelf: roster.snapshot.isLocal(member),
            cause: roster.causes[member.name],
            history: history,
            to: &json
        )
        json.endLine()
        return json.bytes
    }

    package func write(
        _ member: Member,
        isSelf: Bool,
        cause: String? = nil,
        history: [HistoryEntry]? = nil,
        instances: [InstanceBody]? = nil,
        to json: inout JSONWriter
    ) {
        let metadata = MemberMetadata(member.metadata)
        json.openObject()
        json.member("name", member.name)
        json.member("address", member.address)
        json.member("state", member.state.rawValue)
        json.member("self", isSelf)
        json.member("incarnation", UInt64(member.incarnation))
        if let metadata {
            json.key("meta")
            json.raw(metadata.compact[...])
        }
        json.member("metaBase64", Base64.encode(member.metadata))
        json.member("http", http(of: member, isSelf: isSelf, metadata))
        if metadata?.speaksTLS == true || (isSelf && speaksTLS) { json.member("tls", true) }
        json.key("protocol")
        VersionsBody(member.protocolVersions).write(to: &json)
        json.key("delegate")
        VersionsBody(member.delegateVersions).write(to: &json)
        json.member("since", Timestamp.rfc3339(unixMilliseconds: member.sinceUnixMilliseconds))
        json.member("cause", cause)
        if member.isUnreplaced { json.member("unreplaced", true) }
        if let history {
            json.key("history")
            json.write(history)
        }
        if let instances {
            json.key("instances")
            json.openArray()
            for instance in instances { json.write(instance) }
            json.closeArray()
        }
        json.closeObject()
    }

    /// Where the member's own HTTP API listens, if that is known.
    func http(of member: Member, isSelf: Bool, _ metadata: MemberMetadata?) -> String? {
        isSelf ? localHTTP(of: member) : metadata?.http
    }

    /// Puts the advertised host in the place of a wildcard, which no client can connect to.
    private func localHTTP(of member: Member) -> String? {
        guard let localHTTP else { return nil }
        let parts = HostPort(authority: localHTTP)
        guard let port = parts.port, parts.host == "0.0.0.0" || parts.host == "[::]" else {
            return localHTTP
        }
        return HostPort(authority: member.address).host + ":" + port
    }
}

extension MembersBody.Counts {
    /// Counts the members in each state.
    package init(_ roster: MemberSnapshot) {
        self.init()
        for member in roster.members {
            switch member.state {
            case .alive: alive += 1
            case .suspect: suspect += 1
            case .dead: dead += 1
            case .left: left += 1
            }
        }
    }
}

extension VersionsBody {
    package init(_ versions: Member.Versions) {
        self.init(min: versions.min, max: versions.max, current: versions.current)
    }
}
