// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import GatewayRequests
import Glibc
import JobQueue
import Reactor
import Synchronization

/// What waits for the next transaction of a `JobDriver`, and who waits for its outputs.
struct HolderMailbox: Sendable {
    /// Another member's request for jobs.
    struct Leaser: Equatable, Sendable {
        let member: String
        let queue: String
        let waits: Bool
    }

    /// Bytes of the inputs of one transaction; a single input may have more.
    private static let stepBytes: Int = 2 << 20

    private(set) var run: UInt64
    private(set) var health = DiskHealth()
    /// By their tickets.
    var waiters = WaiterTable<Holder.Output>()
    var leasers: [Holder.Ticket: Leaser] = [:]
    var isWorking: Bool = false
    /// Whether another transaction must follow, also without inputs.
    var isWoken: Bool = false
    /// Whether the last transaction has left nothing that a change of the members affects.
    var isIdle: Bool = false
    /// True also while that is not known.
    var hasJobs: Bool = true
    var isRetired: Bool = false
    /// Whether the journal still reads all jobs after the start; a million keys take seconds.
    var isCounting: Bool = true
    /// Whether the last transaction has failed for lack of room.
    var isDiskFull: Bool = false
    private var inputs: Deque<Holder.Input> = []
    /// The inputs that the holder of the next run must get too.
    private var lasting: [Holder.Input] = []

    init(run: UInt64) { self.run = run }

    /// Returns whether a transaction must begin; `nil` if the input is refused.
    mutating func post(_ input: Holder.Input?, in run: UInt64?) -> Bool? {
        switch input {
        case .stop(let refusesAll): lasting.append(.stop(refusesAll: refusesAll))
        case .undelivered(let tokens) where health.isStopped: inputs.append(.undelivered(tokens))
        default: break
        }
        guard !health.isStopped, run ?? self.run == self.run else { return nil }
        if let input { inputs.append(input) } else { isWoken = true }
        return !exchange(&isWorking, with: true)
    }

    /// Notes the member whose request follows, which needs no transaction of its own.
    mutating func sight(_ member: String) { inputs.append(.sighting(of: member)) }

    /// The holder must know this before it takes the requests that have waited meanwhile.
    mutating func noteDelayedCalls() { inputs.prepend(.returned) }

    /// Returns whether a transaction must begin; a stopped holder makes one to try its disk.
    mutating func wake() -> Bool {
        guard !health.isStopped || !isRetired else { return false }
        isWoken = true
        return !exchange(&isWorking, with: true)
    }

    /// Ends a transaction, and returns whether another must begin.
    mutating func continues(withInputs: Bool) -> Bool {
        isWorking = isWoken || withInputs && !inputs.isEmpty && !health.isStopped
        return isWorking
    }

    /// `nil` while the holder is stopped.
    mutating func takeInputs() -> [Holder.Input]? {
        guard !health.isStopped else { return nil }
        var taken: [Holder.Input] = []
        var bytes = 0
        while bytes < Self.stepBytes, let input = inputs.popFirst() {
            if case .request(let request, _) = input { bytes += request.size }
            if case .call(let call, _, _) = input { bytes += call.size }
            taken.append(input)
        }
        return taken
    }

    /// Begins a new run when a stop ends, or to exceed `higherRun`; true if inputs were dropped.
    mutating func changeHealth(above higherRun: UInt64?, _ change: (inout DiskHealth) -> Void)
        -> Bool
    {
        let wasStopped: Bool = health.isStopped
        change(&health)
        guard health.isStopped != wasStopped || higherRun != nil && !wasStopped else {
            return false
        }
        inputs.removeAll { if case .undelivered = $0 { false } else { true } }
        if !health.isStopped {
            let clock = UInt64(max(0, UnixTime.now.milliseconds))
            run = max(clock, max(run, higherRun ?? 0) + 1)
            inputs += lasting
            isWoken = true
        }
        return true
    }
}

/// Notices a transaction that waits for the disk for a whole step.
///
/// The journal's thread then uses no processor time, unlike one that has much to do.
final class DiskWatchdog: Sendable {
    private struct State: Sendable {
        /// Since when the transaction has made no progress; `nil` between two.
        var start: Instant?
        var clock: clockid_t?
        /// The thread's processor time at the last look, and when that was.
        var look: (time: Instant, used: Duration)?
    }

    private static let lookPause: Duration = QueueBudget.step / 5
    /// Less processor time than this between two looks is no work.
    private static let idleTime: Duration = lookPause / 200

    private let state = Mutex(State())
    private let alarm = Alarm()

    /// Call this on the journal's thread.
    func noteThread() {
        var clock = clockid_t()
        guard pthread_getcpuclockid(pthread_self(), &clock) == 0 else { return }
        state.withLock { $0.clock = clock }
    }

    /// - `whenHanging`: runs again and again until the transaction ends.
    func begin(at now: Instant, whenHanging: @escaping @Sendable () -> Void) {
        state.withLock { $0.start = now }
        look(after: now, whenHanging)
    }

    func end() { state.withLock { $0.start = nil } }

    private func look(after time: Instant, _ whenHanging: @escaping @Sendable () -> Void) {
        alarm.set(to: time + Self.lookPause) { [weak self] in
            guard let self else { return }
            let now: Instant = MonotonicClock.now
            guard let hangs = state.withLock({ Self.judge(&$0, at: now) }) else { return }
            if hangs { whenHanging() }
            look(after: now, whenHanging)
        }
    }

    /// Returns whether the transaction hangs; `nil` without one.
    private static func judge(_ state: inout State, at now: Instant) -> Bool? {
        guard let start = state.start else { return nil }
        var time = timespec()
        if let clock = state.clock { clock_gettime(clock, &time) }
        let used: Duration = .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
        let former = exchange(&state.look, with: (now, used))
        // After a freeze of the whole process, the disk has not had its chance yet.
        guard let former, now - former.time < lookPause * 3, used - former.used < idleTime else {
            if let former, former.time >= start { state.start = now }
            return false
        }
        return now - start >= QueueBudget.step
    }
}
