// SPDX-License-Identifier: Apache-2.0

import CFiles
import Determinism
import Glibc
import Reactor

/// The part of a long file that a response has still to send.
///
/// sendfile(2) spares the two copies that take most of a download's CPU time, but has no form that
/// refuses to wait. So a disk thread first *loads* a stretch into the kernel's cache, and the loop
/// sends only from there, and only at once: the kernel drops what was read last after all else.
struct FileBody: Sendable {
    /// From this many bytes on, sendfile is worth the ways to a disk thread.
    private static let leastDirectBytes: Int = 1 << 20
    /// Bytes of a stretch; they grow while the client keeps up.
    private static let stretchBytes: ClosedRange<Int> = (256 << 10)...(16 << 20)
    /// The stretch from which a client counts as fast.
    private static let fastBytes: Int = 8 << 20
    /// How long a stretch counts as loaded.
    private static let stretchTime: Duration = .milliseconds(100)
    /// The most bytes in one turn, so that other connections get theirs.
    private static let bytesPerTurn: Int = 2 << 20

    let file: OpenFile
    let version: FileVersion
    private(set) var rest: Range<Int>
    private var maySendfile: Bool
    private var loadedEnd: Int = 0
    private var loadedUntil: Instant = .origin
    private var stretch: Int = Self.stretchBytes.lowerBound
    private var isFast: Bool = false

    init(_ range: Range<Int>, of file: OpenFile, _ version: FileVersion) {
        self.file = file
        self.version = version
        rest = range
        maySendfile = file.system.isLocal && range.count >= Self.leastDirectBytes
    }

    /// Whether sendfile may be used; the last byte waits until the file is seen to be unchanged.
    var isDirect: Bool { maySendfile && rest.count > 1 }

    /// False once the file was written to; ask after each read.
    ///
    /// Waits for a disk that is not local.
    var isUnchanged: Bool {
        let status = withExtendedLifetime(file) { try? cfiles_status(at: file.number) }
        return status.map(version.describes) == true
    }

    mutating func advance(by count: Int) { rest = rest.dropFirst(count) }

    /// Returns the stretch that must be loaded before `send`; `nil` if the last one still holds.
    mutating func stretchToLoad(at now: Instant) -> Range<Int>? {
        let isFresh: Bool = now < loadedUntil
        guard !isFresh || rest.lowerBound >= loadedEnd else { return nil }
        let limits: ClosedRange<Int> = Self.stretchBytes
        stretch = isFresh ? min(2 * stretch, limits.upperBound) : limits.lowerBound
        return rest.prefix(stretch)
    }

    /// Waits for the disk; returns how many bytes are loaded.
    static func load(_ stretch: Range<Int>, of file: OpenFile) -> Int {
        withExtendedLifetime(file) { cfiles_load(file.number, stretch.count, stretch.lowerBound) }
    }

    /// After a failure, ordinary reads find out whether the file or only sendfile is at fault.
    mutating func noteLoaded(_ count: Int, at now: Instant) {
        maySendfile = count > 0
        loadedEnd = rest.lowerBound + count
        loadedUntil = now + Self.stretchTime
    }

    /// Sends from the loaded stretch; `isWhole` is false if the socket or the file has given out.
    mutating func send(to socket: Int32) -> (count: Int, isWhole: Bool) {
        if stretch >= Self.fastBytes, !exchange(&isFast, with: true) {
            // Undoes `limitUnsent`, which is for clients that never read, and costs CPU time.
            var standard: Int32 = 0
            let size = socklen_t(MemoryLayout<Int32>.size)
            setsockopt(socket, Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT, &standard, size)
        }
        let wanted: Int = min(loadedEnd - rest.lowerBound, rest.count - 1, Self.bytesPerTurn)
        let count: Int = max(0, cfiles_send(file.number, wanted, rest.lowerBound, socket))
        advance(by: count)
        return (count, count == wanted)
    }
}
