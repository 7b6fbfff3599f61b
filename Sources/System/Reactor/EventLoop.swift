// SPDX-License-Identifier: Apache-2.0

import CLinux
package import Determinism
import Glibc
import HeapModule

/// Runs everything that happens on one thread: descriptors, deadlines, and jobs from other threads.
///
/// Each turn handles ready descriptors, then due deadlines, then jobs, then the actions put off to
/// the end of the turn, and waits. Not `Sendable`: the loop and its objects stay on their thread.
/// Other threads reach it through `remote`.
package final class EventLoop {
    /// The moment this turn began; read from the clock once per turn.
    package private(set) var now: Instant
    package let remote: LoopRemote

    /// The main object of the thread, which jobs from other threads cannot capture.
    package var resident: AnyObject?
    /// Whether other loops are woken at the end of a turn (`LateWakes`), for threads that never
    /// block; set it before `run()`.
    package var gathersWakes = false

    @usableFromInline var guests: [any LoopGuest] = []
    private var poller: Poller
    /// Indexed by descriptor.
    private var registrations: [Registration?] = []
    private var generation: UInt32 = 0
    private var deadlines = Heap<Deadline>()
    private var actions: [UInt64: Action] = [:]
    private var lastTimer: UInt64 = 0
    private var endOfTurn: [TurnAction] = []
    /// The storage of the last `endOfTurn`, so that no turn allocates one.
    private var spareEndOfTurn: [TurnAction] = []
    var addresses = AddressTable()
    let wakes = LateWakes()
    private var isStopped = false

    private struct Registration {
        let generation: UInt32
        var handler: any ReadinessHandler
    }

    private enum Action {
        case run(() -> Void)
        case call(any DeadlineHandler)
    }

    private enum TurnAction {
        case run(() -> Void)
        case call(any TurnHandler)
    }

    private struct Deadline: Comparable {
        let instant: Instant
        let timer: UInt64

        static func < (a: Self, b: Self) -> Bool {
            (a.instant, a.timer) < (b.instant, b.timer)
        }
    }

    /// `poller` must come from `poller(for: remote)`.
    init(remote: LoopRemote, poller: consuming Poller) {
        self.poller = poller
        self.remote = remote
        now = MonotonicClock.now
    }

    /// Makes the poller of a future loop, before its thread exists: if the system is out of
    /// descriptors, the caller that wants the loop gets the error.
    static func poller(for remote: LoopRemote) throws(Errno) -> Poller {
        let poller = try Poller()
        try poller.add(remote.wakeNumber, [.read, .onChange], token: mailboxToken)
        return poller
    }

    private static let mailboxToken = UInt64.max

    /// The loop that runs on the calling thread.
    package static var current: EventLoop? {
        clinux_thread_pointer().map { Unmanaged.fromOpaque($0).takeUnretainedValue() }
    }

    // MARK: Guests

    /// Keeps an object beside the `resident`, at most one of each class.
    package func host(_ guest: any LoopGuest) { guests.append(guest) }

    @inlinable
    package func guest<Guest: LoopGuest>(_ kind: Guest.Type) -> Guest? {
        for guest in guests where type(of: guest) == kind { return unsafeDowncast(guest, to: kind) }
        return nil
    }

    // MARK: Descriptors

    /// Watches `number`, which the caller owns, until `deregister`.
    package func register(
        _ number: Int32,
        for interest: Interest,
        handler: any ReadinessHandler
    ) throws(Errno) {
        generation &+= 1
        try poller.add(number, interest, token: token(number, generation))
        let index = Int(number)
        if index >= registrations.count {
            registrations.append(
                contentsOf: repeatElement(nil, count: index + 1 - registrations.count)
            )
        }
        precondition(registrations[index] == nil, "descriptor \(number) is registered twice")
        registrations[index] = Registration(generation: generation, handler: handler)
    }

    package func modify(_ number: Int32, for interest: Interest) throws(Errno) {
        guard let registration = registrations[Int(number)] else {
            preconditionFailure("descriptor \(number) is not registered")
        }
        try poller.modify(number, interest, token: token(number, registration.generation))
    }

    /// Gives the events of a watched descriptor to another handler.
    package func replaceHandler(of number: Int32, by handler: any ReadinessHandler) {
        registrations[Int(number)]?.handler = handler
    }

    /// Ends the watch; call this before closing the descriptor.
    package func deregister(_ number: Int32) {
        guard Int(number) < registrations.count, registrations[Int(number)] != nil else { return }
        registrations[Int(number)] = nil
        // `systemCall` stops at an unknown descriptor, which is a bug; nothing else can be done.
        _ = try? poller.remove(number)
    }

    private func token(_ number: Int32, _ generation: UInt32) -> UInt64 {
        UInt64(generation) << 32 | UInt64(UInt32(bitPattern: number))
    }

    // MARK: Deadlines

    /// Runs `action` in the first turn at or after `instant`.
    @discardableResult
    package func schedule(at instant: Instant, _ action: @escaping () -> Void) -> TimerID {
        schedule(at: instant, .run(action))
    }

    /// Calls `handler` in the first turn at or after `instant`, and retains it until then.
    ///
    /// Saves the allocation of a closure, for objects that exist by the thousand.
    package func schedule(at instant: Instant, for handler: any DeadlineHandler) -> TimerID {
        schedule(at: instant, .call(handler))
    }

    private func schedule(at instant: Instant, _ action: Action) -> TimerID {
        lastTimer += 1
        actions[lastTimer] = action
        deadlines.insert(Deadline(instant: instant, timer: lastTimer))
        return TimerID(number: lastTimer)
    }

    /// Cancels a scheduled action; does nothing if it has run.
    package func cancel(_ timer: TimerID) {
        guard actions.removeValue(forKey: timer.number) != nil else { return }
        // Cancelled deadlines stay in the heap until they are due, or are too many.
        guard deadlines.count > 64, deadlines.count > 2 * actions.count else { return }
        deadlines = Heap(deadlines.unordered.filter { actions[$0.timer] != nil })
    }

    /// Runs `action` once, after the other work of this turn and before the loop waits.
    package func atEndOfTurn(_ action: @escaping () -> Void) { endOfTurn.append(.run(action)) }

    /// The same without the allocation of a closure; retains `handler` until then.
    package func atEndOfTurn(for handler: any TurnHandler) { endOfTurn.append(.call(handler)) }

    /// Ends `run()` after this turn.
    package func stop() { isStopped = true }

    // MARK: Turns

    func run() throws(Errno) {
        clinux_set_thread_pointer(Unmanaged.passUnretained(self).toOpaque())
        // Actions from before the first turn may be the only ones that ever wake the loop.
        if !isStopped { finishTurn() }
        while !isStopped {
            wakes.wake()
            let ready = try poller.wait(remote.prepareToWait() ? timeUntilNextDeadline : .zero)
            remote.hasWoken()
            now = MonotonicClock.now
            for index in 0..<ready {
                let (token, readiness) = poller.ready(at: index)
                if token != Self.mailboxToken { dispatch(token, readiness) }
            }
            runDueActions()
            for job in remote.takeJobs() { job(self) }
            // Other loops begin their jobs while this one writes.
            wakes.wake()
            finishTurn()
        }
        clinux_set_thread_pointer(nil)
        wakes.wake()
        // Other threads may have queued more since this turn took its jobs.
        for job in remote.refuseJobs() { job(self) }
        for guest in guests { guest.loopEnds() }
        finishTurn()
        guests = []
        resident = nil
        withExtendedLifetime(exchange(&addresses, with: AddressTable())) {}
        registrations = []
        actions = [:]
        remote.close()
    }

    private func finishTurn() {
        while !endOfTurn.isEmpty {
            var actions: [TurnAction] = exchange(&spareEndOfTurn, with: [])
            swap(&actions, &endOfTurn)
            for action in actions {
                switch action {
                case .run(let action): action()
                case .call(let handler): handler.turnEnds()
                }
            }
            actions.removeAll(keepingCapacity: true)
            spareEndOfTurn = actions
        }
    }

    private var timeUntilNextDeadline: Duration? {
        guard let next = deadlines.min else { return nil }
        return max(.zero, next.instant - MonotonicClock.now)
    }

    private func dispatch(_ token: UInt64, _ readiness: Readiness) {
        let index = Int(UInt32(truncatingIfNeeded: token))
        // An earlier event of this turn may have closed the descriptor, and its number may belong
        // to a new one: the generation tells the two apart.
        guard index < registrations.count, let registration = registrations[index],
            registration.generation == UInt32(truncatingIfNeeded: token >> 32)
        else { return }
        registration.handler.ready(readiness)
    }

    private func runDueActions() {
        // An action that schedules another for `now` would keep the turn from ending: timers above
        // `last` wait for the next turn.
        let last = lastTimer
        while let next = deadlines.min, next.instant <= now, next.timer <= last {
            deadlines.removeMin()
            switch actions.removeValue(forKey: next.timer) {
            case .run(let action): action()
            case .call(let handler): handler.deadlineHasCome()
            case nil: break
            }
        }
    }
}

/// State on a loop that another part of the program has started, and will end.
package protocol LoopGuest: AnyObject {
    /// Closes what the guest has open; no job runs after this.
    func loopEnds()
}

/// Receives the readiness of the descriptors that it was registered for.
package protocol ReadinessHandler: AnyObject {
    func ready(_ readiness: Readiness)
}

/// Called at the instant that it was scheduled for.
package protocol DeadlineHandler: AnyObject {
    func deadlineHasCome()
}

/// Called at the end of the turn in which it was scheduled.
package protocol TurnHandler: AnyObject {
    func turnEnds()
}

/// Identifies a scheduled action, to cancel it.
package struct TimerID: Hashable, Sendable {
    fileprivate let number: UInt64
}
