// SPDX-License-Identifier: Apache-2.0

import CFiles
import Glibc
import Reactor
import TextForms

/// A folder's share of the threads that wait for disks.
struct FolderDisk: Sendable {
    static let threadsOfFolder: Int = 4
    /// The most requests that wait for one folder.
    static let waitingLimit: Int = 16_384

    static func makePool() -> BlockingPool {
        BlockingPool(name: "folders", threadsOfKey: threadsOfFolder, waitingLimit: waitingLimit)
    }

    let threads: BlockingPool
    /// The folder's key in the pool, which a reload does not change.
    let path: String

    func run(isUrgent: Bool = false, _ job: @escaping BlockingPool.Job) {
        threads.run(for: path, isUrgent: isUrgent, job)
    }
}

/// A file or folder that stays open beyond one call, and that a loop may be the last to hold.
///
/// A disk thread closes it if that may wait: the last close of a deleted file frees its blocks.
final class OpenFile: Sendable {
    let number: Int32
    let system: FileSystem
    private let disk: FolderDisk

    init(adopting number: Int32, on system: FileSystem, of disk: FolderDisk) {
        self.number = number
        self.system = system
        self.disk = disk
    }

    deinit {
        if system.isLocal, (try? cfiles_status(at: number))?.is_linked == true {
            close(number)
        } else {
            disk.run(isUrgent: true) { [number] in _ = close(number) }
        }
    }

    /// Waits for the disk, unless that is local.
    var stamp: FileStamp? { (try? cfiles_status(at: number)).map(FileStamp.init) }

    /// Waits for the disk; the result is short at the end of the file, and after an error.
    static func read(_ range: Range<Int>, of file: Int32) -> [UInt8] {
        Array(unsafeUninitializedCapacity: range.count) { buffer, filled in
            while filled < range.count, let start = buffer.baseAddress {
                let count: Int =
                    pread(file, start + filled, range.count - filled, range.lowerBound + filled)
                guard count > 0 else { return }
                filled += count
            }
        }
    }
}

/// What a loop may do with the files of one file system.
struct FileSystem: Sendable {
    /// False if even an open may wait for a server, as with NFS and FUSE; loops then make no call.
    let isLocal: Bool
    private let isMemory: Bool
    private let notesAccess: Bool

    init(of descriptor: Int32) {
        let found: cfiles_system = cfiles_system_of(descriptor)
        isLocal = found.is_local
        isMemory = found.is_memory
        notesAccess = found.notes_access
    }

    /// Whether the next read of the file would also write to the disk.
    func writesAtRead(of status: cfiles_status) -> Bool { notesAccess && status.is_access_due }

    /// Reads without waiting for a disk; returns 0 if that gives no bytes, for whatever reason.
    func readCached(_ range: Range<Int>, of file: Int32, into bytes: UnsafeMutableRawPointer?)
        -> Int
    {
        guard isLocal, !range.isEmpty else { return 0 }
        let count: Int =
            isMemory
            ? pread(file, bytes, range.count, range.lowerBound)
            : cfiles_read_cached(file, bytes, range.count, range.lowerBound)
        return max(0, count)
    }
}

/// A regular file that a path has led to.
struct FoundFile: Sendable {
    enum Content: Sendable {
        /// All of a file that is closed already.
        case bytes([UInt8])
        case compressed(CompressedFile)
        case open(OpenFile)
        /// Only within a loop's search, which opens no file but the one that it sends.
        case closed(name: [CChar])
    }

    let version: FileVersion
    let stamp: FileStamp
    var content: Content
    /// The `Content-Encoding` of the content.
    var coding: String?

    /// Waits for the disk; `nil` if the file has changed meanwhile.
    func readAll() -> [UInt8]? {
        switch content {
        case .bytes(let bytes): return bytes
        case .compressed(let file): return file.bytes
        case .closed: return nil
        case .open(let file):
            defer { withExtendedLifetime(file) {} }
            let bytes: [UInt8] = OpenFile.read(0..<version.size, of: file.number)
            return bytes.count == version.size && file.stamp == stamp ? bytes : nil
        }
    }
}

/// Tells whether a path still leads to the same file, with the same content and permissions.
struct FileStamp: Hashable, Sendable {
    private let device: UInt64
    private let inode: UInt64
    private let size: Int64
    private let changedSeconds: Int64
    private let changedNanoseconds: Int64

    init(_ status: cfiles_status) {
        (device, inode, size) = (status.device, status.inode, status.size)
        (changedSeconds, changedNanoseconds) = (status.changed_seconds, status.changed_nanoseconds)
    }

    /// False while a further change could get the same time, which may have whole seconds.
    var isSettled: Bool { changedSeconds < UnixTime.now.seconds - 1 }
}

extension FileVersion {
    /// `place` has hashed the file's path without links.
    init(_ status: cfiles_status, at place: FNVHash) {
        var hash: FNVHash = place
        let numbers: (Int64, Int64, Int64) = (
            status.size, status.modified_seconds, status.modified_nanoseconds
        )
        withUnsafeBytes(of: numbers) { hash.add($0) }
        self.init(
            size: Int(status.size),
            modified: status.modified_seconds,
            nanoseconds: status.modified_nanoseconds,
            digest: hash.value
        )
    }

    /// False after a write; a file that was renamed or deleted still has this version.
    func describes(_ status: cfiles_status) -> Bool {
        (Int(status.size), status.modified_seconds, status.modified_nanoseconds)
            == (size, modified, nanoseconds)
    }
}

extension cfiles_status {
    /// The status of a name in a folder, which may be a link; without a name, of the descriptor.
    init(of name: [CChar]? = nil, at descriptor: Int32) throws(Errno) {
        var status = cfiles_status()
        var none: CChar = 0
        let result: Int32 =
            if let name { cfiles_status_of(descriptor, name, &status) } else {
                cfiles_status_of(descriptor, &none, &status)
            }
        guard result == 0 else { throw .last }
        self = status
    }

    var isShort: Bool { size <= TransportLimits.shortBytes }
}
