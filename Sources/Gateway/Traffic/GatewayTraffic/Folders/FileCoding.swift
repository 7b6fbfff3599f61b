// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Synchronization
import TextForms

/// Gives a request a compressed form of a folder's file, so that no gateway compresses it again.
///
/// That is a sibling such as `app.js.br` if the build has made one, or else gzip from a cache.
struct FileCoding: Sendable {
    /// The field by which a gateway says that its site has `compress`.
    static let wish: String = "Pingd-Compress"
    /// The smallest form comes first.
    private static let siblings: [(coding: String, suffix: [UInt8])] =
        [("br", ".br"), ("zstd", ".zst"), ("gzip", ".gz")].map { ($0, Array($1.utf8)) }
    /// A larger file is compressed while it is sent.
    private static let largestBytes: Int = 4 << 20

    private let accepted: AcceptedCodings

    /// `nil` if the request gets files as they are; a range is one of the plain bytes.
    init?(_ request: HeaderFields) {
        guard request.contains(Self.wish), !request.contains("Range") else { return nil }
        accepted = AcceptedCodings(request)
    }

    /// Returns `nil` as soon as `look` does, or if the work is for a thread that `mayWait`.
    func encode(
        _ file: FoundFile,
        at path: FolderPath,
        mayWait: Bool,
        by look: (FolderPath) -> FolderSearch.Outcome?
    ) -> FoundFile? {
        guard file.version.size >= GzipWish.leastBytes,
            MediaType.of(path).withBytes(GzipWish.isText)
        else {
            return file
        }
        for (coding, suffix) in Self.siblings where accepted.contains(coding) {
            guard let found = look(path.adding(suffix)) else { return nil }
            // Some programs give their output the time of their input in whole seconds.
            if case .file(var sibling, _, _) = found,
                sibling.version.modified >= file.version.modified
            {
                sibling.coding = coding
                return sibling
            }
        }
        guard accepted.contains("gzip"), file.version.size <= Self.largestBytes,
            file.stamp.isSettled
        else { return file }
        if let known = CompressedFiles.shared[file.stamp] { return file.asGzip(known) }
        guard CompressedFile.hasRoom else { return file }
        guard mayWait else { return nil }
        guard let plain = file.readAll() else { return file }
        let compressed = CompressedFile(GzipEncoder().compress(plain.span, .finish))
        CompressedFiles.shared.add(compressed, for: file.stamp)
        return file.asGzip(compressed)
    }
}

extension FoundFile {
    fileprivate func asGzip(_ compressed: CompressedFile) -> FoundFile {
        let bytes: [UInt8] = compressed.bytes
        // Another version of the encoder may write other bytes, most likely of another size.
        let own = FileVersion(
            size: bytes.count,
            modified: version.modified,
            nanoseconds: version.nanoseconds,
            digest: version.digest &+ UInt64(bytes.count)
        )
        return FoundFile(
            version: own,
            stamp: stamp,
            content: .compressed(compressed),
            coding: "gzip"
        )
    }
}

/// The gzip of one file, which the cache and the responses share.
final class CompressedFile: Sendable {
    /// Twice what the cache holds: slow clients keep files that the cache has dropped.
    private static let limitBytes: Int = 32 << 20
    private static let totalBytes = Atomic<Int>(0)

    static var hasRoom: Bool { totalBytes.load(ordering: .relaxed) < limitBytes }

    let bytes: [UInt8]

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        Self.totalBytes.add(bytes.capacity, ordering: .relaxed)
    }

    deinit { Self.totalBytes.subtract(bytes.capacity, ordering: .relaxed) }
}

/// The files that were compressed or sent lately, in two generations.
private final class CompressedFiles: Sendable {
    private struct State: Sendable {
        var young: [FileStamp: CompressedFile] = [:]
        var old: [FileStamp: CompressedFile] = [:]
        var youngBytes: Int = 0

        mutating func add(_ file: CompressedFile, for stamp: FileStamp) {
            if youngBytes + file.bytes.capacity > generationBytes { self = State(old: young) }
            young[stamp] = file
            youngBytes += file.bytes.capacity + entryBytes
        }
    }

    static let shared = CompressedFiles()

    private static let generationBytes: Int = 8 << 20
    private static let entryBytes: Int = 256

    private let state = Mutex(State())

    subscript(stamp: FileStamp) -> CompressedFile? {
        state.withLock { state in
            if let file = state.young[stamp] { return file }
            let file: CompressedFile? = state.old[stamp]
            if let file { state.add(file, for: stamp) }
            return file
        }
    }

    func add(_ file: CompressedFile, for stamp: FileStamp) {
        state.withLock { $0.add(file, for: stamp) }
    }
}
