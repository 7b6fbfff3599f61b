// SPDX-License-Identifier: Apache-2.0

import Determinism
import Memberlist
import Serf
import Synchronization

/// What the gateway asks of a node.
///
/// In pingd each closure leads to a `Node`; in a test, to a script that can report every failure.
/// Completions may run on any thread and must not block.
struct NodeAccess: Sendable {
    typealias Completion<Value> = @Sendable (Value) -> Void
    typealias SerfRequest =
        @Sendable (@escaping @Sendable (inout SerfParticipant, Instant) -> [SerfOutput]) async ->
        Bool

    let roster: Roster
    var readiness: @Sendable () -> Node.Readiness
    /// The latest probe of each member with a higher number than `after`; never waits.
    var latestProbes: @Sendable (_ after: UInt64?) -> LatestProbes.Page
    /// Sends one message.
    var send: @Sendable (SendOrder, @escaping Completion<Result<[Delivery], SendError>>) -> Void
    /// Queues a broadcast, and completes with the number of other members that are alive.
    var broadcast:
        @Sendable ([UInt8], RequestClaim, @escaping Completion<Result<Int, BroadcastError>>) -> Void
    /// Calls a member's method; the listener runs on the node's thread and must not block.
    var call: @Sendable (CallOrder, @escaping CallListener) -> CallHandle
    /// Has the node answer calls of a method with the handler's result.
    var serve: @Sendable (_ method: String, @escaping NodeSettings.CallHandler) -> Void
    /// Completes with `nil` when the node has stopped.
    var report: @Sendable (@escaping Completion<NodeReport?>) -> Void
    /// The hook runs after each change of the members or the readiness, and must not block.
    var whenPublished: @Sendable (@escaping @Sendable () -> Void) -> Void
    /// Gossips new metadata and completes when all members have been told.
    var updateMetadata:
        @Sendable ([UInt8], _ timeout: Duration, @escaping Completion<Result<Void, UpdateError>>)
            -> Void
    /// Joins each address; completes with `nil` when the node has stopped.
    var join:
        @Sendable ([String], _ timeout: Duration, @escaping Completion<[JoinOutcome]?>) -> Void
    /// Finishes the calls that are under way, leaves the cluster, and completes when the other
    /// members have been told; each of the two takes at most `timeout`.
    var leave:
        @Sendable (_ timeout: Duration, @escaping Completion<Result<Void, LeaveError>>) -> Void
    /// Completes with the keys, the primary first, or with `nil` when the node has stopped.
    var keys: @Sendable (@escaping Completion<[[UInt8]]?>) -> Void
    var changeKeys:
        @Sendable (KeyChange, _ key: [UInt8], @escaping Completion<Result<Void, KeyError>>) -> Void
    /// The hook runs every 10 s with what the node has counted, and must not block.
    var whenMeasured: @Sendable (@escaping @Sendable (NodeActivity) -> Void) -> Void = { _ in }
    /// When a member last answered a probe directly, in milliseconds since 1970; never waits.
    var lastAnswer: @Sendable (_ member: String) -> Int64? = { _ in nil }
    /// How long a member usually takes to answer a probe; never waits.
    var roundTrip: @Sendable (_ member: String) -> Duration? = { _ in nil }
    /// Ends the search for a dead member.
    var abandon: @Sendable (_ member: String) -> Void = { _ in }
    /// Whether the node can call other members.
    var hasLanes = true
    /// Asks the node's membership in a Serf cluster (`Node.withSerf`); `nil` without one.
    var serf: SerfRequest?
}

extension NodeAccess {
    init(_ node: Node, history: MemberHistory, search: ClusterSearch = .joinList) {
        let table = Roster.Table(
            snapshot: { node.snapshot },
            version: { node.snapshotVersion },
            readiness: { node.readiness },
            perform: { node.perform($0) }
        )
        self.init(
            roster: Roster(table, history: history, search: search),
            readiness: { node.readiness },
            latestProbes: { node.latestProbes.page(after: $0) },
            send: { node.send($0, completion: $1) },
            broadcast: { node.broadcastToAll($0, claim: $1, completion: $2) },
            call: { node.call($0, $1) },
            // A node that has stopped gets no calls.
            serve: { try? node.serve($0, $1) },
            report: { node.report(completion: $0) },
            whenPublished: { node.whenPublished($0) },
            updateMetadata: { node.updateMetadata($0, timeout: $1, completion: $2) },
            join: { node.join($0, timeout: $1, completion: $2) },
            leave: { timeout, completion in
                node.finishCalls(within: timeout) {
                    node.leave(timeout: timeout, completion: completion)
                }
            },
            keys: { node.keys(completion: $0) },
            changeKeys: { node.changeKeys($0, $1, completion: $2) },
            whenMeasured: { node.whenMeasured($0) },
            lastAnswer: { node.latestProbes.lastAnswer(of: $0) },
            roundTrip: { node.latestProbes.roundTrip(to: $0) },
            abandon: { node.abandon($0) },
            hasLanes: node.hasLanes
        )
        if node.speaksSerf { serf = { await node.withSerf($0) } }
    }

    /// The same access, with one report for all who wait for one.
    var sharingReports: NodeAccess {
        let reports = SharedReports(report)
        var access = self
        access.report = { reports.ask($0) }
        return access
    }

    /// Whether the node takes requests: it has found its cluster, and is not leaving.
    var isReady: Bool { readiness().isReady && roster.isComplete }
}

/// Asks the node for one report at a time, however many requests wait for it.
///
/// A report takes time on the node's thread. Thousands at once would delay its acks, and other
/// members would suspect the node. A request that shares a report gets a fresh one all the same,
/// since the node makes it and completes the call in one turn.
final class SharedReports: Sendable {
    typealias Completion = NodeAccess.Completion<NodeReport?>

    /// Requests that may wait for a node that hangs; each has a deadline of its own.
    static let waitingLimit = 16_384

    private let source: @Sendable (@escaping Completion) -> Void
    private let waiting = Mutex<[Completion]>([])

    init(_ source: @escaping @Sendable (@escaping Completion) -> Void) { self.source = source }

    func ask(_ completion: @escaping Completion) {
        let isFirst = waiting.withLock { waiting in
            guard waiting.count < Self.waitingLimit else { return false }
            waiting.append(completion)
            return waiting.count == 1
        }
        guard isFirst else { return }
        source { [self] report in
            let completions = waiting.withLock { waiting in
                defer { waiting = [] }
                return waiting
            }
            for completion in completions { completion(report) }
        }
    }
}
