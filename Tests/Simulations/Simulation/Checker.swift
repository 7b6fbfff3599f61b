// SPDX-License-Identifier: Apache-2.0

package import Determinism
import Membership
import Wire

/// Checks the rules that must hold after every event, whatever goes wrong.
///
/// `Participant.checkInvariants` checks one participant from within. This type follows what each
/// node reports of others:
/// - An incarnation never falls. A member that was dead, left or suspect only comes back with a
///   higher one.
/// - No node sees an incarnation that its owner has never used.
/// - Changes come in an order that makes sense: no member dies that has not joined.
/// - No node sees itself suspect or dead.
/// - Without faults no member is suspected.
/// - No packet is too long, and no queue holds more broadcasts than there are names.
package struct Checker: Sendable {
    /// The last change of one node that another has reported.
    private struct Sighting: Sendable {
        var incarnation: Incarnation
        var kind: ObservedChange.Kind
    }

    /// The violated rules; a run ends at the first.
    package private(set) var violations: [Violation] = []
    private let settings: ClusterSettings
    /// By observer, then by subject.
    private var sightings: [[Int: Sighting]]
    /// The highest incarnation that each node has used in any of its lives.
    private var incarnations: [Incarnation]

    init(_ settings: ClusterSettings) {
        self.settings = settings
        sightings = Array(repeating: [:], count: settings.followsViews ? settings.nodes : 0)
        incarnations = Array(repeating: 0, count: settings.nodes)
    }

    package mutating func fail(_ node: Int, at now: Instant, _ sentence: String) {
        violations.append(Violation(at: now, node: node, sentence: sentence))
    }

    /// Forgets what a node has reported before its restart.
    mutating func start(_ node: Int) {
        if settings.followsViews { sightings[node] = [:] }
    }

    mutating func checkPacket(ofBytes bytes: Int, from node: Int, at now: Instant) {
        guard bytes > settings.membership.udpBufferSize else { return }
        fail(node, at: now, "a packet has \(bytes) bytes")
    }

    /// Checks a node after a call into its participant.
    mutating func check(_ process: SimulatedNode, _ node: Int, at now: Instant) {
        recordIncarnation(process.participant.incarnation, of: node)
        let broadcasts = process.participant.queuedBroadcasts
        // There is at most one broadcast for each name.
        if broadcasts > settings.nodes { fail(node, at: now, "\(broadcasts) broadcasts wait") }
        let members = process.participant.memberCount
        if members > settings.nodes { fail(node, at: now, "\(members) members are known") }
    }

    /// Whether `node` is known to have used an incarnation as high as this one.
    func knows(_ incarnation: Incarnation, of node: Int) -> Bool {
        incarnation <= incarnations[node]
    }

    mutating func recordIncarnation(_ incarnation: Incarnation, of node: Int) {
        incarnations[node] = max(incarnations[node], incarnation)
    }

    /// Checks a change that `node` reports.
    mutating func check(
        _ kind: ObservedChange.Kind,
        of subject: Int,
        _ incarnation: Incarnation,
        by node: Int,
        at now: Instant
    ) {
        if incarnation > incarnations[subject] {
            fail(
                node,
                at: now,
                "node\(subject) is \(kind) with incarnation \(incarnation.rawValue), and never"
                    + " had one above \(incarnations[subject].rawValue)"
            )
        }
        if settings.isFaultless, kind == .suspected || kind == .died {
            fail(node, at: now, "node\(subject) is \(kind), and nothing is wrong")
        }
        if subject == node, kind == .suspected || kind == .died {
            fail(node, at: now, "it sees itself \(kind)")
        }
        guard settings.followsViews else { return }
        follow(kind, of: subject, incarnation, by: node, at: now)
    }

    private mutating func follow(
        _ kind: ObservedChange.Kind,
        of subject: Int,
        _ incarnation: Incarnation,
        by node: Int,
        at now: Instant
    ) {
        let last = sightings[node][subject]
        if !Self.follows(kind, last?.kind) {
            let before = last.map { "\($0.kind)" } ?? "unknown"
            fail(node, at: now, "node\(subject) is \(kind) after being \(before)")
        }
        guard kind != .forgotten else {
            sightings[node][subject] = nil
            return
        }
        if let last,
            incarnation < last.incarnation
                || incarnation == last.incarnation && Self.needsHigher(kind, last.kind)
        {
            fail(
                node,
                at: now,
                "node\(subject) is \(kind) with incarnation \(incarnation.rawValue) after being"
                    + " \(last.kind) with \(last.incarnation.rawValue)"
            )
        }
        sightings[node][subject] = Sighting(incarnation: incarnation, kind: kind)
    }

    /// Whether `next` may be reported after `last`.
    private static func follows(
        _ next: ObservedChange.Kind,
        _ last: ObservedChange.Kind?
    ) -> Bool {
        switch (last, next) {
        case (nil, .joined), (nil, .forgotten): true
        case (nil, _): false
        case (.died?, .joined), (.left?, .joined): true
        case (.died?, .forgotten), (.left?, .forgotten): true
        case (.died?, _), (.left?, _), (.forgotten?, _): false
        case (.suspected?, let next): next != .joined && next != .suspected && next != .forgotten
        case (_?, let next): next != .joined && next != .recovered && next != .forgotten
        }
    }

    /// Whether only a higher incarnation leads from `last` to `next`.
    private static func needsHigher(
        _ next: ObservedChange.Kind,
        _ last: ObservedChange.Kind
    ) -> Bool {
        let isBack = next == .joined || next == .recovered || next == .updated
        return isBack && (last == .suspected || last == .died || last == .left)
    }
}

/// A violated rule.
package struct Violation: Equatable, Sendable, CustomStringConvertible {
    package let at: Instant
    /// The node whose view is wrong.
    package let node: Int
    /// One sentence without a full stop.
    package let sentence: String

    package var description: String {
        "\(Double(at.nanoseconds) / 1e9) s, node\(node): \(sentence)"
    }
}
