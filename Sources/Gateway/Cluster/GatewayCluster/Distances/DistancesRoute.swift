// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
package import HTTPServer
import Memberlist
import Reactor
import Serf
import TextForms
import Wire

/// `GET /coordinates` and `GET /rtt`: how far members are from this node, and from each other.
///
/// In a Serf cluster the members' coordinates tell the distance of any two
/// (docs/internals/serf-protocol.md §17). Elsewhere each node knows what it has measured, and other
/// pingd nodes are asked for theirs.
package struct DistancesRoute: Sendable {
    /// How long another member may take to answer.
    private static let timeout = Duration.seconds(5)
    /// Bytes of another member's answer.
    private static let answerBytes = 16 << 10

    let access: NodeAccess

    package init(access: NodeAccess) { self.access = access }

    package func add(to router: inout Router) {
        // Two members may be asked, one after the other.
        let time = Self.timeout * 2 + .seconds(1)
        let deadline = Deadline(time, or: .nodeNotReached, cancelsWork: true)
        router.on(.get, "/coordinates", for: .status, within: deadline, respond: distances)
        router.on(.get, "/rtt", for: .status, within: deadline, respond: distance)
    }

    private func distances(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        return Response(json: try await list)
    }

    private func distance(_ request: Request) async throws(Problem) -> Response {
        let pair = try MemberPair(request, in: access.roster.complete())
        return Response(json: try await roundTrip(of: pair))
    }

    // MARK: From this node

    private var list: CoordinatesBody {
        get async throws(Problem) {
            let snapshot = try access.roster.complete()
            guard access.node.speaksSerf else {
                let members = snapshot.members.compactMap { member in
                    access.node.latestProbes.roundTrip(to: member.name).map {
                        CoordinatesBody.Member(name: member.name, rttMs: $0 / .milliseconds(1))
                    }
                }
                return CoordinatesBody(
                    localName: snapshot.localName,
                    estimated: false,
                    members: members
                )
            }
            let table = try await coordinates
            let own = table[MemberName(snapshot.localName)]
            let members = snapshot.members.compactMap { member in
                table[MemberName(member.name)].map { coordinate in
                    let distance = snapshot.isLocal(member) ? nil : own?.distance(to: coordinate)
                    return CoordinatesBody.Member(
                        name: member.name,
                        rttMs: distance.map { $0 / .milliseconds(1) },
                        coordinate: CoordinateBody(coordinate)
                    )
                }
            }
            return CoordinatesBody(
                localName: snapshot.localName,
                estimated: true,
                members: members
            )
        }
    }

    /// The coordinates that this member of a Serf cluster knows.
    private var coordinates: CoordinateTable {
        get async throws(Problem) {
            let table = await access.node.withSerf { serf, _ throws(SerfRefusal) in
                (serf.coordinates, [])
            }
            guard case .success(let table)? = table else { throw .nodeStopped }
            return table
        }
    }

    // MARK: Between two members

    private func roundTrip(of pair: MemberPair) async throws(Problem) -> RoundTripBody {
        guard !access.node.speaksSerf else {
            let table = try await coordinates
            let now = UnixTime.now.milliseconds
            let names = [pair.from, pair.to]
            let distance = table.roundTrip(from: MemberName(pair.from), to: MemberName(pair.to))
            guard let distance else {
                throw .noCoordinate(names.first { table[MemberName($0)] == nil } ?? pair.to)
            }
            return RoundTripBody(pair, distance, isEstimated: true, at: now)
        }
        if let other = pair.other {
            let probes = access.node.latestProbes
            guard let time = probes.roundTrip(to: other), let at = probes.lastAnswer(of: other)
            else {
                throw .notMeasured(pair.from, pair.to)
            }
            return RoundTripBody(pair, time, isEstimated: false, at: at.unixMilliseconds)
        }
        // Either of the two may be a pingd, and have probed the other.
        for (asked, other) in [(pair.from, pair.to), (pair.to, pair.from)] {
            if let answer = await measurement(of: asked, to: other) {
                return RoundTripBody(
                    from: pair.from,
                    to: pair.to,
                    rttMs: answer.rttMs,
                    estimated: answer.estimated,
                    at: answer.at
                )
            }
        }
        throw .notMeasured(pair.from, pair.to)
    }

    /// Asks another pingd for its `GET /rtt`; `nil` if it does not know either, or is no pingd.
    private func measurement(of member: String, to other: String) async -> RoundTripBody? {
        let target = "/rtt?to=" + PercentEncoding.encode(other)
        let body = Array(target.utf8)
        guard
            let reply = try? await access.call(.read, of: member, body: body, within: Self.timeout),
            reply.count <= Self.answerBytes, let answer = RemoteAnswer(reply),
            answer.status == .ok
        else { return nil }
        return try? RoundTripBody(json: answer.body)
    }
}

/// The parameters of `GET /rtt`: two different members.
private struct MemberPair: Sendable {
    let from: String
    let to: String
    /// The other member if one of the two is this node.
    let other: String?

    init(_ request: Request, in snapshot: MemberSnapshot) throws(Problem) {
        let query = request.query
        try query.allow("from", "to")
        guard let to = try query.single("to") else {
            throw .invalidRequest(
                field: "to",
                reason: "The parameter to is missing; write /rtt?to=NAME."
            )
        }
        let from = try query.single("from") ?? snapshot.localName
        for name in [from, to] where snapshot.member(named: name) == nil {
            throw .noSuchMember(name, in: snapshot)
        }
        guard from != to else {
            throw .invalidRequest(
                field: "to",
                reason: "from and to are the same member; use two different ones."
            )
        }
        self.from = from
        self.to = to
        other = from == snapshot.localName ? to : to == snapshot.localName ? from : nil
    }
}

extension RoundTripBody {
    fileprivate init(_ pair: MemberPair, _ time: Duration, isEstimated: Bool, at: Int64) {
        self.init(
            from: pair.from,
            to: pair.to,
            rttMs: time / .milliseconds(1),
            estimated: isEstimated,
            at: Timestamp.rfc3339(unixMilliseconds: at)
        )
    }
}

extension CoordinateBody {
    fileprivate init(_ coordinate: Coordinate) {
        self.init(
            vector: coordinate.vector,
            height: coordinate.height,
            error: coordinate.error,
            adjustment: coordinate.adjustment
        )
    }
}
