// SPDX-License-Identifier: Apache-2.0

/// Remembers the messages of the last Lamport times, so that each is handled once
/// (docs/internals/serf-protocol.md §12, §13.3).
///
/// Each time has a slot, `time` modulo the number of slots; a newer time takes the slot over.
struct RecentMessages<Content: Hashable & Sendable>: Sendable {
    struct Slot: Sendable {
        let time: UInt64
        /// In order of arrival.
        var contents: [Content] = []
        var known: Set<Content> = []
        var size = 0
    }

    private(set) var slots: [Slot?]
    /// The size of all contents, in the unit of the caller.
    private(set) var size = 0
    private let sizeLimit: Int

    init(slots: Int, sizeLimit: Int) {
        self.slots = [Slot?](repeating: nil, count: max(1, slots))
        self.sizeLimit = sizeLimit
    }

    /// Whether a message of this time is remembered.
    func has(time: UInt64) -> Bool { slots[Int(time % UInt64(slots.count))]?.time == time }

    /// Remembers a message; throws if it is not new.
    ///
    /// `size` is what the content counts towards the limit, and `clock` the time that the next
    /// message will have.
    mutating func insert(
        _ content: Content,
        size: Int,
        at time: UInt64,
        clock: UInt64
    ) throws(DropReason) {
        let count = UInt64(slots.count)
        guard clock <= count || time >= clock - count else { throw .tooOld }
        let place = Int(time % count)
        var slot = Slot(time: time)
        if let present = slots[place] {
            if present.time == time {
                guard !present.known.contains(content) else { throw .repeated }
                slot = present
            } else {
                self.size -= present.size
            }
        }
        slots[place] = nil
        defer { slots[place] = slot }
        guard self.size + size <= sizeLimit else { throw .bufferFull }
        self.size += size
        slot.size += size
        slot.contents.append(content)
        slot.known.insert(content)
    }
}
