// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
import HTTPServer
package import Memberlist
import Messaging
import Synchronization

/// The node and its roster, for the routes that act in the cluster.
package struct NodeAccess: Sendable {
    /// Members that `callEach` calls at the same time.
    private static let callsAtOnce = 64

    package let node: any ClusterNode
    package let roster: Roster
    package let openRequests = OpenRequests()
    private let reports: SharedReports

    package init(_ node: any ClusterNode, roster: Roster) {
        self.node = node
        self.roster = roster
        reports = SharedReports { node.report(completion: $0) }
    }

    /// Whether the node takes requests: it has found its cluster, and is not leaving.
    package var isReady: Bool { roster.isReady }

    /// Refuses a message after a leave, when the members take no new lane from this node.
    package func requireMembership() throws(Problem) {
        guard node.readiness.isLeaving, roster.localMember?.state == .left else { return }
        throw .server(.shuttingDown)
    }

    /// Completes with the node's report, or with `nil` if it has stopped; must not block.
    package func report(_ completion: @escaping SharedReports.Completion) {
        reports.ask(completion)
    }

    /// Calls a method of another pingd, and returns its reply.
    package func call(
        _ method: PeerMethod,
        of member: String,
        body: [UInt8] = [],
        within timeout: Duration
    ) async throws(CallError) -> [UInt8] {
        try await method.call(to: member, body: body, within: timeout)
            .reply(atMost: method.rules.replyLimit, by: node.call)
    }

    /// Calls a method of each member, and returns the results by the members' names.
    ///
    /// `timeout` is the time for all calls together.
    package func callEach(
        _ method: PeerMethod,
        of members: [String],
        body: [UInt8],
        within timeout: Duration
    ) async -> [String: CallResult] {
        let end = ContinuousClock.now + timeout
        return await FanOut.answers(of: members, atMost: Self.callsAtOnce) { member in
            let left: Duration = max(.milliseconds(1), end - .now)
            do throws(CallError) {
                return .success(try await call(method, of: member, body: body, within: left))
            } catch {
                return .failure(error)
            }
        }
    }
}

extension PeerMethod {
    /// Only calls for which a client has named the member wait for its restart.
    ///
    /// The others have another member to ask, or a retry of their own.
    fileprivate func call(to member: String, body: [UInt8], within timeout: Duration)
        -> OutgoingCall
    {
        var outgoing = OutgoingCall(member, rawValue, body: body, timeout: timeout)
        outgoing.isRepeatedAfterRestart = [.read, .report, .query].contains(self)
        return outgoing
    }
}

/// The reply to a call, or why it has none.
package typealias CallResult = Result<[UInt8], CallError>

/// Asks the node for one report at a time, however many requests wait for it.
///
/// A report takes time on the gossip thread. Thousands at once would delay its acks, and other
/// members would suspect the node. Requests that come while one is being made share the next,
/// because it may have the traffic threads' statistics from before their time.
package final class SharedReports: Sendable {
    package typealias Completion = @Sendable (NodeReport?) -> Void

    /// Requests that may wait for a node that hangs; each has a deadline of its own.
    static let waitingLimit = 16_384

    private let source: @Sendable (@escaping Completion) -> Void
    /// The requests for the next report; `nil` while none is being made.
    private let waiting = Mutex<[Completion]?>(nil)

    init(_ source: @escaping @Sendable (@escaping Completion) -> Void) { self.source = source }

    func ask(_ completion: @escaping Completion) {
        let isFirst = waiting.withLock { waiting in
            guard let count = waiting?.count else {
                waiting = []
                return true
            }
            if count + 1 < Self.waitingLimit { waiting?.append(completion) }
            return false
        }
        if isFirst { report(to: [completion]) }
    }

    private func report(to completions: [Completion]) {
        source { [self] result in
            for completion in completions { completion(result) }
            let next = waiting.withLock { waiting in
                let next = waiting ?? []
                waiting = next.isEmpty ? nil : []
                return next
            }
            if !next.isEmpty { report(to: next) }
        }
    }
}
