// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The work that filters may still cause; a unit takes a few nanoseconds.
///
/// Filters come from the network and run on the node's thread. Their size says little about their
/// cost, so the code that compiles and applies them counts its steps here.
struct WorkBudget: Equatable, Sendable {
    private(set) var remaining: Int

    init(_ units: Int) { remaining = units }

    mutating func spend(_ units: Int) throws(DropReason) {
        guard units <= remaining else { throw .filterLimit }
        remaining -= units
    }
}

/// Shares out the work for the filters of received queries.
///
/// Each query has units of its own, in proportion to its bytes, which suffice for an ordinary
/// filter. It takes the rest from a reserve that all queries of a second share. So a flood of
/// expensive queries neither occupies the node nor silences it for ordinary ones.
struct FilterAllowance: Equatable, Sendable {
    private var second: Int64 = .min
    private var reserve = 0

    /// Runs `work` with the budget for a query of that size.
    mutating func grant(
        bytes: Int,
        at now: Instant,
        to work: (inout WorkBudget) throws(DropReason) -> Bool
    ) throws(DropReason) -> Bool {
        let present = now.nanoseconds / 1_000_000_000
        if present != second { (second, reserve) = (present, SerfLimits.filterWorkPerSecond) }
        var budget = WorkBudget(bytes * SerfLimits.filterWorkPerByte + reserve)
        defer { reserve = min(reserve, budget.remaining) }
        return try work(&budget)
    }
}
