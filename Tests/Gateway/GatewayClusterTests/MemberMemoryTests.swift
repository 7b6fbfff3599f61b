// SPDX-License-Identifier: Apache-2.0

import Journal
import Memberlist
import TestSupport
import Testing

@testable import GatewayCluster
@testable import GatewayTestSupport

/// What the journal keeps of the members for the next start.
@Suite(.scoped) struct MemberMemoryTests {
    @Test func `a member that was given up is not asked after a restart`() async throws {
        let folder = try DataFolder()
        let journal = try folder.open()
        let seen = ["a", "b"].map { KnownMember(name: $0, address: "10.0.0.1:7946") }
        try await journal.perform(.updateMembers(seen: seen))
        let memory = MemberMemory(journal)
        #expect(
            try await MemberMemory.formerMembers(in: journal, limit: 9).map(\.name) == ["a", "b"]
        )
        memory.hear(.abandoned("a"))
        let former = try await MemberMemory.formerMembers(in: journal, limit: 9)
        #expect(former.map(\.name) == ["b"])
        #expect(former.map(\.address) == ["10.0.0.1:7946"])
        withExtendedLifetime(folder) {}
    }
}
