// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import JSONText
import Memberlist
import TextForms

/// Finds the member that owns a key by rendezvous hashing (highest random weight).
///
/// Each live member has a score for the key, and the highest score owns it. Nodes that see the same
/// live members find the same owner without asking each other. When one of n members goes, only its
/// keys move, evenly to the others. `docs/ownership.md` has test vectors for other programs.
struct Ownership {
    /// The hash of the key; that of each name continues from here.
    private let prefix: FNVHash

    init(of key: String) {
        var hash = FNVHash()
        hash.add(terminated: key)
        prefix = hash
    }

    /// Hashes key, zero byte and name with FNV-1a, then mixes the bits as SplitMix64 does.
    ///
    /// With FNV alone, names that differ in their last byte would get scores close to each other.
    func score(_ name: String) -> UInt64 {
        var names = prefix
        names.add(name.utf8)
        var hash = names.value
        hash = (hash ^ hash >> 30) &* 0xBF58_476D_1CE4_E5B9
        hash = (hash ^ hash >> 27) &* 0x94D0_49BB_1331_11EB
        return hash ^ hash >> 31
    }

    /// The owner among members that are alive or suspect, and the number of these.
    ///
    /// Of equal scores the bytewise first name wins.
    func owner(in snapshot: MemberSnapshot) -> (member: Member?, candidates: Int) {
        var best: (member: Member, score: UInt64)?
        var candidates = 0
        // Members are sorted by name, so a later one must score higher.
        for member in snapshot.members where member.isPresent {
            candidates += 1
            let score = score(member.name)
            if let found = best, score <= found.score { continue }
            best = (member, score)
        }
        return (best?.member, candidates)
    }
}

/// `GET /owner?key=`: which member owns a key.
struct OwnerRoute: Sendable {
    let roster: Roster
    let server: ServerReference

    func add(to router: inout Router) {
        router.on(.get, "/owner", for: .read, respond: owner)
    }

    private func owner(_ request: Request) throws(Problem) -> Response {
        try request.query.allow("key")
        guard let key = try request.query.single("key"), !key.isEmpty else {
            throw .invalidRequest(
                field: "key",
                reason: "The parameter key is missing; write /owner?key=user-42."
            )
        }
        let snapshot = try roster.complete()
        let (owner, candidates) = Ownership(of: key).owner(in: snapshot)
        guard let owner else { throw .noLiveMember }
        // An `OwnerBody`, whose member is written like those of the list.
        var json = JSONWriter(capacity: 768)
        json.openObject()
        json.member("key", key)
        json.member("owner", owner.name)
        json.member("self", snapshot.isLocal(owner))
        json.member("candidates", candidates)
        json.member("version", snapshot.version)
        json.key("member")
        let writer = MemberWriter(server)
        writer.write(owner, isSelf: snapshot.isLocal(owner), to: &json)
        json.closeObject()
        return Response(json: json)
    }
}
