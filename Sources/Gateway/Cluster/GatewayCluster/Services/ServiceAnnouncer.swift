// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayRequests
package import MemberTraits
import Memberlist
import Reactor
package import ServiceRouting
import Synchronization

/// Tells the cluster this node's instances, for `LocalServices`.
package final class ServiceAnnouncer: Sendable {
    /// The longest wait for the gossip.
    package static let timeout: Duration = .seconds(1)
    /// The least time between two versions; the changes within it become one version.
    private static let interval: Duration = .milliseconds(50)

    private struct State: Sendable {
        var published = ServiceRecord([], version: RecordVersion(chance: .random(in: 0 ... .max)))
        var notBefore: Instant = .origin
        /// The instances that wait for `notBefore`.
        var deferred: [ServiceOffer]?
    }

    private let editor: MetadataEditor
    private let records: RecordDriver
    private let state = Mutex(State())
    private let alarm = Alarm()

    package init(editor: MetadataEditor, records: RecordDriver) {
        self.editor = editor
        self.records = records
    }

    package func hasRoom(for offers: [ServiceOffer]) -> Bool {
        ServiceSummary(of: offers)?.excess(hasLanes: editor.present.hasLanes) == nil
    }

    /// Replaces all instances in one step; calls must not overlap.
    ///
    /// This node's catalogue has them at once. A refusal names a limit, changes nothing, and does
    /// not depend on health.
    package func announce(_ offers: [ServiceOffer]) throws(Problem) {
        let hasLanes: Bool = editor.present.hasLanes
        if let excess = ServiceSummary(of: offers)?.excess(hasLanes: hasLanes) {
            throw .notAnnounced(excess.reason, limit: excess.limit)
        }
        try state.withLock { state throws(Problem) in
            // A change of the room that the tag needs may be refused, so it cannot be deferred.
            let keepsRoom: Bool = hasLanes && !offers.isEmpty && !state.published.offers.isEmpty
            guard keepsRoom, MonotonicClock.now < state.notBefore else {
                return try publish(offers, &state)
            }
            state.deferred = offers
            alarm.set(to: state.notBefore) { [self] in publishDeferred() }
        }
        let roster: Roster = records.access.roster
        roster.records.setOwn(offers, of: roster.localName)
    }

    /// Returns when gossip has passed the latest instances on, or after `timeout`.
    package func awaitGossip() async {
        guard state.withLock(\.notBefore) > .origin else { return }
        let end = ContinuousClock.now + Self.timeout
        await end.wait { state.withLock(\.deferred) == nil }
        await editor.awaitGossip(within: end - .now)
    }

    /// Tells which services have stopped or crashed here.
    package func announce(losses: [String: ServiceLoss]) {
        let value: String? = ServiceLoss.tag(of: losses)
        try? editor.change(timeout: Self.timeout, untilLeft: true) { present in
            var next = present
            next[.lostServices] = value
            return next
        }
    }

    private func publishDeferred() {
        state.withLock { state in
            if let offers = state.deferred { try? publish(offers, &state) }
        }
    }

    private func publish(_ offers: [ServiceOffer], _ state: inout State) throws(Problem) {
        let former: ServiceRecord = state.published
        let record: ServiceRecord =
            offers == former.offers ? former : ServiceRecord(offers, version: former.version.next)
        let summary: ServiceSummary? = ServiceSummary(of: offers, version: record.version)
        guard summary != nil || editor.present.services != nil || state.deferred != nil else {
            return
        }
        do throws(Problem) {
            try editor.change(timeout: Self.timeout) { present throws(Problem) in
                let next: OwnMetadata = try present.replacingServices(with: summary)
                records.publish(record)
                return next
            }
        } catch {
            guard records.access.node.readiness.isLeaving else { throw error }
        }
        state = State(published: record, notBefore: MonotonicClock.now + Self.interval)
    }
}
