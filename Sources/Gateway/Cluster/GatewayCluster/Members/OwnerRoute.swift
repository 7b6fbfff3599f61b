// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
import HTTP1
package import HTTPServer
import JSONText
package import Memberlist
package import TextForms

/// Applies `Ownership` to the members of a cluster.
extension Ownership {
    /// Returns the candidates with the highest scores, the owner first.
    ///
    /// `candidates` are sorted by name, so that of equal scores the bytewise first name wins.
    package func owners(_ count: Int, among candidates: [Member]) -> [Member] {
        guard count > 1 else {
            var best: (member: Member, score: UInt64)?
            for member in candidates {
                let score = score(member.name)
                if let found = best, score <= found.score { continue }
                best = (member, score)
            }
            return best.map { [$0.member] } ?? []
        }
        return ranking(count, of: candidates.map(\.name)).map { candidates[$0] }
    }
}

/// `GET /owner?key=`: which member owns a key.
package struct OwnerRoute: Sendable {
    let roster: Roster
    let server: ServerReference

    package init(roster: Roster, server: ServerReference) {
        self.roster = roster
        self.server = server
    }

    package func add(to router: inout Router) {
        router.on(.get, "/owner", for: .status, respond: owner)
    }

    private func owner(_ request: Request) throws(Problem) -> Response {
        for name in request.query.names
        where name != "key" && name != "count" && !MemberChoice.selectsCandidates(name) {
            throw .unknownParameter(name, known: ["key", "count"] + MemberChoice.candidateNames)
        }
        guard let key = try request.query.single("key"), !key.isEmpty else {
            throw .invalidRequest(
                field: "key",
                reason: "The parameter key is missing; write /owner?key=user-42."
            )
        }
        let count = try Self.count(request.query)
        let choice = try MemberChoice(candidatesIn: request.query)
        let snapshot = try roster.complete()
        let candidates = try choice.candidates(in: snapshot, roster)
        let owners = Ownership(of: key).owners(count ?? 1, among: candidates)
        guard let owner = owners.first else { throw choice.noCandidate }
        // An `OwnerBody`, whose member is written like those of the list.
        var json = JSONWriter(capacity: 768)
        json.openObject()
        json.member("key", key)
        json.member("owner", owner.name)
        json.member("self", snapshot.isLocal(owner))
        json.member("candidates", candidates.count)
        json.member("version", snapshot.version)
        json.key("member")
        let writer = MemberWriter(server)
        writer.write(owner, isSelf: snapshot.isLocal(owner), to: &json)
        if count != nil {
            json.key("owners")
            json.openArray()
            for member in owners {
                writer.write(member, isSelf: snapshot.isLocal(member), to: &json)
            }
            json.closeArray()
        }
        json.closeObject()
        return Response(json: json)
    }

    private static func count(_ query: Query) throws(Problem) -> Int? {
        guard let text = try query.single("count") else { return nil }
        guard let count = UInt64(digits: text), count > 0 else {
            throw .invalidRequest(
                field: "count",
                reason: "count must be a number of members, at least 1."
            )
        }
        return Int(clamping: count)
    }
}
