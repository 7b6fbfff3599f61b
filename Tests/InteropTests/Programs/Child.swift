// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Foundation
import Glibc
import TestThreads

/// A program started by a test: its output line by line, its input, its end.
///
/// Whoever starts one ends it: `Scene` does so when the test's closure returns or throws.
final class Child: Sendable {
    struct StartError: Error, CustomStringConvertible {
        let description: String
    }

    let pid: pid_t
    let name: String
    /// Lines of standard output, without their line feeds.
    let output = Journal<String>()
    /// Lines of standard error.
    let errors = Journal<String>()
    /// One element: the status as a shell tells it, 128 + n after signal n.
    let ending = Journal<Int32>()
    private let input: Int32
    private let writing = DispatchQueue(label: "child's input")

    /// `separator` ends what is a line of standard output.
    init(
        _ path: String,
        _ arguments: [String],
        name: String? = nil,
        separator: UInt8 = 0x0A
    ) throws {
        let pipes = try ChildPipes.spawn(path, arguments)
        pid = pipes.pid
        input = pipes.input
        self.name = name ?? String(path.split(separator: "/").last ?? "")
        Self.follow(pipes.output, into: output, separator)
        Self.follow(pipes.errors, into: errors, 0x0A)
        let ending = ending
        let pid = pid
        Thread.detachNewThread { ending.append(ProgramStarter.wait(for: pid)) }
    }

    deinit { close(input) }

    /// Writes to standard input without waiting, after what was written before; then closes it if
    /// asked.
    func write(_ bytes: [UInt8], closing: Bool = false) {
        let input = dup(input)
        writing.async {
            let quietly = Int32(MSG_NOSIGNAL)
            var offset = 0
            while offset < bytes.count {
                let sent = bytes.withUnsafeBytes {
                    send(input, $0.baseAddress! + offset, $0.count - offset, quietly)
                }
                guard sent > 0 else { break }
                offset += sent
            }
            if closing { shutdown(input, Int32(SHUT_WR)) }
            close(input)
        }
    }

    func signal(_ number: Int32) {
        if !hasEnded { kill(pid, number) }
    }

    var hasEnded: Bool { ending.count > 0 }

    /// The status, once the program has ended.
    func end(within limit: Duration) async throws -> Int32 {
        try await ending.first("\(name) to end", within: limit) { $0 }
    }

    private static func follow(
        _ descriptor: Int32,
        into journal: Journal<String>,
        _ separator: UInt8
    ) {
        Thread.detachNewThread {
            var rest: [UInt8] = []
            var buffer = [UInt8](repeating: 0, count: 65_536)
            while true {
                let count = uninterrupted { read(descriptor, &buffer, buffer.count) }
                guard count > 0 else { break }
                rest += buffer[..<count]
                while let end = rest.firstIndex(of: separator) {
                    journal.append(String(decoding: rest[..<end], as: UTF8.self))
                    rest.removeSubrange(...end)
                }
            }
            if !rest.isEmpty { journal.append(String(decoding: rest, as: UTF8.self)) }
            close(descriptor)
            journal.finish()
        }
    }
}

/// A started process and this side's ends of its three standard streams.
struct ChildPipes {
    let pid: pid_t
    let input: Int32
    let output: Int32
    let errors: Int32

    /// Starts `path` (looked up in PATH when it holds no slash).
    static func spawn(_ path: String, _ arguments: [String]) throws -> ChildPipes {
        var inputs: [Int32] = [-1, -1]
        var outputs: [Int32] = [-1, -1]
        var errorEnds: [Int32] = [-1, -1]
        // A socket, not a pipe, for the input: writing to a dead one must not raise SIGPIPE.
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &inputs) == 0,
            pipe(&outputs) == 0, pipe(&errorEnds) == 0
        else { throw Child.StartError(description: "no descriptors for \(path)") }
        let ours = [inputs[0], outputs[0], errorEnds[0]]
        let theirs = [inputs[1], outputs[1], errorEnds[1]]
        defer { for descriptor in theirs { close(descriptor) } }
        do {
            let pid = try ProgramStarter.shared.start(
                path,
                arguments,
                environment: ProcessInfo.processInfo.environment,
                streams: (theirs[0], theirs[1], theirs[2]),
                leadsGroup: false
            )
            return ChildPipes(pid: pid, input: ours[0], output: ours[1], errors: ours[2])
        } catch {
            for descriptor in ours { close(descriptor) }
            throw error
        }
    }
}

/// A program run to its end.
struct Command {
    let status: Int32
    let output: String
    let errors: String

    /// Runs it with `input` on standard input; it is killed when it takes longer than the limit.
    static func run(
        _ path: String,
        _ arguments: [String],
        input: [UInt8] = [],
        within limit: Duration = .seconds(30)
    ) async throws -> Command {
        let child = try Child(path, arguments)
        child.write(input, closing: true)
        do {
            let status = try await child.end(within: limit)
            return Command(
                status: status,
                output: try await text(of: child.output),
                errors: try await text(of: child.errors)
            )
        } catch {
            child.signal(9)
            throw error
        }
    }

    /// Everything a stream held, once its end was read.
    private static func text(of journal: Journal<String>) async throws -> String {
        try await journal.end(within: .seconds(10))
        return journal.elements().map { $0 + "\n" }.joined()
    }
}
