// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer

/// Distances between members, and members chosen by them.
extension Problem {
    /// This member of a Serf cluster has not heard the coordinate of another.
    static func noCoordinate(_ member: String) -> Problem {
        let detail =
            "This node does not know the coordinate of \"\(member)\" yet, or the member has none."
        return Problem(.notFound, .noRoundTrip, detail, retry: .possible)
            .with(\.members, [member])
    }

    /// Outside a Serf cluster, only nodes that run pingd measure round trips for others to read.
    static func notMeasured(_ one: String, _ other: String) -> Problem {
        let detail =
            "The round trip between \"\(one)\" and \"\(other)\" is unknown: neither is a pingd "
            + "node that probed the other lately."
        return Problem(.notFound, .noRoundTrip, detail, retry: .possible)
            .with(\.members, [one, other])
    }

    /// No other member that is alive has the tags that a request names.
    static let noMemberWithTags = Problem(
        .notFound,
        .unknownMember,
        "No other live member has these tags; nothing was done.",
        retry: .possible
    )
}
