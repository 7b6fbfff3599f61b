// SPDX-License-Identifier: Apache-2.0

import Logging
import Metrics
import Reactor
import Synchronization
import TestNodes
import TestSupport
import Testing

@testable import Memberlist

/// Nodes on loopback, which end with the test.
enum Cluster {
    static func settings(_ name: String) -> NodeSettings {
        var settings = NodeSettings.forTest(name)
        // A second is the rule there, and little on a machine that is busy.
        settings.profile.tcpTimeout = .waitLimit
        // A test that waits for a dead member may look late.
        settings.profile.gossipToTheDeadTime = .seconds(3_600)
        return settings
    }

    static func node(
        _ name: String,
        delegate: TestDelegate? = nil,
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) async throws -> Node {
        var settings = settings(name)
        change(&settings)
        return try await Node.forTest(settings, delegate: delegate)
    }

    /// Two nodes that know each other.
    static func pair() async throws -> (Node, Node) {
        let first = try await node("first")
        let second = try await node("second")
        try await second.joins(first)
        return (first, second)
    }
}

extension Node {
    /// Joins the first of `members`, and returns when all of them know this node.
    ///
    /// `join` returns before that, and a member ignores the leave of a node that it does not know.
    func joins(_ members: Node...) async throws {
        let report = await join([members[0].boundAddress])
        #expect(report == JoinReport(contacted: 1, failures: []))
        let name = snapshot.localName
        for member in members { try await member.waits { $0.member(named: name)?.state == .alive } }
    }

    /// Returns when the members are as `wanted` says.
    func waits(until wanted: @escaping @Sendable (MemberSnapshot) -> Bool) async throws {
        try await eventually("the members of \(snapshot.localName)") { () async in wanted(snapshot)
        }
    }

    /// Returns when the figure `name` of its report is as `wanted` says.
    func waits(for name: String, until wanted: @escaping @Sendable (UInt64) -> Bool) async throws {
        try await eventually(name) {
            let report = try #require(await self.report(), "the node has stopped")
            return wanted((report.counters + report.queues).first { $0.name == name }?.value ?? 0)
        }
    }
}

/// What a node says in its log, from the level of a notice on.
final class CollectedLog: Sendable {
    private let messages = Mutex<[String]>([])

    /// The messages so far, without their metadata.
    var all: [String] { messages.withLock { $0 } }

    var logger: Logger { Logger(label: "test") { _ in Handler(log: self) } }

    private func add(_ message: String) { messages.withLock { $0.append(message) } }

    private struct Handler: LogHandler {
        let log: CollectedLog
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.notice

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { log.add("\(event.message)") }
    }
}

/// A metrics backend in memory: what was recorded, by name and labels.
final class CountingMetrics: MetricsFactory {
    private let records = Mutex<[String: [Int64]]>([:])
    private let kinds = Mutex<[String: String]>([:])

    /// What was recorded under `name{label=value,…}`, in order.
    subscript(name: String) -> [Int64] { records.withLock { $0[name] ?? [] } }

    /// Every name, and what kind of metric it is.
    var names: [String: String] { kinds.withLock { $0 } }

    func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        handler("counter", label, dimensions)
    }

    func makeRecorder(
        label: String,
        dimensions: [(String, String)],
        aggregate: Bool
    ) -> any RecorderHandler {
        handler(aggregate ? "sample" : "gauge", label, dimensions)
    }

    func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        handler("timer", label, dimensions)
    }

    func destroyCounter(_ handler: any CounterHandler) {}
    func destroyRecorder(_ handler: any RecorderHandler) {}
    func destroyTimer(_ handler: any TimerHandler) {}

    private func handler(
        _ kind: String,
        _ label: String,
        _ dimensions: [(String, String)]
    ) -> Handler {
        let labels = dimensions.map { "\($0)=\($1)" }.joined(separator: ",")
        let name = labels.isEmpty ? label : "\(label){\(labels)}"
        kinds.withLock { $0[name] = kind }
        return Handler { [weak self] value in
            self?.records.withLock { $0[name, default: []].append(value) }
        }
    }

    private final class Handler: CounterHandler, RecorderHandler, TimerHandler {
        let note: @Sendable (Int64) -> Void

        init(_ note: @escaping @Sendable (Int64) -> Void) { self.note = note }

        func increment(by amount: Int64) { note(amount) }
        func record(_ value: Int64) { note(value) }
        func record(_ value: Double) { note(Int64(value)) }
        func recordNanoseconds(_ duration: Int64) { note(duration) }
        func reset() {}
    }
}
