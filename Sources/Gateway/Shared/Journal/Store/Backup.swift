// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import Reactor
import Synchronization

/// A backup of a running journal: a copy of its database at one moment, read piece by piece.
///
/// A thread of its own makes and reads the copy while the journal goes on. The copy is a file of
/// the data directory without a name, so nothing of it is left when the backup ends.
///
/// `GET /backup` sends it to the client.
package final class JournalBackup: Sendable {
    private let path: String
    private let limits: JournalLimits
    private let remote: LoopRemote
    private let interruption: Interruption
    private let slot: BackupSlot

    fileprivate init(of journal: JournalStore) throws(JournalError) {
        path = journal.path
        limits = journal.limits
        slot = journal.queue.backups
        interruption = Interruption(deadline: MonotonicClock.now + limits.backupTime)
        do throws(Errno) {
            remote = try LoopThread.start(name: "backup") { _ in }
        } catch {
            throw .system(error)
        }
    }

    deinit { end() }

    fileprivate func begin() -> Bool { slot.take(interruption) }

    /// Copies the database as it is now, and calls `completion` with the size in bytes on the
    /// backup's thread.
    package func copy(_ completion: @escaping @Sendable (Result<Int, JournalError>) -> Void) {
        remote.post { [path, limits, interruption, slot] loop in
            do throws(JournalError) {
                defer { slot.endCopy() }
                let file = try BackupFile(of: path, limits, interruption)
                loop.resident = file
                completion(.success(file.byteCount))
            } catch {
                completion(.failure(error))
            }
        }
    }

    /// Reads the next piece of the copy, and calls `completion` on the backup's thread.
    ///
    /// The piece is empty at the end, and `nil` if the backup has failed or was given up.
    package func read(_ completion: @escaping @Sendable ([UInt8]?) -> Void) {
        remote.post { [interruption] loop in
            let file = interruption.isOver ? nil : loop.resident as? BackupFile
            completion(file?.read())
        }
    }

    /// Ends the backup, and frees the room of the copy.
    package func end() {
        interruption.request()
        remote.post { [slot, interruption] loop in
            loop.resident = nil
            loop.stop()
            slot.free(from: interruption)
        }
    }
}

extension JournalStore {
    /// Begins a backup; `nil` if another one has not ended.
    package func backUp() throws(JournalError) -> JournalBackup? {
        let backup = try JournalBackup(of: self)
        return backup.begin() ? backup : nil
    }
}

/// The only backup of a journal, as its writer sees it.
///
/// A journal has one at a time, because each needs as much room as the database.
final class BackupSlot: Sendable {
    private struct State {
        var interruption: Interruption?
        var isCopying = false
    }

    private let state = Mutex(State())

    /// Whether the copy is being made, which keeps the write-ahead log from being emptied.
    var isCopying: Bool { state.withLock { $0.isCopying } }

    /// Ends the backup, if there is one: storing messages comes first.
    func interrupt() { state.withLock { $0.interruption }?.request() }

    fileprivate func take(_ interruption: Interruption) -> Bool {
        state.withLock { state in
            guard state.interruption == nil else { return false }
            state = State(interruption: interruption, isCopying: true)
            return true
        }
    }

    fileprivate func endCopy() { state.withLock { $0.isCopying = false } }

    /// Lets the next backup begin, once the one with this interruption has ended.
    fileprivate func free(from interruption: Interruption) {
        state.withLock { if $0.interruption === interruption { $0 = State() } }
    }
}

/// The copy of a database, without a name.
final class BackupFile {
    private static let name = "/backup.sqlite"
    private static let pieceBytes = 256 * 1024

    let byteCount: Int
    private let file: Descriptor
    private var position = 0

    /// Copies the database at `path` into a file beside it.
    fileprivate init(
        of path: String,
        _ limits: JournalLimits,
        _ interruption: Interruption
    ) throws(JournalError) {
        let directory = String(path.prefix(upTo: path.lastIndex(of: "/") ?? path.startIndex))
        let copy = directory + Self.name
        // A journal that has started on such a disk lets no other connection in.
        guard DiskSpace(at: directory).free >= JournalFile.startBytes else {
            throw .diskFull(file: path)
        }
        let number = open(copy, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard number >= 0 else { throw JournalFile.error(creating: copy, .last) }
        file = Descriptor(adopting: number)
        defer { Self.removeLeftover(in: directory) }
        var shortage: JournalError?
        do throws(StorageFailure) {
            let wait = Int32(clamping: Int(limits.lockWait / .milliseconds(1)))
            let connection = try Connection(path: path, busyMilliseconds: wait)
            defer { connection.close() }
            connection.obey(interruption)
            let pages = try connection.row("PRAGMA page_count")?.count(0) ?? 0
            // The copy leaves the free pages out.
            let unused: Int = try connection.freePages
            let needed = limits.backupRoom(forDataBytes: (pages - unused) * 4_096)
            let free = DiskSpace(at: directory).free
            guard free >= needed else {
                shortage = .noRoomForBackup(directory: directory, needed: needed, free: free)
                throw StorageFailure(code: 13, words: "no room for a copy")
            }
            // The copy is of no use after a power cut.
            _ = try connection.rows("PRAGMA synchronous = OFF")
            guard !interruption.isOver else { throw StorageFailure(code: 9, words: "interrupted") }
            try connection.run("VACUUM INTO ?", [.text(copy)])
        } catch {
            throw shortage ?? error.error(file: copy, limit: nil)
        }
        byteCount = Int(lseek(number, 0, SEEK_END))
    }

    /// Returns the next piece, an empty one at the end; `nil` if the disk fails.
    func read() -> [UInt8]? {
        var count = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: Self.pieceBytes) { buffer, size in
            count = pread(file.number, buffer.baseAddress, buffer.count, position)
            size = max(0, count)
        }
        position += bytes.count
        return count < 0 ? nil : bytes
    }

    /// Removes a copy that a crash has left in a data directory.
    static func removeLeftover(in directory: String) {
        for suffix in ["", "-journal"] { unlink(directory + name + suffix) }
    }
}
