// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Standard output, if it is a pipe or a socket: tells how far the program behind it has read.
///
/// `PipeFeeder` uses it. No call waits for the reader longer than it is told to.
struct OutputPipe {
    /// The largest write that a pipe with room takes whole (PIPE_BUF).
    static let pieceBytes: Int = 4_096
    /// How long a wait only yields the CPU; a sleep takes longer than a fast reader needs.
    private static let busyTime: Duration = .microseconds(200)
    private static let longestSleep: Duration = .milliseconds(20)

    private let isSocket: Bool
    /// Bytes that this process has written.
    private(set) var written: Int = 0

    /// Returns `nil` for a file or a terminal.
    init?() {
        var status = stat()
        guard fstat(STDOUT_FILENO, &status) == 0 else { return nil }
        isSocket = status.st_mode & S_IFMT == S_IFSOCK
        guard isSocket || status.st_mode & S_IFMT == S_IFIFO else { return nil }
    }

    /// Bytes that wait for the reader; a socket counts its own overhead too.
    var unread: Int {
        var count: Int32 = 0
        _ = ioctl(STDOUT_FILENO, UInt(isSocket ? TIOCOUTQ : FIONREAD), &count)
        return Int(count)
    }

    /// The written bytes that the reader has certainly taken.
    var taken: Int {
        let unread: Int = unread
        // A socket drops its queue when the reader ends.
        return isSocket && !hasReader ? 0 : max(0, written - unread)
    }

    var hasReader: Bool { events & Int16(POLLERR | POLLHUP) == 0 }
    var hasRoom: Bool { events == Int16(POLLOUT) }

    private var events: Int16 {
        var output = pollfd(fd: STDOUT_FILENO, events: Int16(POLLOUT), revents: 0)
        return poll(&output, 1, 0) > 0 ? output.revents : 0
    }

    /// Writes up to `pieceBytes`; call it only if `hasRoom`.
    mutating func write(_ bytes: ArraySlice<UInt8>) {
        let piece: ArraySlice<UInt8> = bytes.prefix(Self.pieceBytes)
        written += max(
            0,
            piece.withUnsafeBytes { Glibc.write(STDOUT_FILENO, $0.baseAddress, $0.count) }
        )
    }

    /// Lets the reader run; Linux has no event for a pipe that has become empty.
    static func pause(afterWaiting time: Duration) {
        guard time > busyTime else { return _ = sched_yield() }
        usleep(UInt32(min(time / 8, longestSleep) / .microseconds(1)))
    }
}
