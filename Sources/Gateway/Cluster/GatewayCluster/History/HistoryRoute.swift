// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
package import HTTPServer
import JSONText
import MemberTraits
import Memberlist
import TextForms

/// `GET /history`: what has happened to members and what led to it, and what was changed at them.
package struct HistoryRoute: Sendable {
    /// Members that are asked for their changes, and how long they may take.
    private static let memberLimit: Int = 128
    private static let timeout: Duration = .seconds(2)

    let roster: Roster
    let history: MemberHistory
    /// `nil` for an observer, which can call no member.
    let access: NodeAccess?

    package init(roster: Roster, history: MemberHistory, access: NodeAccess?) {
        self.roster = roster
        self.history = history
        self.access = access
    }

    package func add(to router: inout Router) {
        router.on(.get, "/history", for: .status, handle: list)
    }

    private func list(_ request: Request) throws(Problem) -> Handling {
        let filter = try HistoryFilter(request.query, now: history.now)
        let scope: String? = try request.query.single("scope")
        guard scope == nil || scope == "cluster" && filter.after == nil else {
            throw .invalidRequest(
                field: "scope",
                reason: "scope must be cluster, and cannot go with after: each member has numbers "
                    + "of its own."
            )
        }
        let (entries, last) = history.page(filter)
        if entries.isEmpty, let name = filter.member { try requireKnown(name) }
        guard scope != nil, let access else { return .now(Self.response(entries, last)) }
        return .task(Deadline(Self.timeout + Deadline.nodeTimeout, or: .nodeNotReached)) {
            let own = entries.compactMap { try? HistoryEntryBody(json: $0.json) }
            var body = HistoryBody(entries: own, last: last)
            await addChangesOfOthers(to: &body, filter, access)
            return Response(json: body, capacity: 1_024)
        }
    }

    /// Asks the other members for the changes that only they have recorded.
    private func addChangesOfOthers(
        to body: inout HistoryBody,
        _ filter: HistoryFilter,
        _ access: NodeAccess
    ) async {
        let types: [String] = filter.types.filter { $0.subject == .change }.map(\.rawValue)
        let snapshot: MemberSnapshot = roster.soFar.snapshot
        let others: [Member] = snapshot.members.filter {
            !types.isEmpty && !snapshot.isLocal($0) && $0.hasLanes
                && filter.member ?? $0.name == $0.name
                && $0.parsedTags.findings != nil
                && ($0.isPresent || !$0.parsedTags.duties.isRetired)
        }
        let since: String =
            filter.since.map {
                "&since=" + Timestamp.rfc3339(unixMilliseconds: max(0, $0))
            } ?? ""
        let target = "/history?types=\(types.joined(separator: ","))&limit=\(filter.limit)\(since)"
        let replies: [String: CallResult] = await access.callEach(
            .read,
            of: others.filter(\.isPresent).prefix(Self.memberLimit).map(\.name),
            body: Array(target.utf8),
            within: Self.timeout
        )
        var notKnown: [String] = []
        for name in others.map(\.name) {
            let answer = replies[name].flatMap { try? $0.get() }.flatMap { RemoteAnswer($0) }
            guard let answer, let told = try? HistoryBody(json: answer.body) else {
                notKnown.append(name)
                continue
            }
            body.entries += told.entries.filter { $0.member == name }.prefix(filter.limit)
        }
        let all: [HistoryEntryBody] = body.entries.sorted { $0.at < $1.at }
        body.entries = Array(
            filter.since == nil ? all.suffix(filter.limit) : all.prefix(filter.limit)
        )
        body.notKnown = notKnown.sorted()
    }

    private static func response(_ entries: [HistoryEntry], _ last: UInt64) -> Response {
        // A `HistoryBody`, whose entries are written already.
        let bytes = entries.reduce(0) { $0 + $1.size }
        var json = JSONWriter(capacity: 64 + bytes)
        json.openObject()
        json.key("entries")
        json.write(entries)
        json.member("last", last)
        json.closeObject()
        return Response(json: json)
    }

    /// Refuses a name that neither a member nor the history has.
    private func requireKnown(_ name: String) throws(Problem) {
        if history.newest(of: name, limit: 1).isEmpty { _ = try roster.member(named: name) }
    }
}

extension JSONWriter {
    /// Writes an array of entries.
    mutating func write(_ entries: [HistoryEntry]) {
        openArray()
        for entry in entries { raw(entry.json[...]) }
        closeArray()
    }
}

extension HistoryFilter {
    /// - `now`: milliseconds since 1970.
    init(_ query: Query, now: Int64) throws(Problem) {
        try query.allow(
            "member",
            "since",
            "types",
            "findings",
            "changes",
            "scope",
            "after",
            "limit"
        )
        member = try query.single("member")
        guard member != "" else {
            throw .invalidRequest(field: "member", reason: "member must be the name of a member.")
        }
        since = try query.since(now: now)
        after = try query.sequenceNumber("after")
        for list in query.all("types") {
            for name in list.parts(separatedBy: ",") {
                types.insert(try Self.type(name))
            }
        }
        var added: [HistoryType.Subject] = []
        if try query.flag("findings") == true { added.append(.finding) }
        if try query.flag("changes") == true { added.append(.change) }
        if types.isEmpty, !added.isEmpty { added.append(.member) }
        types.formUnion(HistoryType.allCases.filter { added.contains($0.subject) })
        limit = try query.limit(atMost: HistoryLog.limit) ?? limit
    }

    private static func type(_ name: String) throws(Problem) -> HistoryType {
        guard let type = HistoryType(rawValue: name) else {
            let known = HistoryType.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidRequest(
                field: "types",
                reason: "Unknown type \"\(name)\"; use \(known)."
            )
        }
        return type
    }
}
