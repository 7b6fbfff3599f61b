// SPDX-License-Identifier: Apache-2.0

package import LinkDiagnosis
package import Memberlist
package import Messaging
package import Reactor
package import Serf

/// Where an API server's members come from: a node, or something that only watches a cluster.
///
/// Nothing here waits. The source tells the API server of changes through `NodeDelegate`.
package protocol MemberSource: Sendable {
    var snapshot: MemberSnapshot { get }
    /// The version of the snapshot, which costs less to read.
    var snapshotVersion: UInt64 { get }
    var readiness: Node.Readiness { get }
    /// Whether the snapshot shows the present; an observer's does not while no member answers.
    var isCurrent: Bool { get }
    /// Runs `work` in order with the source's events; it must not block.
    func perform(_ work: @escaping @Sendable () -> Void)
    /// Awaits members that ended before the source knew them; in order with `perform`.
    func expectBack(_ members: [Member])
}

extension MemberSource {
    package var isCurrent: Bool { true }
    package func expectBack(_ members: [Member]) {}
}

/// A source that is a member itself, and so can act in its cluster; `Node` documents each method.
///
/// In a test it is a script that can report every failure.
package protocol ClusterNode: MemberSource {
    /// The same as in `readiness`, at less cost.
    var isLeaving: Bool { get }
    var hasLanes: Bool { get }
    var speaksSerf: Bool { get }
    var latestProbes: LatestProbes { get }
    var routes: LaneRoutes { get }
    /// The traffic threads, on which calls have their events; none for a script.
    var loops: [LoopRemote] { get }

    func join(_ addresses: [String], timeout: Duration) async -> [JoinOutcome]?
    func refuseCalls(_ ending: MemberEnding) async
    func acceptCalls(
        before ending: MemberEnding,
        except isRefused: @escaping @Sendable (IncomingCall) -> Bool
    ) async
    func refuseMessages() async
    func finishCalls(within limit: Duration) async
    func leave(timeout: Duration) async throws(LeaveError)
    func abandon(_ name: String)
    func exchangeTables(with name: String)
    func countDurable(sent: Int, bytes: Int)
    func countDurable(received: Int)
    func broadcastToAll(_ payload: [UInt8], claim: RequestClaim) async -> Result<
        Int, BroadcastError
    >
    func tryLink(to name: String, at address: String, _ size: LinkTestSize) async -> LinkTest?
    func send(_ outgoing: MessageBatch) async -> Result<BatchResult, BatchError>
    func refusal(ofKey key: [UInt8], at address: String) async -> String?
    func keyring() async -> [[UInt8]]?
    func changeKeys(_ change: KeyChange, _ key: [UInt8]) async throws(KeyError)
    func withSerf<Value: Sendable>(
        _ work: @escaping SerfWork<Value>
    ) async -> Result<Value, SerfRefusal>?
    func ask(_ question: Question) async -> Result<AsyncStream<SerfReply>, SerfRefusal>?

    // The callbacks below run on the node's threads, and must not block.

    /// Takes a callback, because a task for each message would slow `POST /send` down.
    func send(
        _ outgoing: MessageRequest,
        completion: @escaping @Sendable (Result<[Delivery], SendError>) -> Void
    )
    /// Takes a callback, because the proxy streams the events of its calls.
    func call(_ outgoing: OutgoingCall, _ listener: @escaping CallListener) -> CallHandle
    /// Takes a callback, because `GET /healthz` must respond while the pool of tasks is stuck.
    func report(completion: @escaping @Sendable (NodeReport?) -> Void)
    /// Takes a callback, because changes are queued under a lock that keeps their order.
    func updateMetadata(
        _ bytes: [UInt8],
        timeout: Duration,
        completion: @escaping @Sendable (Result<Void, UpdateError>) -> Void
    )
}

extension ClusterNode {
    /// Whether pings get no answer from the member; false if they could not be sent.
    func findsSilent(_ member: Member) async -> Bool {
        let size = LinkTestSize(isThorough: false, limit: .seconds(2))
        guard let test = await tryLink(to: member.name, at: member.address, size) else {
            return false
        }
        return test.small.sent > 0 && test.roundTrip == nil && !test.isHeard && !test.isStalled
    }
}

extension Node: MemberSource, ClusterNode {}
