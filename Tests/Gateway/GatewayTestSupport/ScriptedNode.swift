// SPDX-License-Identifier: Apache-2.0

import Dispatch
import LinkDiagnosis
import Messaging
import Reactor
import Serf
import Synchronization

@testable import Gateway
@testable import GatewayCluster
@testable import Memberlist

/// A node that answers as a test says.
final class ScriptedNode: ClusterNode {
    var loops: [LoopRemote] { [] }
    typealias SendAnswer = Result<[Delivery], SendError>

    struct Script: Sendable {
        var snapshot = MemberSnapshot(version: 17, localName: "node1", members: [])
        var readiness = Node.Readiness(wantsToJoin: false, hasJoined: false, isLeaving: false)
        /// `nil`: the node never answers.
        var answer: @Sendable (MessageRequest) -> SendAnswer? = { _ in .success([]) }
        /// `nil`: the node never answers.
        var broadcastAnswer: Result<Int, BroadcastError>? = .success(2)
        var broadcasts: [[UInt8]] = []
        var batchAnswer: Result<BatchResult, BatchError> = .success(BatchResult())
        var batches: [MessageBatch] = []
        /// What calls come to.
        var call: @Sendable (OutgoingCall, @escaping CallListener) -> CallHandle = { _, listener in
            listener(.ended(.notCapable))
            return CallHandle { _ in }
        }
        var report: NodeReport? = NodeReport(named: "node1")
        var answersReports = true
        /// The result of each link test of a link.
        var linkTest: LinkTest? = .flawless
        var orders: [MessageRequest] = []
        weak var delegate: GatewayCore?
        /// What the node was told to gossip of itself.
        var metadata: [[UInt8]] = []
        /// `nil`: the node never answers.
        var updateAnswer: Result<Void, UpdateError>? = .success(())
        var joins: [[String]] = []
        /// `nil`: the node never answers.
        var joinAnswer: (@Sendable ([String]) -> [JoinOutcome]?)?
        /// `nil`: the node never answers.
        var leaveAnswer: Result<Void, LeaveError>? = .success(())
        /// `nil`: the node has stopped.
        var keys: [[UInt8]]? = []
        /// Why no key is changed.
        var keyFailure: KeyError?

        mutating func changeKeys(_ change: KeyChange, _ key: [UInt8]) -> Result<Void, KeyError> {
            guard var ring = keys else { return .failure(.stopped) }
            if let keyFailure { return .failure(keyFailure) }
            switch change {
            case .add: ring.append(key)
            case .use: ring = [key] + ring.filter { $0 != key }
            case .remove: ring.removeAll { $0 == key }
            }
            keys = ring
            return .success(())
        }
    }

    let script = Mutex(Script())
    let searchTime: Duration

    init(searchTime: Duration = Roster.usualSearchTime) { self.searchTime = searchTime }

    let (hasLanes, speaksSerf) = (true, false)
    let latestProbes = LatestProbes(last: 6)
    let routes = LaneRoutes()

    var snapshot: MemberSnapshot { script.withLock { $0.snapshot } }
    var snapshotVersion: UInt64 { snapshot.version }
    var readiness: Node.Readiness { script.withLock { $0.readiness } }
    var isLeaving: Bool { readiness.isLeaving }

    func perform(_ work: @escaping @Sendable () -> Void) { work() }

    func send(_ outgoing: MessageRequest, completion: @escaping @Sendable (SendAnswer) -> Void) {
        let answer = script.withLock { script in
            script.orders.append(outgoing)
            return script.answer(outgoing)
        }
        if let answer { completion(answer) }
    }

    func send(_ outgoing: MessageBatch) async -> Result<BatchResult, BatchError> {
        script.withLock { script in
            script.batches.append(outgoing)
            return script.batchAnswer
        }
    }

    func broadcastToAll(_ payload: [UInt8], claim: RequestClaim) async -> Result<
        Int, BroadcastError
    > {
        script.withLock { $0.broadcasts.append(payload) }
        return await orNever(script.withLock { $0.broadcastAnswer })
    }

    func call(_ outgoing: OutgoingCall, _ listener: @escaping CallListener) -> CallHandle {
        let call = script.withLock { $0.call }
        return call(outgoing, listener)
    }

    func tryLink(to name: String, at address: String, _ size: LinkTestSize) async -> LinkTest? {
        script.withLock { $0.linkTest }
    }

    func report(completion: @escaping @Sendable (NodeReport?) -> Void) {
        let (report, answers) = script.withLock { ($0.report, $0.answersReports) }
        if answers { completion(report) }
    }

