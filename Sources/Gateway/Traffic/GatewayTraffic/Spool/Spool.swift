// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import HTTP1
import Reactor
import Synchronization

/// Passes one body from its writer to its reader, and keeps on disk what the reader is behind.
///
/// Servers like gunicorn give each request a worker, which one slow visitor would keep from all
/// others. Without room on the disk, the writer goes on at the reader's pace.
final class Spool: Sendable {
    enum Event: Equatable, Sendable {
        /// The writer may add this many more bytes.
        case room(Int)
        /// The writer gets no more room until the reader takes something.
        case full
        case content([UInt8])
        case end(trailers: HeaderFields)
        /// The disk has lost a part of the body.
        case failed
    }

    private struct State: Sendable {
        /// The older part of what waits.
        var blocks: Deque<Int> = []
        /// The newer part.
        var memory = SpoolMemory()
        /// Added bytes for which the writer has got no new room.
        var owed: Int = 0
        var wanted: Int = 0
        var trailers: HeaderFields?
        var isOver: Bool = false
    }

    private let disk: SpoolDisk
    private let maximumLag: Duration?
    private let storesUntil: ContinuousClock.Instant?
    private var isDownload: Bool { maximumLag != nil }
    private let listener: @Sendable (Event) -> Void
    private let state = Mutex(State())
    private let charge = Mutex(ResponseMemory.Charge())

    /// `listener` runs on the disk's thread, never within a call of this object.
    ///
    /// A download has `maximumLag`: while the disk is further behind, the spool stores nothing.
    /// After `storesUntil` it stores nothing either, so that its reader catches up.
    init(
        on disk: SpoolDisk,
        maximumLag: Duration? = nil,
        storesUntil: ContinuousClock.Instant? = nil,
        listener: @escaping @Sendable (Event) -> Void
    ) {
        self.disk = disk
        self.maximumLag = maximumLag
        self.storesUntil = storesUntil
        self.listener = listener
    }

    deinit {
        let blocks: [Int] = state.withLock { Array($0.blocks) }
        disk.perform { [disk] in disk.release(blocks) }
    }

    func add(_ bytes: ArraySlice<UInt8>) {
        change { state in
            state.memory.append(bytes)
            state.owed += bytes.count
        }
    }

    func close(trailers: HeaderFields) { change { $0.trailers = trailers } }

    /// Asks for this many more bytes; the reader may get up to a block beyond that.
    func want(_ count: Int) { change { $0.wanted += count } }

    private func change(_ body: @escaping @Sendable (inout State) -> Void) {
        let deadline: ContinuousClock.Instant? = maximumLag.map {
            min(.now + $0, storesUntil ?? .now + $0)
        }
        disk.perform { [self] in
            let share: Int = deadline.map { $0 <= .now } == true ? 0 : disk.share
            let (events, growth): ([Event], Int) = state.withLock { state in
                guard !state.isOver else { return ([], 0) }
                let blocks: Int = state.blocks.count
                body(&state)
                defer { if isDownload { charge.withLock { $0.set(state.memory.count) } } }
                // In this order, a spool on a full disk gets the blocks that it has just freed.
                return (deliver(&state) + store(&state, upTo: share), state.blocks.count - blocks)
            }
            for event in events { report(event, afterGrowthBy: growth) }
        }
    }

    /// Delays the room for a download that has grown on the disk, until its turn.
    private func report(_ event: Event, afterGrowthBy blocks: Int) {
        guard case .room = event, blocks > 0, isDownload else { return listener(event) }
        let now: Instant = MonotonicClock.now
        let turn: Instant = disk.pace(download: blocks * SpoolDisk.blockBytes, at: now)
        guard turn > now else { return listener(event) }
        disk.perform(after: turn - now) { [listener] in listener(event) }
    }

    private func deliver(_ state: inout State) -> [Event] {
        var events: [Event] = []
        while state.wanted > 0, !state.blocks.isEmpty || !state.memory.isEmpty {
            guard let piece = nextPiece(&state) else {
                state.isOver = true
                return [.failed]
            }
            state.wanted -= piece.count
            events.append(.content(piece))
        }
        if let trailers = state.trailers, state.blocks.isEmpty, state.memory.isEmpty {
            state.isOver = true
            events.append(.end(trailers: trailers))
        }
        return events
    }

    private func nextPiece(_ state: inout State) -> [UInt8]? {
        if let block = state.blocks.popFirst() { return disk.take(block) }
        let piece: ArraySlice<UInt8> = state.memory.prefix(SpoolDisk.blockBytes)[0]
        state.memory.removeFirst(piece.count)
        return Array(piece)
    }

    private func store(_ state: inout State, upTo share: Int) -> [Event] {
        guard !state.isOver else { return [] }
        let size: Int = SpoolDisk.blockBytes
        while state.memory.count >= size, state.blocks.count < share / size,
            let block = disk.store(state.memory.prefix(size))
        {
            state.blocks.append(block)
            state.memory.removeFirst(size)
        }
        state.memory.shrink()
        let excess: Int = max(0, state.memory.count - size)
        let room: Int = exchange(&state.owed, with: excess) - excess
        return (room > 0 ? [.room(room)] : []) + (excess > 0 ? [.full] : [])
    }
}

/// Bytes in the pieces in which they came, since joining them would copy each byte up to thrice.
private struct SpoolMemory: Sendable {
    /// Pieces are joined up to this size, so that a block takes few writes.
    private static let joinedBytes: Int = SpoolDisk.blockBytes / 4

    private var pieces: Deque<ArraySlice<UInt8>> = []
    private(set) var count: Int = 0

    var isEmpty: Bool { pieces.isEmpty }

    mutating func append(_ bytes: ArraySlice<UInt8>) {
        guard !bytes.isEmpty else { return }
        count += bytes.count
        if let last = pieces.indices.last, pieces[last].count + bytes.count <= Self.joinedBytes {
            pieces[last] += bytes
        } else {
            pieces.append(bytes)
        }
    }

    func prefix(_ limit: Int) -> [ArraySlice<UInt8>] {
        var first: [ArraySlice<UInt8>] = []
        var left: Int = limit
        for piece in pieces {
            first.append(piece.prefix(left))
            left -= piece.count
            if left <= 0 { break }
        }
        return first
    }

    mutating func removeFirst(_ bytes: Int) {
        count -= bytes
        var left: Int = bytes
        while left > 0, let piece = pieces.popFirst() {
            if piece.count > left { pieces.prepend(piece.dropFirst(left)) }
            left -= piece.count
        }
    }

    /// Keeps a short rest from holding the memory of all that came with it.
    mutating func shrink() {
        guard let rest = pieces.first, rest.startIndex > rest.count else { return }
        pieces[0] = Array(rest)[...]
    }
}
