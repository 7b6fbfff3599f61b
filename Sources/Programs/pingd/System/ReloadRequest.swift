// SPDX-License-Identifier: Apache-2.0

import Glibc
import Reactor
import Terminal

/// A SIGHUP whose sender waits for the result: `pingd --reload PID`.
///
/// A service manager takes the exit code of its reload command for the result (systemd.service(5)).
/// The request and its answer are signals with a value (sigqueue(3)), so they need neither a file
/// nor a token. The reason of a failure does not fit into a signal, and goes ahead as a datagram.
struct ReloadRequest: Equatable, Sendable {
    /// The signal of the answer, which a process that does not wait for it ignores.
    private static let answerSignal: Int32 = SIGURG
    /// The numbers that a signal carries: one for the request, and one for each result.
    private static let (asking, reloaded, failed): (Int32, Int32, Int32) = (0x7069_6E67, 1, 2)
    /// The `si_code` of a signal that has a value.
    private static let queued = Int32(SI_QUEUE)
    private static let timeoutSeconds: Int = 30

    /// The process that waits.
    let sender: pid_t

    private var reasons: NotificationSocket {
        NotificationSocket(abstractName: "pingd-reload-\(sender)")
    }

    func answer(failure: String?) {
        if let failure { reasons.notify([failure]) }
        let value = sigval(sival_int: failure == nil ? Self.reloaded : Self.failed)
        _ = sigqueue(sender, Self.answerSignal, value)
    }

    /// Has the pingd with this process id reload, and waits for the result.
    ///
    /// Call this before a second thread starts, which could take the answer.
    static func send(to process: pid_t) throws(StartFailure) {
        try refuseOtherProgram(process)
        var isReloaded: Bool = false
        let reason: String? = try ReloadRequest(sender: getpid()).reasons.receive {
            () throws(StartFailure) in isReloaded = try ask(process)
        }
        guard !isReloaded else { return }
        throw .configuration(
            quoting: "the reload failed" + (reason.map { ": " + $0 } ?? "; the node's log says why")
        )
    }

    /// Returns whether the reload has succeeded.
    private static func ask(_ process: pid_t) throws(StartFailure) -> Bool {
        var signals = sigset_t()
        sigemptyset(&signals)
        sigaddset(&signals, answerSignal)
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        guard sigqueue(process, SIGHUP, sigval(sival_int: asking)) == 0 else {
            throw StartFailure(
                sentence: "cannot signal process \(process): \(SystemText.of(errno)); give the id "
                    + "of a pingd of this user (--reload)",
                exitStatus: .nobodyReached
            )
        }
        let end = ContinuousClock.now + .seconds(timeoutSeconds)
        while ContinuousClock.now < end {
            var info = siginfo_t()
            var second = timespec(tv_sec: 1, tv_nsec: 0)
            guard sigtimedwait(&signals, &info, &second) == answerSignal, info.si_code == queued,
                info._sifields._rt.si_pid == process
            else { continue }
            return info._sifields._rt.si_sigval.sival_int == reloaded
        }
        throw StartFailure(
            sentence: "process \(process) did not respond within \(timeoutSeconds) s; see its log "
                + "for the result",
            exitStatus: .nobodyReached
        )
    }

    /// Throws if the process has another name than this one: SIGHUP ends most programs.
    private static func refuseOtherProgram(_ process: pid_t) throws(StartFailure) {
        guard let other = name(of: process), other != name(of: getpid()) else { return }
        throw StartFailure(
            sentence: "process \(process) is not pingd; give the id of a pingd (--reload)",
            exitStatus: .nobodyReached
        )
    }

    /// `nil` if there is no such process, or it is hidden from this user.
    private static func name(of process: pid_t) -> [UInt8]? {
        let descriptor: Int32 = open("/proc/\(process)/comm", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 32)
        let count: Int = read(descriptor, &bytes, bytes.count)
        return count > 0 ? Array(bytes.prefix(count)) : nil
    }
}

extension ReloadRequest {
    /// `nil` for a signal whose sender does not wait.
    init?(_ signal: siginfo_t) {
        let details = signal._sifields._rt
        guard signal.si_code == Self.queued, details.si_sigval.sival_int == Self.asking,
            details.si_pid > 0
        else { return nil }
        sender = details.si_pid
    }
}

/// The reloads that were asked for and are not done.
///
/// A SIGHUP during a reload may be about a file that has been read already. So all of those get one
/// more reload, and its result.
struct ReloadQueue {
    /// Most senders that wait for one reload; further ones get no answer.
    private static let senderLimit: Int = 64

    /// The requests of the reload in progress; `nil` if there is no such reload.
    private var current: [ReloadRequest]?
    private var following: [ReloadRequest]?

    var isIdle: Bool { current == nil }

    /// Adds a SIGHUP, and returns whether its reload begins now.
    mutating func add(_ request: ReloadRequest?) -> Bool {
        let requests: [ReloadRequest] = request.map { [$0] } ?? []
        guard !isIdle else {
            current = requests
            return true
        }
        following = Array(((following ?? []) + requests).prefix(Self.senderLimit))
        return false
    }

    /// Ends the reload in progress, and returns its requests; the next begins unless `isIdle`.
    mutating func finish() -> [ReloadRequest] {
        defer { (current, following) = (following, nil) }
        return current ?? []
    }
}