    func updateMetadata(
        _ bytes: [UInt8],
        timeout: Duration,
        completion: @escaping @Sendable (Result<Void, UpdateError>) -> Void
    ) {
        let answer = script.withLock { script in
            script.metadata.append(bytes)
            return script.updateAnswer
        }
        // As a node does: later, and elsewhere.
        if let answer { DispatchQueue.global().async { completion(answer) } }
    }

    func join(_ addresses: [String], timeout: Duration) async -> [JoinOutcome]? {
        script.withLock { $0.joins.append(addresses) }
        let answer = await orNever(script.withLock { $0.joinAnswer })
        return answer(addresses)
    }

    func refuseCalls(_ ending: MemberEnding) async {}
    func acceptCalls(
        before ending: MemberEnding,
        except isRefused: @escaping @Sendable (IncomingCall) -> Bool
    ) async {}
    func refuseMessages() async {}
    func finishCalls(within limit: Duration) async {}

    func leave(timeout: Duration) async throws(LeaveError) {
        try await orNever(script.withLock { $0.leaveAnswer }).get()
    }

    func countDurable(sent: Int, bytes: Int) {}

    func countDurable(received: Int) {}

    func abandon(_ name: String) {}
    func exchangeTables(with name: String) {}

    func refusal(ofKey key: [UInt8], at address: String) async -> String? { nil }
    func keyring() async -> [[UInt8]]? { script.withLock { $0.keys } }

    func changeKeys(_ change: KeyChange, _ key: [UInt8]) async throws(KeyError) {
        try script.withLock { $0.changeKeys(change, key) }.get()
    }

    func withSerf<Value: Sendable>(_ work: @escaping SerfWork<Value>) async -> Result<
        Value, SerfRefusal
    >? {
        nil
    }

    func ask(_ question: Question) async -> Result<AsyncStream<SerfReply>, SerfRefusal>? { nil }

    private func orNever<Value: Sendable>(_ answer: Value?) async -> Value {
        await withUnsafeContinuation { if let answer { $0.resume(returning: answer) } }
    }

    func publish(_ snapshot: MemberSnapshot) {
        script.withLock { $0.snapshot = snapshot }
        script.withLock { $0.delegate }?.didPublish()
    }

    /// Tells what the node has counted, as a node does every 10 s.
    func measure(_ activity: NodeActivity) { script.withLock { $0.delegate }?.didMeasure(activity) }

    /// Notes that a member has answered a probe.
    func probe(_ name: String, in roundTrip: Duration?, at time: Int64 = 1_795_341_600_000) {
        latestProbes.add(name, roundTrip: roundTrip, endedAt: NodeTime(time))
    }

    var lastOrder: MessageRequest? { script.withLock { $0.orders.last } }

    func answer(_ answer: @escaping @Sendable (MessageRequest) -> SendAnswer?) {
        script.withLock { $0.answer = answer }
    }
}

extension NodeReport {
    init(named name: String) {
        self.init(
            name: name,
            advertisedAddress: "192.0.2.1:7946",
            boundAddress: "0.0.0.0:7946",
            uptime: .milliseconds(12_345),
            incarnation: 3,
            healthScore: 1,
            protocolVersions: .gossip,
            delegateVersions: .none,
            isLeaving: false,
            counters: [Count(name: "packets-received", value: .max)],
            queues: [Count(name: "broadcasts", value: 2)]
        )
    }
}

extension Member.Versions {
    static let gossip = Member.Versions(min: 1, max: 5, current: 2)
    static let none = Member.Versions(min: 0, max: 0, current: 0)
}

extension Member {
    init(
        _ name: String,
        _ state: State = .alive,
        meta: String = "",
        port: Int = 7_947,
        since: Int64 = 1_795_341_600_000
    ) {
        self.init(
            name: name,
            address: "127.0.0.1:\(port)",
            state: state,
            incarnation: 1,
            metadata: Array(meta.utf8),
            protocolVersions: .gossip,
            delegateVersions: .none,
            sinceUnixMilliseconds: since
        )
    }
}

extension LinkTest {
    static var flawless: LinkTest {
        var linkTest = LinkTest()
        (linkTest.small, linkTest.large) = (PacketTally(sent: 24), PacketTally(sent: 4))
        (linkTest.connection, linkTest.bulk, linkTest.roundTrip) = (
            .answered, .answered, .milliseconds(1)
        )
        return linkTest
    }
}

extension MessageBatch {
    var messages: [BatchMessage] {
        runs.flatMap { run, recipients in
            run.messages.map { index in
                var message = BatchMessage(
                    payloads[index],
                    to: recipients,
                    reliable: run.isReliable
                )
                message.topic = run.topic.map(MessageTopic.init(checked:))
                return message
            }
        }
    }
}
