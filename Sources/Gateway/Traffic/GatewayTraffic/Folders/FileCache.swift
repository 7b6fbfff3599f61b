// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Synchronization

/// What the disk threads have found lately, in all folders, so that a loop can repeat their search.
///
/// No entry is believed: a loop compares it with one stat(2), so a change counts at once. The entry
/// only shows that this call will not wait for a disk, since the kernel drops what was read last
/// after all else.
final class FileCache: Sendable {
    struct Key: Hashable, Sendable {
        /// A hash of the folder's path without links.
        let place: UInt64
        let path: [UInt8]
    }

    enum Entry: Sendable {
        case missing
        case folder
        /// With all of its content, if there was room for that.
        case file(FileStamp, FileVersion, content: [UInt8]?)

        var content: [UInt8]? { if case .file(_, _, let content) = self { content } else { nil } }
    }

    /// Entries are dropped a generation at a time, which needs no order among them.
    private struct State: Sendable {
        var young: [Key: Entry] = [:]
        var old: [Key: Entry] = [:]
        /// What `young` takes without the content of its files, and what that content takes.
        var entryBytes: Int = 0
        var contentBytes: Int = 0
        var youngEnd: Instant = .origin
    }

    static let shared = FileCache()

    private static let generationTime: Duration = .seconds(30)
    /// The limit of a generation for its entries, and again for their content.
    private static let generationBytes: Int = 4 << 20
    /// What an entry takes beside its path and content.
    private static let entryBytes: Int = 256

    private let state = Mutex(State())

    subscript(key: Key) -> Entry? { state.withLock { $0.young[key] ?? $0.old[key] } }

    /// Waits for the disk; returns all of the file if it is kept already, or can be.
    ///
    /// One that a client cannot take with one write is not worth keeping.
    func content(of file: FoundFile, for key: Key) -> [UInt8]? {
        if case .file(file.stamp, _, let known?) = self[key] { return known }
        let room: Int = Self.generationBytes - state.withLock(\.contentBytes)
        return file.version.size <= min(room, ReadAhead.largest) ? file.readAll() : nil
    }

    func add(_ entry: Entry, for key: Key) {
        state.withLock { state in
            let former: Entry? = state.young.updateValue(entry, forKey: key)
            if former == nil { state.entryBytes += Self.entryBytes + key.path.count }
            state.contentBytes -= former?.content?.count ?? 0
            guard case .file(let stamp, let version, let content?) = entry else { return }
            if state.contentBytes + content.count <= Self.generationBytes {
                state.contentBytes += content.count
            } else {
                state.young[key] = .file(stamp, version, content: nil)
            }
        }
        expire(at: MonotonicClock.now)
    }

    /// Begins a new generation if that is due; the oldest one is freed outside the lock.
    func expire(at now: Instant) {
        _ = state.withLock { state -> State? in
            guard state.youngEnd <= now || state.entryBytes >= Self.generationBytes else {
                return nil
            }
            let next = State(old: state.young, youngEnd: now + Self.generationTime)
            return exchange(&state, with: next)
        }
    }
}
