// SPDX-License-Identifier: Apache-2.0

import Messaging
import TestSupport
import Testing

@testable import Memberlist

/// Calls that are under way when one of the two nodes leaves.
@Suite(.scoped) struct LeavingCallTests {
    /// The second node serves `slow`, whose replies come when the test opens the gate.
    private struct Slow {
        let first: Node
        let second: Node
        let calls: AsyncStream<Void>
        let gate: AsyncCondition<Bool>

        static func run(_ body: (Slow) async throws -> Void) async throws {
            let (first, second) = try await LaneNodeTests.pair()
            let (calls, continuation) = AsyncStream<Void>.makeStream()
            let gate = AsyncCondition(false)
            try second.serve("slow") { request in
                continuation.yield()
                try await gate.wait { $0 ? .success(()) : nil }
                return try await request.body.collect(upTo: 1 << 20)
            }
            try await body(Slow(first: first, second: second, calls: calls, gate: gate))
            await first.shutdown()
            await second.shutdown()
        }

        /// Begins a call, and returns when the second node has it.
        func begin(_ body: [UInt8]) async throws -> Task<[UInt8], any Error> {
            let call = Task { [first] in
                try await first.call("slow", of: "second", body: body, timeout: .waitLimit)
            }
            try await within { for await _ in calls { return } }
            return call
        }

        func open() { gate.change { $0 = true } }
    }

    @Test(arguments: [1, 200_000])
    func `a call that a restarting node refuses is made again, with its whole body`(bytes: Int)
        async throws
    {
        try await Slow.run { slow in
            slow.open()
            await slow.second.refuseCalls(.stop)
            let body = [UInt8](repeating: 7, count: bytes)
            let call = Task { [first = slow.first] in
                try await first.call("slow", of: "second", body: body, timeout: .waitLimit)
            }
            try await eventually("the call to be refused") {
                await slow.second.report()?.counters.contains {
                    $0.name == "calls-taken" && $0.value == 1
                } == true
            }
            await slow.second.acceptCalls(before: .stop) { _ in false }
            #expect(try await call.value == body)
            let counters = await slow.second.report()?.counters
            #expect(counters?.first { $0.name == "calls-taken" }?.value == 2, "it has not polled")
        }
    }

    @Test(arguments: ["first", "second"])
    func `a node that is about to leave finishes its calls, and takes no new ones`(
        leaver: String
    ) async throws {
        try await Slow.run { slow in
            let node = leaver == "first" ? slow.first : slow.second
            let call = try await slow.begin([1, 2, 3])
            async let isFinished: Void = node.finishCalls(within: .waitLimit)
            try eventually { !node.readiness.isReady }
            let other = leaver == "first" ? slow.second : slow.first
            try node.serve("quick") { _ in [] }
            await #expect(throws: CallError.busy) { try await other.call("quick", of: leaver) }
            slow.open()
            await isFinished
            // The reply has reached the caller, so that the lane may end now.
            await slow.second.shutdown()
            #expect(try await call.value == [1, 2, 3])
        }
    }

    @Test func `a call that does not end holds the leave up for a limited time only`() async throws
    {
        try await Slow.run { slow in
            let call = try await slow.begin([])
            await slow.second.finishCalls(within: .milliseconds(20))
            call.cancel()
        }
    }

    @Test(arguments: ["first", "second"])
    func `a goodbye does not cut the calls that are under way`(leaver: String) async throws {
        try await Slow.run { slow in
            let node = leaver == "first" ? slow.first : slow.second
            let other = leaver == "first" ? slow.second : slow.first
            let call = try await slow.begin([1, 2, 3])
            try await node.leave(timeout: .waitLimit)
            try await other.waits { $0.member(named: leaver)?.state == .left }
            slow.open()
            #expect(try await call.value == [1, 2, 3])
        }
    }

    @Test func `a call to a member that has left and ended is lost, and not for ever`() async throws
    {
        try await Slow.run { slow in
            let call = try await slow.begin([])
            try await slow.second.leave(timeout: .waitLimit)
            try await slow.first.waits { $0.member(named: "second")?.state == .left }
            await slow.second.shutdown()
            await #expect(throws: CallError.lost) { try await call.value }
        }
    }
}
