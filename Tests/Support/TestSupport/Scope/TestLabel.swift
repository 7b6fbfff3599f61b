// SPDX-License-Identifier: Apache-2.0

package import Testing

/// The cluster label of the nodes that a test starts.
///
/// The system soon gives a port that it has chosen to another node, while members of the former
/// node's cluster still gossip to it. Without labels, the clusters of two tests could become one.
package enum TestLabel {
    /// The label of the running test; `ScopedTrait` sets it.
    @TaskLocal package static var text = ""

    package static var bytes: [UInt8] { Array(text.utf8) }

    /// A label that no other test has, always of the same length.
    static func new() -> String {
        let digits = String(UInt32.random(in: .min ... .max), radix: 16)
        return "test-" + String(repeating: "0", count: 8 - digits.count) + digits
    }
}

/// Leaves nodes without a label: for tests that speak to them in bytes of their own.
package struct UnlabelledTrait: SuiteTrait, TestTrait, TestScoping {
    package let isRecursive = true

    package func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        try await TestLabel.$text.withValue("") { try await function() }
    }
}

extension Trait where Self == UnlabelledTrait {
    package static var unlabelled: Self { Self() }
}
