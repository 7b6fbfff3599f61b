// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Synchronization

/// Starts the programs of all tests, on a thread with a table of descriptors of its own.
///
/// A new process has a copy of every descriptor in its parent's table until it runs its program. In
/// that time, a socket that another test has closed would still listen, hold its port, or
/// acknowledge data. This thread's table has only the three streams of the next program.
final class ProgramStarter: Sendable {
    /// The descriptors that become a program's standard streams.
    typealias Streams = (input: Int32, output: Int32, errors: Int32)

    static let shared = ProgramStarter()

    private struct Launch {
        let words: [String]
        let environment: [String: String]
    }

    /// The tests' end of the socket pair on which streams go to the thread; locked for one start.
    private let channel: Mutex<Int32>
    private let launch = Mutex<Launch?>(nil)
    private let outcome = Mutex<Result<Int32, TestFailure>?>(nil)
    private let isDone = DispatchSemaphore(value: 0)

    private init() {
        var ends: [Int32] = [-1, -1]
        let kind = Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue)
        precondition(socketpair(AF_UNIX, kind, 0, &ends) == 0, "socketpair: errno \(errno)")
        channel = Mutex(ends[0])
        Thread.detachNewThread { [self, end = ends[1]] in serve(end) }
        isDone.wait()
    }

    /// Starts `path`, which is looked up in PATH if it has no slash.
    ///
    /// The caller still owns `streams`.
    func start(
        _ path: String,
        _ arguments: [String],
        environment: [String: String],
        streams: Streams
    ) throws -> Int32 {
        let next = Launch(words: [path] + arguments, environment: environment)
        return try channel.withLock { channel in
            launch.withLock { $0 = next }
            var rights = Rights(streams)
            guard rights.transfer({ sendmsg(channel, $0, 0) }) else {
                throw TestFailure("\(path): its streams: errno \(errno)")
            }
            isDone.wait()
            return try outcome.withLock { $0.take()! }.get()
        }
    }

    /// Waits for a program's end; returns the status as a shell does, 128 + n after signal n.
    static func wait(for process: Int32) -> Int32 {
        var status: Int32 = 0
        let ended = uninterrupted { waitpid(process, &status, 0) }
        precondition(ended == process, "waitpid: errno \(errno)")
        let signal = status & 0x7F
        return signal == 0 ? (status >> 8) & 0xFF : 128 + signal
    }

    private func serve(_ channel: Int32) {
        Self.leaveSharedTable(keeping: channel)
        isDone.signal()
        while true {
            var rights = Rights((-1, -1, -1))
            guard rights.transfer({ recvmsg(channel, $0, Int32(MSG_CMSG_CLOEXEC)) }) else {
                preconditionFailure("recvmsg: errno \(errno)")
            }
            let streams = [rights.streams.input, rights.streams.output, rights.streams.errors]
            let started = Self.spawn(launch.withLock { $0.take()! }, streams)
            for stream in streams { close(stream) }
            outcome.withLock { $0 = started }
            isDone.signal()
        }
    }

    /// Gives this thread a table with `channel` alone.
    ///
    /// The table stays shared before Linux 5.9 and glibc 2.34. Swift does not import `close_range`.
    private static func leaveSharedTable(keeping channel: Int32) {
        typealias CloseRange = @convention(c) (UInt32, UInt32, Int32) -> Int32
        guard let symbol = dlsym(nil, "close_range") else { return }
        let closeRange = unsafeBitCast(symbol, to: CloseRange.self)
        let unshare: Int32 = 2
        guard closeRange(UInt32(channel) + 1, .max, unshare) == 0 else { return }
        _ = closeRange(0, UInt32(channel) - 1, 0)
    }

    private static func spawn(_ launch: Launch, _ streams: [Int32]) -> Result<Int32, TestFailure> {
        var actions = posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        let words = launch.words.map { strdup($0) } + [nil]
        let variables = launch.environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
            for text in words + variables { free(text) }
        }
        for (number, stream) in streams.enumerated() {
            posix_spawn_file_actions_adddup2(&actions, stream, Int32(number))
        }
        // A program would inherit the signals that the tests block or ignore.
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        sigfillset(&signals)
        posix_spawnattr_setsigdefault(&attributes, &signals)
        let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF
        posix_spawnattr_setflags(&attributes, Int16(flags))
        var process: Int32 = 0
        let code = posix_spawnp(&process, launch.words[0], &actions, &attributes, words, variables)
        guard code == 0 else {
            let reason = String(cString: strerror(code))
            return .failure(TestFailure("\(launch.words[0]): \(reason)"))
        }
        return .success(process)
    }
}

/// The control message that passes three descriptors (`SCM_RIGHTS` in unix(7)).
private struct Rights {
    private var header = cmsghdr()
    var streams: ProgramStarter.Streams

    init(_ streams: ProgramStarter.Streams) {
        self.streams = streams
        header.cmsg_len = MemoryLayout<Self>.size
        header.cmsg_level = SOL_SOCKET
        header.cmsg_type = Int32(SCM_RIGHTS)
    }

    /// Has `call` send or receive this message, together with one byte.
    mutating func transfer(_ call: (UnsafeMutablePointer<msghdr>) -> Int) -> Bool {
        var byte: UInt8 = 0
        return withUnsafeMutableBytes(of: &self) { control in
            withUnsafeMutablePointer(to: &byte) { byte in
                var vector = iovec(iov_base: byte, iov_len: 1)
                return withUnsafeMutablePointer(to: &vector) { vector in
                    var message = msghdr()
                    (message.msg_iov, message.msg_iovlen) = (vector, 1)
                    message.msg_control = control.baseAddress
                    message.msg_controllen = control.count
                    return uninterrupted { call(&message) } == 1
                }
            }
        }
    }
}
