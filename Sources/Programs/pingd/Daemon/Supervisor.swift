// SPDX-License-Identifier: Apache-2.0

import Gateway
import Glibc
import Memberlist
import Reactor
import Synchronization

/// Notifies the service manager of the state of this process (sd_notify(3)).
struct Supervisor: Sendable {
    /// How often the manager must hear from the watchdog; `nil` if it has none.
    let watchdogPeriod: Duration?
    private let socket: NotificationSocket?

    /// Reads `NOTIFY_SOCKET`, `WATCHDOG_USEC` and `WATCHDOG_PID`; without a socket nothing is sent.
    init(_ environment: [String: String], process: Int32 = getpid()) {
        socket = NotificationSocket(environment)
        let supervised = environment["WATCHDOG_PID"].map { Int32($0) == process } ?? true
        let microseconds = environment["WATCHDOG_USEC"].flatMap { Int64($0) } ?? 0
        watchdogPeriod =
            socket != nil && supervised && microseconds > 0
            ? .microseconds(microseconds) : nil
    }

    var isThere: Bool { socket != nil }

    func ready(_ status: String) { notify(["READY=1", "STATUS=\(status)"]) }

    /// `MONOTONIC_USEC` shows the manager that this is the reload that it asked for.
    func reloading() {
        let now = SystemClock.nanoseconds(of: CLOCK_MONOTONIC) ?? 0
        notify(["RELOADING=1", "MONOTONIC_USEC=\(now / 1_000)"])
    }

    func stopping(_ status: String) { notify(["STOPPING=1", "STATUS=\(status)"]) }

    /// Keeps the unit's `TimeoutStopSec` from cutting a long shutdown short.
    func extendTimeout(by time: Duration) {
        notify(["EXTEND_TIMEOUT_USEC=\(time.components.seconds * 1_000_000)"])
    }

    func status(_ status: String) { notify(["STATUS=\(status)"]) }

    func alive() { notify(["WATCHDOG=1"]) }

    private func notify(_ lines: [String]) { socket?.notify(lines) }
}

/// Notifies the service manager as long as every working thread responds.
///
/// A plain timer would go on while the threads hang. So each round waits for a response of every
/// part, without a time limit: if one part hangs, the notifications stop, and the manager restarts
/// the process or does what else its unit says.
struct Watchdog: Sendable {
    /// How often the manager must be notified; the watchdog does it twice as often.
    let period: Duration
    /// Each waits until one part of the program responds, and returns whether that part is alive.
    let parts: [@Sendable () async -> Bool]
    let notify: @Sendable () -> Void

    /// Runs until its task is cancelled.
    func run() async {
        while !Task.isCancelled {
            var isAlive = true
            for part in parts where isAlive { isAlive = await part() }
            if isAlive { notify() }
            try? await Task.sleep(for: period / 2)
        }
    }
}

/// Asks the service manager for the time of a stop, a little at a time, while all threads respond.
///
/// `STOPPING=1` ends the manager's watchdog. If the stop asked for all its time at once, a process
/// that hangs would keep its clients waiting for minutes.
final class StopTime: Sendable {
    /// What each request asks for; the packaged unit allows as much without one.
    private static let step: Duration = .seconds(20)

    private let total: Duration
    private let end: Mutex<ContinuousClock.Instant>

    init(_ total: Duration) {
        self.total = total
        end = Mutex(.now + total)
    }

    /// Gives the stop its whole time again, because it makes progress.
    @Sendable func renew() { end.withLock { $0 = .now + total } }

    /// Runs until its task is cancelled.
    func request(from supervisor: Supervisor, while parts: [@Sendable () async -> Bool]) async {
        await Watchdog(period: Self.step / 2, parts: parts) { [self] in
            if .now < end.withLock(\.self) { supervisor.extendTimeout(by: Self.step) }
        }.run()
    }
}

extension Gateway {
    /// Returns true when each HTTP thread has responded.
    @Sendable func isAlive() async -> Bool {
        await turned()
        return true
    }
}

extension Daemon {
    /// How often the status is compared with the one that the manager has.
    private static let statusInterval = Duration.seconds(10)

    /// The line that `systemctl status` shows.
    func status(of node: Node) -> String {
        let members = node.snapshot.members
        let alive = members.count { $0.state == .alive }
        return "\(configuration.node.name): \(alive) of \(members.count) members alive"
    }

    /// Starts the tasks that notify the service manager, if there is one.
    ///
    /// `isAlive` waits until the source of the members responds.
    func supervise(
        _ gateway: Gateway,
        status: @escaping @Sendable () -> String,
        isAlive: @escaping @Sendable () async -> Bool
    ) -> [Task<Void, Never>] {
        guard supervisor.isThere else { return [] }
        var tasks = [Task { await notify(of: status) }]
        if let period = supervisor.watchdogPeriod {
            let watchdog = Watchdog(
                period: period,
                parts: [isAlive, gateway.isAlive],
                notify: { supervisor.alive() }
            )
            tasks.append(Task { await watchdog.run() })
        }
        return tasks
    }

    private func notify(of status: () -> String) async {
        var last = status()
        while !Task.isCancelled {
            try? await Task.sleep(for: Self.statusInterval)
            let present = status()
            if present != last, !Task.isCancelled { supervisor.status(present) }
            last = present
        }
    }
}
