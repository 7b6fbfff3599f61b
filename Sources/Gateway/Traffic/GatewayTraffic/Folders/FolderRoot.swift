// SPDX-License-Identifier: Apache-2.0

import CFiles
import Glibc
import Reactor
import TextForms

/// A folder as its path led to it at one moment, and the two ways to a file in it.
///
/// `find` decides, on a disk thread. It resolves the links first, and then walks the resulting path
/// without following any. So it opens the very file whose place it has judged, even while the links
/// change. `findCached` is for loops, and only confirms what `find` has left in the `FileCache`.
///
/// A link that *leads out* ends outside the folder. Its file is served only if everybody may read
/// it and enter all folders above it. The same holds for all files if a link in the folder's own
/// path leads out of the folder that has the link: a user who may switch `/srv/app/current` must
/// not get the node's keys by that.
struct FolderRoot: Sendable {
    enum Finding: Sendable {
        case file(FoundFile)
        case folder
        case missing
    }

    private static let slash: UInt8 = FolderPath.slash
    /// The most bytes of a file on which its version depends.
    private static let hashedBytes: Int = 1 << 20
    private static let fileFlags: Int32 = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC

    private let folder: OpenFile
    private let status: cfiles_status
    private let disk: FolderDisk
    /// The path without links, with a last slash.
    private let place: [UInt8]
    private let placeHash: UInt64
    /// Whether a link in the folder's own path leads out.
    private let isLedOut: Bool

