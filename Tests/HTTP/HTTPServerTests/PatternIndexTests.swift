// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import HTTPServer

@Suite(.scoped) struct PatternIndexTests {
    @Test func `the index leaves out no pattern that matches, and keeps their order`() {
        var matches: Int = 0
        for seed in 0..<200 as Range<UInt64> {
            var random = SplitMix64(seed: seed)
            func path(of segments: [String]) -> String {
                (0...random.index(below: 3))
                    .map { _ in "/" + segments[random.index(below: segments.count)] }.joined()
            }
            let patterns: [PathPattern] = (0..<12).map { number in
                PathPattern(path(of: ["a", "b", "", "{x}"]) + (number % 5 == 0 ? "/{y...}" : ""))
            }
            let index = PatternIndex(patterns)
            for _ in 0..<20 {
                let parts = PathPattern.parts(of: path(of: ["a", "b", "c", "", "%61", "%zz"]))
                let expected: [Int] = patterns.indices.filter { patterns[$0].match(parts) != nil }
                let found = index.candidates(for: parts).filter { patterns[$0].match(parts) != nil }
                #expect(found == expected, "seed \(seed)")
                matches += found.count
            }
        }
        #expect(matches > 1_000)
    }

    @Test func `a pattern with another first segment is not tried`() {
        let index = PatternIndex(["/a/{x}", "/{x}/b", "/b/{x}"].map(PathPattern.init))
        #expect(index.candidates(for: PathPattern.parts(of: "/b/b")) == [1, 2])
    }
}
