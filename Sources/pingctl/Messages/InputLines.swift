// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Reads a file or a pipe line by line, and tells when the next line would have to be waited for.
///
/// A byte-order mark at the beginning, and the LF or CRLF of each line, are removed. Empty lines
/// are counted and skipped.
final class InputLines {
    struct Line: Equatable {
        /// Counts from 1.
        let number: Int
        let bytes: [UInt8]
    }

    private static let pieceBytes: Int = 256 << 10

    /// The name of the input, for messages.
    let name: String
    private let descriptor: Int32
    private var buffer: [UInt8] = []
    /// Where the next line begins in `buffer`.
    private var start: Int = 0
    /// `buffer` has no line feed between `start` and here.
    private var searched: Int = 0
    private var number: Int = 0
    private var hasEnded: Bool = false

    /// Opens a file; `-` is standard input.
    init(_ path: String) throws(PingctlError) {
        let descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .unreadableFile(path: path, errno: errno) }
        self.descriptor = descriptor
        name = path == "-" ? "standard input" : path
    }

    deinit { if descriptor != STDIN_FILENO { close(descriptor) } }

    /// Whether a person types the lines.
    var isTerminal: Bool { isatty(descriptor) == 1 }

    /// Whether the next line has to be waited for.
    var pauses: Bool {
        !hasEnded && !buffer[searched...].contains(0x0A) && !isReadable(waits: false)
    }

    /// Returns the next line; `nil` at the end, or if the input pauses and `waits` is false.
    func next(waits: Bool) throws(PingctlError) -> Line? {
        while true {
            let feed = buffer[searched...].firstIndex(of: 0x0A)
            if let end = feed ?? (hasEnded && start < buffer.count ? buffer.count : nil) {
                if let line = try takeLine(upTo: end) { return line }
                continue
            }
            searched = buffer.count
            guard buffer.count - start <= MessageOptions.fileLimitBytes else {
                let line = "line \(number + 1) of \(name)"
                throw .fileTooLarge(path: line, limitBytes: MessageOptions.fileLimitBytes)
            }
            guard !hasEnded, isReadable(waits: waits) else { return nil }
            try readMore()
        }
    }

    private func takeLine(upTo end: Int) throws(PingctlError) -> Line? {
        var bytes = buffer[start..<end]
        start = min(end + 1, buffer.count)
        searched = start
        number += 1
        if number == 1 {
            guard !bytes.starts(with: [0xFF, 0xFE]), !bytes.starts(with: [0xFE, 0xFF]) else {
                throw .notUTF8(path: name)
            }
            if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { bytes = bytes.dropFirst(3) }
        }
        if bytes.last == 0x0D { bytes = bytes.dropLast() }
        return bytes.isEmpty ? nil : Line(number: number, bytes: Array(bytes))
    }

    private func isReadable(waits: Bool) -> Bool {
        var input = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return poll(&input, 1, waits ? -1 : 0) > 0 || waits
    }

    private func readMore() throws(PingctlError) {
        buffer.removeFirst(start)
        (searched, start) = (searched - start, 0)
        let failure = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.pieceBytes) {
            let count = read(descriptor, $0.baseAddress, $0.count)
            guard count >= 0 else { return errno }
            buffer.append(contentsOf: $0[..<count])
            hasEnded = count == 0
            return 0
        }
        guard [0, EINTR, EAGAIN].contains(failure) else {
            throw .unreadableFile(path: name, errno: failure)
        }
    }
}
