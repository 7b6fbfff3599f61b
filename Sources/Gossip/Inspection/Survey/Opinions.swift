// SPDX-License-Identifier: Apache-2.0

import Reactor
import Wire

/// What a member says about one thing, such as another member or a silence.
protocol Opinion: Sendable {
    /// Whether both say the same, apart from what changes all the time.
    func agrees(with other: Self) -> Bool
    /// Of two that agree, the newer one is kept.
    func isNewer(than other: Self) -> Bool
    /// The bytes of memory that it holds outside itself, roughly.
    var heapBytes: Int { get }
}

/// What many members say about many things; each distinct opinion is kept once.
///
/// A thousand members that send the same ring thus take the memory of one ring.
struct Opinions<Key: Hashable & Sendable, Value: Opinion>: Sendable {
    struct Variant: Sendable {
        var value: Value
        var witnesses: WitnessSet
        /// What the variant has added to `bytes`.
        fileprivate let heapBytes: Int
    }

    /// The bytes of a variant itself, with its key and its witnesses, roughly.
    private static var overhead: Int { 400 }

    private(set) var variants: [Key: [Variant]] = [:]
    private(set) var bytes: Int = 0

    /// Adds an opinion; of several that a witness has about one thing, the first counts.
    mutating func add(_ value: Value, about key: Key, by witness: Int) {
        bytes += Self.add(value, by: witness, to: &variants[key, default: []])
    }

    /// Returns the bytes that were added.
    private static func add(_ value: Value, by witness: Int, to known: inout [Variant]) -> Int {
        guard !known.contains(where: { $0.witnesses.contains(witness) }) else { return 0 }
        guard let index = known.firstIndex(where: { $0.value.agrees(with: value) }) else {
            let heapBytes = overhead + value.heapBytes
            known.append(
                Variant(value: value, witnesses: WitnessSet([witness]), heapBytes: heapBytes)
            )
            return heapBytes
        }
        known[index].witnesses.insert(witness)
        if value.isNewer(than: known[index].value) { known[index].value = value }
        return 0
    }

    /// Removes all that a witness has said.
    mutating func remove(_ witness: Int) {
        var emptied: [Key] = []
        var index = variants.startIndex
        while index != variants.endIndex {
            let known = variants.values[index].firstIndex { $0.witnesses.contains(witness) }
            if let known {
                variants.values[index][known].witnesses.remove(witness)
                if variants.values[index][known].witnesses.isEmpty {
                    bytes -= variants.values[index].remove(at: known).heapBytes
                }
                if variants.values[index].isEmpty { emptied.append(variants.keys[index]) }
            }
            index = variants.index(after: index)
        }
        for key in emptied { variants[key] = nil }
    }

    /// The witnesses that have an opinion about `key` that matches.
    func witnesses(of key: Key, where matches: (Value) -> Bool = { _ in true }) -> WitnessSet {
        (variants[key] ?? []).reduce(WitnessSet()) {
            matches($1.value) ? $0.union($1.witnesses) : $0
        }
    }
}

/// A set of asked addresses, stored by their indices.
struct WitnessSet: Hashable, Sendable {
    /// Never ends in a zero, so that equal sets have equal words.
    private var words: [UInt64] = []

    init() {}

    init(_ witnesses: some Sequence<Int>) {
        for witness in witnesses { insert(witness) }
    }

    private init(words: [UInt64]) {
        self.words = words
        trim()
    }

    var isEmpty: Bool { words.isEmpty }
    var count: Int { words.reduce(0) { $0 + $1.nonzeroBitCount } }

    /// The numbers, ascending.
    var all: [Int] {
        var all: [Int] = []
        for (index, var word) in words.enumerated() {
            while word != 0 {
                all.append(index << 6 + word.trailingZeroBitCount)
                word &= word - 1
            }
        }
        return all
    }

    func contains(_ witness: Int) -> Bool { word(witness >> 6) >> UInt64(witness & 63) & 1 == 1 }

    mutating func insert(_ witness: Int) {
        while words.count <= witness >> 6 { words.append(0) }
        words[witness >> 6] |= 1 << UInt64(witness & 63)
    }

    mutating func remove(_ witness: Int) {
        guard contains(witness) else { return }
        words[witness >> 6] ^= 1 << UInt64(witness & 63)
        trim()
    }

    func union(_ other: Self) -> Self {
        Self(words: (0..<max(words.count, other.words.count)).map { word($0) | other.word($0) })
    }

    func intersection(_ other: Self) -> Self {
        Self(words: words.indices.map { words[$0] & other.word($0) })
    }

    func subtracting(_ other: Self) -> Self {
        Self(words: words.indices.map { words[$0] & ~other.word($0) })
    }

    private func word(_ index: Int) -> UInt64 { index < words.count ? words[index] : 0 }

    private mutating func trim() {
        while words.last == 0 { words.removeLast() }
    }
}

extension ListedMember: Opinion {
    func agrees(with other: Self) -> Bool {
        state == other.state && address == other.address && metadata == other.metadata
    }

    func isNewer(than other: Self) -> Bool { incarnation > other.incarnation }
    var heapBytes: Int { name.text.utf8.count + metadata.count }
}

extension StatePart: Opinion {
    func agrees(with other: Self) -> Bool {
        codec == other.codec && counts == other.counts && problem == other.problem
    }

    func isNewer(than other: Self) -> Bool { true }
    var heapBytes: Int { key.utf8.count + codec.utf8.count }
}

extension Silence: Opinion {
    func agrees(with other: Self) -> Bool { updated == other.updated }
    func isNewer(than other: Self) -> Bool { false }

    var heapBytes: Int {
        ([id, author, comment] + matchers).reduce(0) { $0 + 16 + $1.utf8.count }
    }
}

extension PartitionEntry: Opinion {
    func agrees(with other: Self) -> Bool { state == other.state && partition == other.partition }

    /// Orders as dskit merges: the later change wins, and then a deletion.
    func isNewer(than other: Self) -> Bool {
        // With a tie, the order of the answers would decide, and two polls could disagree.
        (changed, isDeleted ? 1 : 0, state, partition) > (
            other.changed, other.isDeleted ? 1 : 0, other.state, other.partition
        )
    }

    var heapBytes: Int { owner?.utf8.count ?? 0 }
}

/// An instance of a ring, as one look has found it.
package struct SeenInstance: Opinion {
    struct Key: Hashable, Sendable {
        let ring: String
        let id: String
    }

    package var instance: RingInstance
    /// The age of the heartbeat at the look, in milliseconds; 0 for one in the future.
    package var age: Int64
    /// Whether that age is above the timeout.
    package var isStale: Bool

    func agrees(with other: Self) -> Bool {
        isStale == other.isStale && instance.state == other.instance.state
            && instance.address == other.instance.address && instance.zone == other.instance.zone
            && instance.tokens == other.instance.tokens
            && instance.isReadOnly == other.instance.isReadOnly
    }

    func isNewer(than other: Self) -> Bool {
        (instance.heartbeat, age) > (other.instance.heartbeat, other.age)
    }

    var heapBytes: Int {
        4 * instance.tokens.count + instance.id.utf8.count + instance.address.utf8.count
            + instance.zone.utf8.count
    }
}
