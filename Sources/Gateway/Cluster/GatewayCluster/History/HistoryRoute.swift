// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
package import HTTPServer
import JSONText
import Memberlist
import TextForms

/// `GET /history`: what has happened to members, and what led to it.
package struct HistoryRoute: Sendable {
    let roster: Roster
    let history: MemberHistory

    package init(roster: Roster, history: MemberHistory) {
        self.roster = roster
        self.history = history
    }

    package func add(to router: inout Router) {
        router.on(.get, "/history", for: .read, respond: list)
    }

    private func list(_ request: Request) throws(Problem) -> Response {
        let filter = try HistoryFilter(request.query, now: history.now)
        let (entries, last) = history.page(filter)
        if entries.isEmpty, let name = filter.member { try requireKnown(name) }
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
    private static let limits = 1...HistoryLog.limit

    /// - `now`: milliseconds since 1970.
    init(_ query: Query, now: Int64) throws(Problem) {
        try query.allow("member", "since", "types", "findings", "after", "limit")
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
        let addsFindings: Bool = try query.flag("findings") ?? false
        if addsFindings {
            types.formUnion(HistoryType.allCases.filter { types.isEmpty || $0.isOfFinding })
        }
        guard let text = try query.single("limit") else { return }
        guard let limit = Int(digits: text), Self.limits.contains(limit) else {
            throw .invalidRequest(
                field: "limit",
                reason: "limit must be a whole number from \(Self.limits.lowerBound) to "
                    + "\(Self.limits.upperBound)."
            )
        }
        self.limit = limit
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
