// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import Wire

@Suite(.scoped) struct NameMapTests {
    @Test(arguments: [5, 150, 2_000])
    func `a map and its changes agree with a dictionary`(names: Int) {
        var random = SplitMix64(seed: UInt64(names))
        var (map, model) = (NameMap<Int>(), [String: Int]())
        var past = [(map, model)]
        for round in 0..<60 {
            // Some rounds mostly remove, so that pages become empty.
            for _ in 0..<random.index(below: round % 3 == 0 ? names : 4) {
                let name = "a-long-name-\(random.index(below: names))"
                let value = round % 15 == 12 || round % 7 == 1 ? nil : random.index(below: 3)
                (map[MemberName(name)], model[name]) = (value, value)
            }
            #expect(map.values == model.sorted { $0.key < $1.key }.map(\.value))
            #expect(map.count == model.count && model.allSatisfy { map[MemberName($0)] == $1 })
            let (former, formerModel) = past[random.index(below: past.count)]
            let changed = Set(model.keys).union(formerModel.keys)
                .filter { model[$0] != formerModel[$0] }.sorted()
            let changes = map.changes(since: former)
            #expect(changes.map(\.name.text) == changed)
            #expect(changes.map(\.before) == changed.map { formerModel[$0] })
            #expect(changes.map(\.after) == changed.map { model[$0] })
            past.append((map, model))
        }
    }

    @Test func `one change among 5,000 is found with few comparisons`() {
        let former = NameMap(Array(0..<5_000)) { MemberName("node\($0)") }
        var map = former
        (map["node77"], map["node4000"], map["node2500b"]) = (-1, nil, 0)
        var comparisons = 0
        let changes = map.changes(since: former) {
            comparisons += 1
            return $0 == $1
        }
        #expect(changes.map(\.name) == ["node2500b", "node4000", "node77"])
        #expect(comparisons <= 3 * 64)
    }

    @Test func `names sort by their bytes`() {
        let texts = [
            "", "a", "a\0", "abcdefgh", "abcdefgh1", "abcdefhg", "b", "e\u{301}", "\u{E9}",
        ]
        for (first, a) in texts.enumerated() {
            for (second, b) in texts.enumerated() {
                #expect((MemberName(a) < MemberName(b)) == (first < second))
                #expect((MemberName(a) == MemberName(b)) == (first == second))
            }
        }
    }
}
