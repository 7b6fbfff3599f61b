// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Follows the members of a node, and hands out only complete lists that have come to rest.
struct MemberChanges {
    /// A change is handed out when no other has followed for so long.
    private static let calm = Duration.seconds(1)
    /// The longest that changes may follow each other before they are handed out.
    private static let longestStorm = Duration.seconds(5)

    private let query: QueryText
    private let console: Console
    private var polling: Polling
    /// The answer that `init` has got, until it is judged.
    private var first: NodeClient.DecodedReply<MembersBody>?
    /// The version of the last answer; `nil` while the list is not complete.
    private var version: UInt64?

    /// Asks once: a node that cannot be reached at the start is not waited for.
    init(
        _ query: QueryText,
        _ client: NodeClient,
        _ reconnection: Reconnection,
        _ console: Console
    ) throws(PingctlError) {
        self.query = query
        self.console = console
        first = try client.ask("/members" + query.text, for: MembersBody.self)
        var reconnection = reconnection
        reconnection.succeed()
        polling = Polling(client, reconnection)
    }

    /// Returns the list after a change, or the same one after `time`; `nil` when a signal has come.
    ///
    /// While the list is not complete, this asks each second, for as long as it takes.
    mutating func next(within time: Duration) throws(PingctlError) -> MembersBody? {
        var hasComplained = false
        while let answer = try nextAnswer(within: time) {
            switch MemberList(answer.body) {
            case .complete(let members):
                version = members.version
                return members
            case .incomplete(let node) where !hasComplained:
                hasComplained = true
                console.complain("\(node) has not found its cluster yet; waiting until it has")
            case .incomplete: break
            }
            version = nil
            polling.slowDown()
        }
        return nil
    }

    /// Waits for a change, and until no other follows.
    private mutating func nextAnswer(
        within time: Duration
    ) throws(PingctlError) -> NodeClient.DecodedReply<MembersBody>? {
        if let first = first.take() { return first }
        guard var last = version else {
            let request = polling.client.request("/members" + query.text)
            return try polling.next(request, for: MembersBody.self)
        }
        var wait = time
        var end: ContinuousClock.Instant?
        while true {
            var query = query
            query.append("after", "\(last)")
            query.append("wait", wait.text)
            let request = polling.client.request("/members" + query.text, waiting: wait)
            guard let answer = try polling.next(request, for: MembersBody.self) else { return nil }
            let isCalm = answer.body.version == last
            if isCalm { polling.slowDown() }
            last = answer.body.version
            let now = ContinuousClock.now
            if isCalm || end ?? (now + Self.longestStorm) <= now { return answer }
            end = end ?? now + Self.longestStorm
            wait = Self.calm
        }
    }
}
