// SPDX-License-Identifier: Apache-2.0

import CFiles
import Glibc
import Reactor
import TextForms

/// A folder as its path led to it at one moment, and the two ways to a file in it.
///
/// `findCached` is for loops. It takes only the plain case: a regular file without a link on its
/// way, which the kernel has cached. `find` decides all other cases, on a disk thread. It resolves
/// the links first, and then walks the resulting path without following any. So it opens the very
/// file whose place it has judged, even while the links change.
///
/// A link that *leads out* ends outside the folder. Its file is served only if everybody may read
/// it and enter all folders above it. The same holds for all files if a link in the folder's own
/// path leads out of the folder that has the link: a user who may switch `/srv/app/current` must
/// not get the node's keys by that.
struct FolderRoot: Sendable {
    enum Finding: Sendable {
        case file(FoundFile)
        case folder
    }

    private static let slash: UInt8 = FolderPath.slash

    private let folder: OpenFile
    private let disk: FolderDisk
    /// The path without links, with a last slash.
    private let place: [UInt8]
    private let placeHash: FNVHash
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
        var hash = FNVHash()
        hash.add(place)
        placeHash = hash
        self.disk = disk
        self.place = place
        self.isLedOut = isLedOut
    }

    /// Whether `findCached` can succeed.
    var servesLoops: Bool { folder.system.isLocal && !isLedOut }

    /// Waits for the disk; `path` is empty, or that of a subfolder.
    func names(in path: String, atMost limit: Int) throws(Errno) -> [String] {
        try FolderListing.names(in: String(decoding: place, as: UTF8.self) + path, atMost: limit)
    }

    /// Never waits for a disk; `nil` leaves the decision to `find`.
    func findCached(_ path: FolderPath) -> FoundFile? {
        guard servesLoops else { return nil }
        let system: FileSystem = folder.system
        let file: Int32 = cfiles_open_cached(folder.number, Self.terminated(path.bytes[...]))
        guard file >= 0 else { return nil }
        guard let status = try? cfiles_status(at: file), status.is_file,
            !system.writesAtRead(of: status)
        else {
            close(file)
            return nil
        }
        var hash: FNVHash = placeHash
        hash.add(path.bytes)
        guard status.isShort else {
            return FoundFile(
                status,
                at: hash,
                .open(OpenFile(adopting: file, on: system, of: disk))
            )
        }
        defer { close(file) }
        let size = Int(status.size)
        let bytes = [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            count = system.readCached(0..<size, of: file, into: buffer.baseAddress)
        }
        return bytes.count == size ? FoundFile(status, at: hash, .bytes(bytes)) : nil
    }

    /// Waits for the disk; throws `ENOENT` for a pipe or a device too, which it does not open.
    func find(_ path: [UInt8]) throws(Errno) -> Finding {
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
        guard kind.is_file else { throw Errno(code: ENOENT) }
        let flags: Int32 = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC
        let number: Int32 = openat(parent.number, name, flags)
        guard number >= 0 else { throw .last }
        let file = OpenFile(adopting: number, on: FileSystem(of: number), of: disk)
        let status = try cfiles_status(at: file.number)
        guard status.is_file else { throw Errno(code: ENOENT) }
        guard !mustBePublic || status.permissions & 0o444 == 0o444 else { throw .permissionDenied }
        return .file(try Self.begin(file, status, at: real))
    }

    /// Reads a short file, and one byte of a long one, so that no loop writes the time of access.
    private static func begin(_ file: OpenFile, _ status: cfiles_status, at place: [UInt8])
        throws(Errno) -> FoundFile
    {
        defer { withExtendedLifetime(file) {} }
        let wanted: Range<Int> = 0..<(status.isShort ? Int(status.size) : 1)
        let bytes: [UInt8] = OpenFile.read(wanted, of: file.number)
        guard bytes.count == wanted.count else { throw Errno(code: EIO) }
        var hash = FNVHash()
        hash.add(place)
        return FoundFile(status, at: hash, status.isShort ? .bytes(bytes) : .open(file))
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
