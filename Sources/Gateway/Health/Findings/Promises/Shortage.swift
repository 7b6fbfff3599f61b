// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// A site, a service or a group that has too few members, and how urgent that is.
///
/// Its time counts from the end that has made it short. For example, a shop has moved away from one
/// of three hosts long ago. When a second host restarts, the shortage is seconds old.
struct Shortage: Sendable {
    /// How long a stop may last before it is a warning: enough for an upgrade or a reboot.
    private static let restartTime: Duration = .seconds(120)

    /// Like `the site a.test has only web1 left`.
    let words: String
    let severity: Severity
    /// Whether no member is left.
    let isTotal: Bool

    /// `ends` are when the members that are expected back have ceased to serve.
    ///
    /// Times are milliseconds since 1970. Retired members are not expected back.
    init(_ words: String, serving: Int, of wanted: Int, ends: [Int64], at now: Int64) {
        self.words = words
        isTotal = serving == 0
        let newest: [Int64] = ends.sorted(by: >)
        func lasts(since end: Int64?) -> Bool { end.map { Self.isOverdue($0, at: now) } ?? true }
        severity =
            if isTotal, lasts(since: newest.first) {
                .error
            } else {
                lasts(since: newest.prefix(wanted - serving).last) ? .warning : .note
            }
    }

    /// The shortage of a site or a service; `nil` if two members are left.
    init?(of thing: String, left: [String], ends: [Int64], at now: Int64) {
        guard left.count < 2 else { return nil }
        let words: String = "\(thing) has \(Self.words(left: left))"
        self.init(words, serving: left.count, of: 2, ends: ends, at: now)
    }

    static func isOverdue(_ end: Int64, at now: Int64) -> Bool {
        .milliseconds(now - end) >= restartTime
    }

    static func words(left: [String]) -> String {
        "\(left.first.map { "only \($0)" } ?? "no member") left"
    }
}
