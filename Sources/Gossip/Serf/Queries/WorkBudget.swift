// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The work that filters may still cause; a unit takes a few nanoseconds.
///
/// Filters come from the network and run on the gossip thread. Their size says little about their
/// cost, so the code that compiles and applies them counts its steps here.
struct WorkBudget: Equatable, Sendable {
    private(set) var remaining: Int

    init(_ units: Int) { remaining = units }

    mutating func spend(_ units: Int) throws(DropReason) {
        guard units <= remaining else { throw .filterLimit }
        remaining -= units
    }
}

/// Units that are renewed each second; what is left of a second is lost.
struct Allowance: Equatable, Sendable {
    private let perSecond: Int
    private var second: Int64 = .min
    private var remaining = 0

    init(perSecond: Int) { self.perSecond = perSecond }

    /// Takes one unit; `false` if this second's units are spent.
    mutating func take(at now: Instant) -> Bool {
        renew(at: now)
        guard remaining > 0 else { return false }
        remaining -= 1
        return true
    }

    /// Runs `work` with `own` units, and after those with the rest of this second's units.
    mutating func grant(
        own: Int,
        at now: Instant,
        to work: (inout WorkBudget) throws(DropReason) -> Bool
    ) throws(DropReason) -> Bool {
        renew(at: now)
        var budget = WorkBudget(own + remaining)
        defer { remaining = min(remaining, budget.remaining) }
        return try work(&budget)
    }

    private mutating func renew(at now: Instant) {
        let present = now.nanoseconds / 1_000_000_000
        if present != second { (second, remaining) = (present, perSecond) }
    }
}
