// SPDX-License-Identifier: Apache-2.0

import CWatchdog
import Glibc

/// A process with non-blocking pipes for its input and its output.
///
/// It has a process group of its own, which Ctrl-C on the terminal does not reach and `end` ends as
/// a whole. `deinit` ends it too, and a watchdog does if a signal or `exit` skips `deinit`.
final class ChildProcess {
    struct SpawnError: Error { let errno: Int32 }

    enum Ending: Equatable {
        case exited(Int32)
        case signalled(Int32)

        /// Reads the status of waitpid(2).
        init(status: Int32) {
            let signal: Int32 = status & 0x7F
            self = signal == 0 ? .exited((status >> 8) & 0xFF) : .signalled(signal)
        }

        /// The exit code that a shell reports.
        var code: Int32 {
            switch self {
            case .exited(let code): code
            case .signalled(let signal): 128 + signal
            }
        }

        func sentence(about name: String) -> String {
            switch self {
            case .exited(let code): "\(name) exited with code \(code)"
            case .signalled(let signal): "\(name) was killed by signal \(signal)"
            }
        }
    }

    /// How much of its standard error is kept, the newest.
    private static let errorLimitBytes = 4_096
    /// How much of its output is read at a time.
    private static let pieceBytes = 1 << 20

    private let identifier: pid_t
    private var input: Pipe
    private var output: Pipe
    private var errors: Pipe
    private var unsent: ArraySlice<UInt8>
    private let outputLimitBytes: Int?
    private(set) var outputBytes: [UInt8] = []
    private(set) var errorBytes: [UInt8] = []
    /// More came than the limit allows; it has been ended.
    private(set) var isOverflowing = false
    /// `nil` while it runs.
    private(set) var ending: Ending?

    /// One end of a pipe; closed once.
    private struct Pipe {
        var descriptor: Int32?

        mutating func close() {
            if let descriptor { _ = Glibc.close(descriptor) }
            descriptor = nil
        }
    }

    /// Starts the program that `words` begin with, looked for in `PATH`, with `variables` as its
    /// environment.
    ///
    /// Without a limit the output must be taken as it comes.
    init(
        _ words: [String],
        variables: [String: String],
        input bytes: [UInt8],
        outputLimitBytes: Int?
    ) throws(SpawnError) {
        let code = cwatchdog_start()
        guard code == 0 else { throw SpawnError(errno: code) }
        var ends: [(read: Int32, write: Int32)] = []
        defer { for end in ends.flatMap({ [$0.read, $0.write] }) where end >= 0 { close(end) } }
        for _ in 0..<3 {
            var pair: [Int32] = [-1, -1]
            guard pipe(&pair) == 0 else { throw SpawnError(errno: errno) }
            ends.append((pair[0], pair[1]))
        }
        identifier = try Self.spawn(words, variables, ends[0].read, ends[1].write, ends[2].write)
        Orphans.spare(identifier)
        for own in [ends[0].write, ends[1].read, ends[2].read] {
            _ = fcntl(own, F_SETFL, O_NONBLOCK)
        }
        input = Pipe(descriptor: ends[0].write)
        output = Pipe(descriptor: ends[1].read)
        errors = Pipe(descriptor: ends[2].read)
        (ends[0].write, ends[1].read, ends[2].read) = (-1, -1, -1)
        unsent = bytes[...]
        self.outputLimitBytes = outputLimitBytes
    }

    deinit {
        input.close()
        output.close()
        errors.close()
        guard ending == nil else { return }
        end()
        cwatchdog_remove(identifier)
        var status: Int32 = 0
        waitpid(identifier, &status, 0)
        Orphans.reap(after: identifier)
    }

    /// Descriptors to wait for before the next `advance`, besides SIGCHLD.
    var readable: [Int32] { [output.descriptor, errors.descriptor].compactMap { $0 } }
    var writable: [Int32] { unsent.isEmpty ? [] : [input.descriptor].compactMap { $0 } }

    /// Kills the process and its group.
    func end() { kill(-identifier, SIGKILL) }

    /// Writes its input and reads its output, as far as that is possible at once.
    ///
    /// - Returns: what it wrote to standard error.
    func advance() -> [UInt8] {
        writeInput()
        var status: Int32 = 0
        // Asked before the last read, so that no output is left behind.
        if ending == nil, waitpid(identifier, &status, WNOHANG) == identifier {
            cwatchdog_remove(identifier)
            ending = Ending(status: status)
            Orphans.reap(after: identifier)
        }
        let room = (outputLimitBytes ?? .max - 1) - outputBytes.count + 1
        outputBytes += Self.read(&output, atMost: min(room, Self.pieceBytes))
        if let outputLimitBytes, outputBytes.count > outputLimitBytes, !isOverflowing {
            isOverflowing = true
            output.close()
            end()
        }
        let complaint = Self.read(&errors, atMost: .max)
        errorBytes = (errorBytes + complaint).suffix(Self.errorLimitBytes)
        return complaint
    }

    /// Returns the output since the last call.
    func takeOutput() -> [UInt8] {
        defer { outputBytes = [] }
        return outputBytes
    }

    private func writeInput() {
        guard let descriptor = input.descriptor else { return }
        while !unsent.isEmpty {
            let count = unsent.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
            if count > 0 {
                unsent = unsent.dropFirst(count)
            } else if errno == EAGAIN {
                return
            } else if errno != EINTR {
                // A command need not read all of its input.
                unsent = []
            }
        }
        input.close()
    }

    private static func read(_ pipe: inout Pipe, atMost limit: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 64 << 10)
        while let descriptor = pipe.descriptor, bytes.count < limit {
            let count = Glibc.read(descriptor, &piece, min(piece.count, limit - bytes.count))
            if count > 0 {
                bytes += piece[..<count]
            } else if count < 0, errno == EINTR {
                continue
            } else {
                if count == 0 || errno != EAGAIN { pipe.close() }
                break
            }
        }
        return bytes
    }

    /// Writes a variable for the environment, with U+FFFD in place of NUL.
    ///
    /// A NUL would end the value, and so turn one member's name into another's.
    static func entry(_ name: String, _ value: String) -> String {
        let scalars = value.unicodeScalars.map { $0 == "\0" ? "\u{FFFD}" : $0 }
        return name + "=" + String(String.UnicodeScalarView(scalars))
    }

    /// Starts a process in a group of its own, with these three standard files.
    static func spawn(
        _ words: [String],
        _ variables: [String: String],
        _ input: Int32,
        _ output: Int32,
        _ errors: Int32
    ) throws(SpawnError) -> pid_t {
        let arguments: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) } + [nil]
        let environment: [UnsafeMutablePointer<CChar>?] =
            variables.map { strdup(entry($0.key, $0.value)) } + [nil]
        defer { for text in arguments + environment { free(text) } }
        let identifier: pid_t = cwatchdog_spawn(arguments, environment, [input, output, errors])
        guard identifier > 0 else { throw SpawnError(errno: -identifier) }
        return identifier
    }
}
