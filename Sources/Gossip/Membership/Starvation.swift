// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Notices that this process gets too little CPU time: its timers fire late again and again.
///
/// Every member pays for a suspicion with CPU time. Where members share a machine, false ones
/// therefore cause further ones, without end. So a starved node probes a silent member several
/// times before it accuses (protocol §11.3).
struct Starvation: Sendable {
    /// A timer that fires this much after its time is late.
    private static let lateness: Duration = .milliseconds(250)
    /// A node is starved after this many late timers, each within `memory` of the one before.
    private static let lateTimers: Int = 3
    private static let memory: Duration = .seconds(15)

    private var count: Int = 0
    private var lastLate: Instant = .origin

    mutating func noteTimer(due: Instant, at now: Instant) {
        guard now - due > Self.lateness else { return }
        count = now - lastLate > Self.memory ? 1 : min(count + 1, Self.lateTimers)
        lastLate = now
    }

    func holds(at now: Instant) -> Bool {
        count == Self.lateTimers && now - lastLate <= Self.memory
    }
}
