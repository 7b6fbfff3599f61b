// SPDX-License-Identifier: Apache-2.0

import Glibc
import Reactor
import Synchronization

/// The lines of the access log that wait for their writer, which the program provides.
///
/// A request only copies its line into a buffer. If that is full, the line is lost.
package final class AccessLog: Sendable {
    package enum Signal: Sendable {
        /// The buffer has got its first line; call `drain` soon.
        case linesWait
        case linesLost
    }

    /// Must not block.
    package typealias Writer = @Sendable (Signal) -> Void

    private struct State {
        var writer: Writer?
        var format = AccessLineFormat()
        var bytes: [UInt8] = []
        /// The former buffer, whose memory is used again.
        var spare: [UInt8] = []
        var lines: Int = 0
        var written: Int = 0
        var lost: Int = 0
    }

    private let limitBytes: Int
    private let isOn = Atomic<Bool>(false)
    private let state = Mutex(State())

    package init(limitBytes: Int = 4 << 20) { self.limitBytes = limitBytes }

    var isWanted: Bool { isOn.load(ordering: .relaxed) }
    var written: Int { state.withLock { $0.written } }
    package var lost: Int { state.withLock { $0.lost } }
    /// The lines that are lost or still wait.
    package var unwritten: Int { state.withLock { $0.lines - $0.written } }

    /// Turns the log on, or off with `nil`.
    package func connect(_ writer: Writer?) {
        state.withLock { $0.writer = writer }
        isOn.store(writer != nil, ordering: .relaxed)
    }

    func add(_ record: AccessRecord) {
        let clock: Int64 = UnixTime.now.milliseconds
        let call: (writer: Writer?, signal: Signal)? = state.withLock { state in
            guard state.writer != nil else { return nil }
            state.lines += 1
            guard state.bytes.count < limitBytes else {
                state.lost += 1
                return (state.writer, .linesLost)
            }
            let isFirst: Bool = state.bytes.isEmpty
            state.format.append(record, at: clock, to: &state.bytes)
            return isFirst ? (state.writer, .linesWait) : nil
        }
        if let call { call.writer?(call.signal) }
    }

    /// Hands the waiting lines to `write` until it has taken all.
    ///
    /// `write` returns the number of bytes that it has taken, or `nil` to give up the rest.
    package func drain(_ write: (ArraySlice<UInt8>) -> Int?) {
        var bytes: [UInt8] = state.withLock { state in
            defer { (state.bytes, state.spare) = (state.spare, []) }
            return state.bytes
        }
        var start: Int = 0
        while start < bytes.count, let count = write(bytes[start...]) {
            let lines: Int = Self.lines(in: bytes[start..<start + count])
            state.withLock { $0.written += lines }
            start += count
        }
        let lost: Int = Self.lines(in: bytes[start...])
        bytes.removeAll(keepingCapacity: bytes.count < limitBytes / 4)
        let writer: Writer? = state.withLock { state in
            swap(&state.spare, &bytes)
            state.lost += lost
            return state.writer
        }
        if lost > 0 { writer?(.linesLost) }
    }

    private static func lines(in bytes: ArraySlice<UInt8>) -> Int {
        bytes.withUnsafeBytes { bytes in
            guard var next = bytes.baseAddress else { return 0 }
            let end: UnsafeRawPointer = next + bytes.count
            var count: Int = 0
            while let found = memchr(next, 0x0A, end - next) {
                next = UnsafeRawPointer(found) + 1
                count = count + 1
            }
            return count
        }
    }
}
