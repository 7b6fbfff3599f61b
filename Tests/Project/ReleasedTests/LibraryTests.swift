// SPDX-License-Identifier: Apache-2.0

import Memberlist
import TestSupport
import Testing

/// A program that was written for a released version of the library compiles with this one.
@Suite(.scoped) struct LibraryTests {
    @Test(.enabled(if: TestRun.has("swift"), "needs swift in PATH"))
    func `the library has every public declaration that was released`() throws {
        try Released.expectKept(
            "Memberlist.txt",
            in: PublicInterface(of: "Memberlist").lines,
            isKept: { line, present in
                // A property may be stored or computed, and may become one that can be written.
                guard let match = line.firstMatch(of: #/^(.*): (?:let|var) (.*?)(?: { get })?$/#)
                else { return false }
                let (type, property) = (match.1, match.2)
                let isWritable = line.contains(": var ") && !line.hasSuffix(" { get }")
                let readable = ["let \(property)", "var \(property) { get }"]
                return (isWritable ? [] : readable + ["var \(property)"])
                    .contains { present.contains("\(type): \($0)") }
            }
        )
    }

    @Test func `the words for states and paths are those that were released`() {
        #expect([Confirmation.sent, .delivered].map(\.rawValue) == ["sent", "delivered"])
        #expect(
            [DeliveryStatus.queued, .sent, .delivered, .failed].map(\.rawValue)
                == ["queued", "sent", "delivered", "failed"]
        )
        #expect(
            [MessagePath.packet, .stream, .lane, .local].map(\.rawValue)
                == ["packet", "stream", "lane", "local"]
        )
        #expect(
            [Member.State.alive, .suspect, .dead, .left].map(\.rawValue)
                == ["alive", "suspect", "dead", "left"]
        )
    }
}
