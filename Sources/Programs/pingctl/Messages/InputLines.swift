// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Reads a file or a pipe line by line, and tells when the next line would have to be waited for.
///
/// The LF or CRLF of each line is removed, and empty lines are counted and skipped. All other bytes
/// stay as they are.
final class InputLines {
    struct Line: Equatable {
        /// Counts from 1.
        let number: Int
        let bytes: [UInt8]
    }

    private static let pieceBytes: Int = 256 << 10
    /// If this many bytes of the input have a CR and no LF, its lines end with CR alone.
    private static let sampleBytes: Int = 1 << 20

    /// The name of the input, for messages.
    let name: String
    /// What `Signals.watch` returned: SIGINT and SIGTERM end a wait.
    var signals: Int32?
    private let descriptor: Int32
    /// The last byte of a line.
    private var lineEnd: UInt8 = 0x0A
    private var buffer: [UInt8] = []
    /// Where the next line begins in `buffer`.
    private var start: Int = 0
    /// `buffer` has no end of a line between `start` and here.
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
        !hasEnded && !buffer[searched...].contains(lineEnd) && !isReadable(waits: false)
    }

    /// Returns the next line.
    ///
    /// Returns `nil` at the end, after a signal, or if the input pauses and `waits` is false.
    func next(waits: Bool) throws(PingctlError) -> Line? {
        while true {
            let feed = buffer[searched...].firstIndex(of: lineEnd)
            if let end = feed ?? (hasEnded && start < buffer.count ? buffer.count : nil) {
                if let line = takeLine(upTo: end) { return line }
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

    private func takeLine(upTo end: Int) -> Line? {
        var bytes = buffer[start..<end]
        start = min(end + 1, buffer.count)
        searched = start
        number += 1
        if bytes.last == 0x0D { bytes = bytes.dropLast() }
        if bytes.first == 0x0A { bytes = bytes.dropFirst() }
        return bytes.isEmpty ? nil : Line(number: number, bytes: Array(bytes))
    }

    private func isReadable(waits: Bool) -> Bool {
        var watched: [pollfd] = [descriptor, signals ?? -1].map {
            pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
        }
        guard !Signals.haveInterrupted else { return false }
        let count: Int32 = poll(&watched, 2, waits ? -1 : 0)
        return !Signals.haveInterrupted && (count > 0 || waits)
    }

    /// Looks for lines that end with CR alone, as classic Mac OS and some spreadsheets write them.
    private func chooseLineEnd() {
        guard number == 0, lineEnd == 0x0A, hasEnded || buffer.count >= Self.sampleBytes else {
            return
        }
        let sample: ArraySlice<UInt8> = buffer.prefix(Self.sampleBytes)
        guard !sample.contains(0x0A), sample.contains(0x0D) else { return }
        lineEnd = 0x0D
        searched = 0
    }

    private func readMore() throws(PingctlError) {
        buffer.removeFirst(start)
        searched = searched - start
        start = 0
        let failure = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.pieceBytes) {
            let count = read(descriptor, $0.baseAddress, $0.count)
            guard count >= 0 else { return errno }
            buffer += $0[..<count]
            hasEnded = count == 0
            return 0
        }
        guard [0, EINTR, EAGAIN].contains(failure) else {
            throw .unreadableFile(path: name, errno: failure)
        }
        // PowerShell writes UTF-16, which would be cut in the middle of its characters. It begins
        // with its mark, or with a character that has a zero byte.
        let first: ArraySlice<UInt8> = buffer.prefix(2)
        if number == 0, first == [0xFF, 0xFE] || first == [0xFE, 0xFF] || first.contains(0) {
            throw .notUTF8(path: name)
        }
        chooseLineEnd()
    }
}
