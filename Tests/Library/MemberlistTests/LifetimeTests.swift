// SPDX-License-Identifier: Apache-2.0

import Synchronization
import TestSupport
import Testing

@testable import Memberlist

/// A node without references to it, a node that has shut down, and the requests that wait for it.
@Suite(.scoped) struct LifetimeTests {
    @Test func `a node that nobody holds goes on`() async throws {
        weak var held: Node?
        let address: String
        do {
            // Not `forTest`: the scope would hold it.
            let node = try await Node.start(Cluster.settings("forgotten"), logger: .silent)
            held = node
            address = node.boundAddress
        }
        // Each of the node's threads holds it until that thread has started.
        try eventually { held == nil }
        let other = try await Cluster.node("other")
        #expect(await other.join([address]).contacted == 1)
        #expect(other.snapshot.member(named: "forgotten")?.state == .alive)
        await other.shutdown()
    }

    enum Ending: CaseIterable { case returns, isCancelled, fails }

    @Test(arguments: Ending.allCases)
    func `a node that is run ends with its body, and leaves unless that fails`(ending: Ending)
        async throws
    {
        let (other, settings) = (try await Cluster.node("other"), Cluster.settings("run"))
        let held = Mutex<Node?>(nil)
        let running = Task {
            try await Node.run(settings, logger: .silent) { node in
                held.withLock { $0 = node }
                try await node.joins(other)
                guard ending != .returns else { return }
                if ending == .isCancelled { withUnsafeCurrentTask { $0?.cancel() } }
                throw CancellationError()
            }
        }
        let hasReturned = (try? await running.value) != nil
        #expect(hasReturned == (ending == .returns))
        let node = try #require(held.withLock { $0 })
        #expect(await node.report() == nil)
        #expect(node.readiness.isLeaving == (ending != .fails))
    }

    @Test(.unlabelled) func `a message names its sender where the way tells it`() async throws {
        let (first, second, _) = try await LaneBreakTests.pair()
        var messages = second.messages.makeAsyncIterator()
        _ = try await first.send([1], to: .named(["second"]))
        #expect(try await messages.next()?.sender == "first")
        _ = try await second.send([2], to: .named(["second"]))
        #expect(try await messages.next()?.sender == "second")
    }

    @Test func `a node that has ended says so to whoever asks`() async throws {
        let node = try await Cluster.node("node") { $0.keys = [Array(repeating: 1, count: 16)] }
        let (events, messages) = (node.events, node.messages)
        await node.shutdown()
        await node.shutdown()
        let report = await node.join(["127.0.0.1:1"])
        #expect(report.failures.map(\.description) == ["127.0.0.1:1: the node has stopped"])
        await #expect(throws: SendError.stopped) { try await node.send([1], to: .everyoneElse) }
        await #expect(throws: UpdateError.stopped) { try await node.updateMetadata([1]) }
        await #expect(throws: LeaveError.stopped) { try await node.leave() }
        await #expect(throws: KeyError.stopped) { try await node.addKey([]) }
        #expect(await node.keys() == [])
        #expect(await node.report() == nil)
        for try await event in events { Issue.record("\(event)") }
        for try await message in messages { Issue.record("\(message)") }
        for try await event in node.events { Issue.record("\(event)") }
    }

    @Test func `whoever asks while a node ends is answered`() async throws {
        for number in 0..<50 {
            let node = try await Cluster.node("node\(number)")
            try await within {
                await withTaskGroup(of: Void.self) { group in
                    for _ in 0..<4 {
                        group.addTask { _ = try? await node.send([1], to: .everyoneElse) }
                        group.addTask { _ = try? await node.leave() }
                        group.addTask { _ = await node.report() }
                        group.addTask { _ = await node.keys() }
                        group.addTask { await node.shutdown() }
                        group.addTask { _ = await node.join(["127.0.0.1:1", "localhost:1"]) }
                    }
                }
            }
        }
    }

    @Test func `the port is free when a node has ended`() async throws {
        let port = TestPort.next()
        for _ in 0...20 {
            let node = try await Cluster.node("node") { $0.bindPort = port }
            await node.shutdown()
        }
    }

    @Test func `leaving twice is no mistake`() async throws {
        let (first, second) = try await Cluster.pair()
        async let once: Void = second.leave()
        async let again: Void = second.leave()
        _ = try await (once, again)
        try await second.leave()
        await first.shutdown()
        await second.shutdown()
    }

    @Test func `a task that is cancelled already asks for nothing`() async throws {
        let (first, second) = try await Cluster.pair()
        await withTaskGroup(of: Void.self) { group in
            group.cancelAll()
            group.addTask {
                await #expect(throws: SendError.cancelled) {
                    try await first.send([1], to: .everyoneElse)
                }
                await #expect(throws: UpdateError.cancelled) { try await first.updateMetadata([1]) }
                await #expect(throws: LeaveError.cancelled) { try await first.leave() }
                let failures = await first.join([second.boundAddress]).failures
                #expect(
                    failures.map(\.reason) == ["the task that waited for the answer was cancelled"]
                )
            }
        }
        #expect(first.snapshot.member(named: "first")?.metadata == [])
        #expect(first.snapshot.member(named: "first")?.state == .alive)
        let counters = try #require(await first.report()).counters
        #expect(counters.first { $0.name == "messages-sent" }?.value == 0)
        await first.shutdown()
        await second.shutdown()
    }

    @Test func `a task that is cancelled stops waiting`() async throws {
        let node = try await Cluster.node("node") { $0.profile = .lan }
        // It takes the connection and says nothing, so the join would last ten seconds.
        let silent = try SilentPeer()
        let joining = Task { await node.join([silent.address]) }
        try silent.waitForConnection()
        joining.cancel()
        let failures = await joining.value.failures
        #expect(failures.map(\.reason) == ["the task that waited for the answer was cancelled"])
        await node.shutdown()
    }

    @Test func `a reader that falls behind gets what was kept and then an error`() async throws {
        let node = try await Cluster.node("node")
        let messages = node.messages
        for _ in 0..<4_097 { _ = try await node.send([1], to: .named(["node"])) }
        await node.shutdown()
        var count = 0
        await #expect(throws: SubscriptionError.fellBehind(limit: 4_096)) {
            for try await _ in messages { count += 1 }
        }
        #expect(count == 4_096)
    }

    @Test func `a subscription ends with the task that reads it`() async throws {
        let node = try await Cluster.node("node")
        let events = node.events
        let reading = Task { for try await _ in events {} }
        reading.cancel()
        try await within { try await reading.value }
        await node.shutdown()
    }
}
