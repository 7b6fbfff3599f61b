// SPDX-License-Identifier: Apache-2.0

import Memberlist
import TestSupport
import Testing

/// Messages and calls of `Codable` values.
@Suite(.scoped) struct JSONTests {
    private struct Job: Codable, Equatable {
        var name: String
        var size: Int
    }

    @Test func `a value arrives as JSON, and its reader skips other messages`() async throws {
        let (first, second) = try await LaneNodeTests.pair()
        let (jobs, all) = (second.messages(of: Job.self), second.messages)
        _ = try await first.send(Array("no JSON".utf8), to: .everyoneElse)
        try await first.send(json: Job(name: "a/b", size: 1), to: .everyoneElse)
        #expect(
            try await within { try await jobs.first { _ in true } } == Job(name: "a/b", size: 1)
        )
        let message = try await within { try await all.first { $0.payload.first == 0x7B } }
        #expect(message?.payload == Array(#"{"name":"a/b","size":1}"#.utf8))
    }

    @Test func `a method takes and returns values, and refuses another type`() async throws {
        let (first, second) = try await LaneNodeTests.pair()
        try second.serve("double", json: Job.self) { job, caller in
            Job(name: caller, size: job.size * 2)
        }
        let job = Job(name: "a", size: 2)
        let reply: Job = try await first.call(
            "double",
            of: "second",
            json: job,
            timeout: .waitLimit
        )
        #expect(reply == Job(name: "first", size: 4))
        await #expect(throws: CallError.failed("the body is not the JSON that this method takes")) {
            try await first.call(
                "double",
                of: "second",
                json: 1,
                returning: Job.self,
                timeout: .waitLimit
            )
        }
        await #expect(throws: DecodingError.self) {
            try await first.call(
                "double",
                of: "second",
                json: job,
                returning: Int.self,
                timeout: .waitLimit
            )
        }
    }
}
