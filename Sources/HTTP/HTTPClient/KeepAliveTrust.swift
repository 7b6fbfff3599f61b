// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Decides whether an upstream's connections are used again.
///
/// Some servers, such as uWSGI, close after each response without saying so. A request that is sent
/// before the close arrives is lost, and a POST cannot be repeated. So early closes build up doubt,
/// and each connection that serves again takes a little of it away. With too much doubt, every
/// request gets a new connection. One at a time is then left open, only to see whether it lasts.
struct KeepAliveTrust {
    /// A close within this time after a response is no idle timeout.
    static let earlyTime: Duration = .milliseconds(500)
    /// The doubt of one early close; a reuse takes away one.
    private static let weight: Int = 10
    /// Three closes, because a restart of the application closes connections too.
    private static let limit: Int = 3 * weight
    /// Connections in a row that must last before others are used again.
    private static let trials: Int = 60

    /// An upstream that has never kept a connection gets no second chance.
    private var doubt: Int = limit - weight
    private var lastClose: Instant?
    private var missingTrials: Int = 0

    var reuses: Bool { missingTrials == 0 }

    mutating func noteReuse() { if doubt > 0 { doubt -= 1 } }

    /// Connections that were open at the last such close count as one with it.
    mutating func noteEarlyClose(ofConnectionFrom start: Instant, at now: Instant) {
        guard lastClose.map({ $0 <= start }) ?? true else { return }
        lastClose = now
        doubt = min(doubt + Self.weight, Self.limit)
        if doubt == Self.limit { missingTrials = Self.trials }
    }

    /// Notes a connection that has stayed open for `earlyTime`.
    mutating func notePassedTrial() { if missingTrials > 0 { missingTrials -= 1 } }
}
