// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TestSupport
import Testing

@testable import GatewayTestSupport

/// Released versions of pingctl read these words, so a node must keep writing them.
@Suite(.scoped) struct ReleasedWordsTests {
    @Test func `a node refuses names in the words that its clients know`() async throws {
        try await ServedNode.run { served in
            let line = #"{"to":["node1"],"text":"a","later":1}"# + "\n"
            let refusals: [(beginning: String, problem: ProblemBody)] = [
                ("Unknown parameter ", try served.ask("GET /members?later=1").decoded()),
                ("Unknown field ", try served.post(line).decoded()),
                ("Only these paths ", try served.ask("GET /nodes/node1/later").decoded()),
                (
                    "Line 1: Unknown field ",
                    try served.post(line, type: "application/x-ndjson", to: "/send/batch").decoded()
                ),
            ]
            for (beginning, problem) in refusals {
                #expect(problem.detail.hasPrefix(beginning), "\(problem.detail)")
                #expect(problem.refusesName)
            }
            #expect(refusals[3].problem.inLine(40).detail.hasPrefix("Line 40: Unknown field "))
            let value: ProblemBody = try served.ask("GET /members?wait=soon").decoded()
            #expect(value.code == "invalid-request" && !value.refusesName)
            let path: ProblemBody = try served.ask("GET /later").decoded()
            #expect(path.code == "not-found" && !path.lacksRemoteReads)
        }
    }
}