    /// Waits for the disk.
    init(_ disk: FolderDisk) throws(Errno) {
        var place: [UInt8] = [Self.slash]
        var isLedOut: Bool = false
        for name in disk.path.utf8.split(separator: Self.slash) {
            let next: [UInt8] = try Self.resolved(place + name) + [Self.slash]
            if !next.starts(with: place) { isLedOut = true }
            place = next
        }
        let names: [ArraySlice<UInt8>] = place.split(separator: Self.slash)
        let entered: Descriptor = try Self.enter(names[...], from: nil, mustBePublic: isLedOut)
        let number: Int32 = openat(entered.number, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard number >= 0 else { throw .last }
        folder = OpenFile(adopting: number, on: FileSystem(of: number), of: disk)
        status = try cfiles_status(at: number)
        var hash = FNVHash()
        hash.add(place)
        placeHash = hash.value
        self.disk = disk
        self.place = place
        self.isLedOut = isLedOut
    }

    /// Whether `findCached` can succeed.
    var servesLoops: Bool { folder.system.isLocal && !isLedOut }

    /// Waits for the disk; whether the folder's path still leads here.
    var isCurrent: Bool {
        let path: [CChar] = Self.terminated(Array((disk.path + "/.").utf8)[...])
        let found: cfiles_status? = try? cfiles_status(of: path, at: AT_FDCWD)
        return found?.device == status.device && found?.inode == status.inode
    }

    /// Waits for the disk; `path` is empty, or that of a subfolder.
    func names(in path: String, atMost limit: Int) throws(Errno) -> [String] {
        try FolderListing.names(in: String(decoding: place, as: UTF8.self) + path, atMost: limit)
    }

    /// Never waits for a disk; `nil` leaves the decision to `find`.
    func findCached(_ path: [UInt8]) -> Finding? {
        guard let entry = FileCache.shared[.init(place: placeHash, path: path)] else { return nil }
        let name: [CChar] = Self.terminated(path[...])
        var now = cfiles_status()
        guard cfiles_status_of(folder.number, name, &now) == 0 else {
            guard errno == ENOENT, case .missing = entry else { return nil }
            return .missing
        }
        if case .folder = entry { return now.is_folder ? .folder : nil }
        let stamp = FileStamp(now)
        guard case .file(stamp, let version, let kept) = entry else { return nil }
        // Slow clients would hold on to long contents that the cache has dropped.
        if let kept, now.isShort || ResponseMemory.shared.isPlenty {
            return .file(FoundFile(version: version, stamp: stamp, content: .bytes(kept)))
        }
        guard !folder.system.writesAtRead(of: now) else { return nil }
        return .file(FoundFile(version: version, stamp: stamp, content: .closed(name: name)))
    }

    /// Never waits for a disk; `nil` unless the name still leads to that file.
    func content(of found: FoundFile) -> FoundFile.Content? {
        guard case .closed(let name) = found.content else { return found.content }
        let (system, size): (FileSystem, Int) = (folder.system, found.version.size)
        guard case let file = openat(folder.number, name, Self.fileFlags), file >= 0 else {
            return nil
        }
        let isSame: Bool = (try? cfiles_status(at: file)).map(FileStamp.init) == found.stamp
        if isSame, size > TransportLimits.shortBytes {
            return .open(OpenFile(adopting: file, on: system, of: disk))
        }
        defer { close(file) }
        guard isSame else { return nil }
        let bytes = [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            count = system.readCached(0..<size, of: file, into: buffer.baseAddress)
        }
        return bytes.count == size ? .bytes(bytes) : nil
    }

    /// Waits for the disk; a pipe or a device is missing too, and is not opened.
    func find(_ path: [UInt8]) throws(Errno) -> Finding {
        let key = FileCache.Key(place: placeHash, path: path)
        switch servesLoops ? walk(path) : .other {
        case .missing:
            FileCache.shared.add(.missing, for: key)
            return .missing
        case .folder:
            FileCache.shared.add(.folder, for: key)
            return .folder
        case .file: return try open(path, noting: key)
        case .other: return try open(path, noting: nil)
        }
    }

    /// Where a path ends; `other` if its way has a link or a mount point, behind which any server
    /// may hang.
    private enum PlainEnd { case file, folder, missing, other }

    private func walk(_ path: [UInt8]) -> PlainEnd {
        for end in path.indices.filter({ path[$0] == Self.slash }) + [path.count] {
            var found = cfiles_status()
            guard cfiles_status_of(folder.number, Self.terminated(path[..<end]), &found) == 0 else {
                return errno == ENOENT ? .missing : .other
            }
            guard found.device == status.device else { return .other }
            if !found.is_folder { return found.is_file && end == path.count ? .file : .other }
        }
        return .folder
    }

    private func open(_ path: [UInt8], noting key: FileCache.Key?) throws(Errno) -> Finding {
        let real: [UInt8] = try Self.resolved(place + path)
        let isInside: Bool = (real + [Self.slash]).starts(with: place)
        let mustBePublic: Bool = isLedOut || !isInside
        let names: [ArraySlice<UInt8>] = real.dropFirst(isInside ? place.count : 0)
            .split(separator: Self.slash)
        let parent: Descriptor = try Self.enter(
            names.dropLast(),
            from: isInside ? folder.number : nil,
            mustBePublic: mustBePublic
        )
        guard let name = names.last.map(Self.terminated) else { return .folder }
        let kind = try cfiles_status(of: name, at: parent.number)
        if kind.is_folder { return .folder }
        guard kind.is_file else { return .missing }
        let number: Int32 = openat(parent.number, name, Self.fileFlags)
        guard number >= 0 else { throw .last }
        let file = OpenFile(adopting: number, on: FileSystem(of: number), of: disk)
        let status = try cfiles_status(at: file.number)
        guard status.is_file else { return .missing }
        guard !mustBePublic || status.permissions & 0o444 == 0o444 else { throw .permissionDenied }
        return .file(try take(file, status, at: real, noting: mustBePublic ? nil : key))
    }

    /// Without a `key`, which is for loops, a long file is noted only to spare hashing it again.
    private func take(
        _ file: OpenFile,
        _ status: cfiles_status,
        at real: [UInt8],
        noting key: FileCache.Key?
    ) throws(Errno) -> FoundFile {
        let stamp = FileStamp(status)
        let ofThreads = FileCache.Key(place: 0, path: real)
        if key == nil, case .file(stamp, let version, nil) = FileCache.shared[ofThreads],
            !file.system.writesAtRead(of: status)
        {
            return FoundFile(version: version, stamp: stamp, content: .open(file))
        }
        let found: FoundFile = try Self.begin(file, status, at: real)
        if stamp.isSettled, key != nil || !status.isShort {
            let content: [UInt8]? = key.flatMap { FileCache.shared.content(of: found, for: $0) }
            let entry: FileCache.Entry = .file(stamp, found.version, content: content)
            FileCache.shared.add(entry, for: key ?? ofThreads)
        }
        return found
    }

    /// Reads a short file, and some of a long one, so that no loop writes the time of access.
    ///
    /// A time in whole seconds may be the one that a reproducible build gives to each release. The
    /// version then depends on the content too.
    private static func begin(_ file: OpenFile, _ status: cfiles_status, at place: [UInt8])
        throws(Errno) -> FoundFile
    {
        defer { withExtendedLifetime(file) {} }
        let hashesContent: Bool = status.modified_nanoseconds == 0
        let wanted: Range<Int> =
            0..<(status.isShort || hashesContent ? min(Int(status.size), hashedBytes) : 1)
        let bytes: [UInt8] = OpenFile.read(wanted, of: file.number)
        guard bytes.count == wanted.count else { throw Errno(code: EIO) }
        var hash = FNVHash()
        hash.add(place)
        if hashesContent { hash.add(bytes) }
        return FoundFile(
            version: FileVersion(status, at: hash),
            stamp: FileStamp(status),
            content: status.isShort ? .bytes(bytes) : .open(file)
        )
    }

    /// Walks down from `start`, or else from the top of all files; fails at a link.
    private static func enter(
        _ names: ArraySlice<ArraySlice<UInt8>>,
        from start: Int32?,
        mustBePublic: Bool
    ) throws(Errno) -> Descriptor {
        func enter(_ name: [CChar], in parent: Int32) throws(Errno) -> Descriptor {
            let number: Int32 = cfiles_enter(parent, name)
            guard number >= 0 else { throw .last }
            let entered = Descriptor(adopting: number)
            if mustBePublic, try cfiles_status(at: entered.number).permissions & 0o111 != 0o111 {
                throw .permissionDenied
            }
            return entered
        }
        let first = [CChar]((start == nil ? "/" : ".").utf8CString)
        var folder: Descriptor = try enter(first, in: start ?? AT_FDCWD)
        for name in names { folder = try enter(terminated(name), in: folder.number) }
        return folder
    }

    /// The path without links.
    private static func resolved(_ path: [UInt8]) throws(Errno) -> [UInt8] {
        guard let real = realpath(terminated(path[...]), nil) else { throw .last }
        defer { free(real) }
        return Array(UnsafeRawBufferPointer(start: real, count: strlen(real)))
    }

    private static func terminated(_ bytes: ArraySlice<UInt8>) -> [CChar] {
        Array(unsafeUninitializedCapacity: bytes.count + 1) { buffer, count in
            UnsafeMutableRawBufferPointer(buffer).copyBytes(from: bytes)
            buffer[bytes.count] = 0
            count = bytes.count + 1
        }
    }
}
