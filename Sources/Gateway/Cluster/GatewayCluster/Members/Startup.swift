// SPDX-License-Identifier: Apache-2.0

package import HTTPServer
import Memberlist
import Messaging
package import ServiceRouting
import Synchronization

/// The first seconds of a process, in which requests wait for what the former process knew.
///
/// Requests that have waited at a socket during a restart arrive before the node has joined. A
/// refusal would fail them for what the node learns some milliseconds later. So they wait until the
/// members and their instances are known, and only after `limit` do they get "not known".
package final class Startup: Sendable {
    /// The longest wait of an early request.
    package static let limit: Duration = .seconds(5)

    /// What a node without a journal has lost with its former process, and is told again.
    package enum Missing: Sendable {
        /// It has no join list either, so the members must find it.
        case cluster
        case registrations
    }

    /// The longest wait for members that look for this node, which they do once a second.
    private static let searchLimit: Duration = .seconds(2)

    package let end: ContinuousClock.Instant
    /// True if the program joins the cluster itself, after it has prepared the node.
    package let defersJoin: Bool
    fileprivate let missing: Set<Missing>
    /// When held requests go on.
    fileprivate let holdEnd: ContinuousClock.Instant
    fileprivate let isPrepared: Atomic<Bool>
    fileprivate let isOver: Atomic<Bool>

    /// Without a `limit`, nothing waits.
    package init(limit: Duration? = nil, missing: Set<Missing> = []) {
        end = .now + (limit ?? .zero)
        holdEnd = missing.contains(.cluster) ? min(end, .now + Self.searchLimit) : end
        defersJoin = limit != nil
        self.missing = missing
        isPrepared = Atomic(limit == nil)
        isOver = Atomic(limit == nil)
    }
}

/// What a request can gain by waiting for a restart, of this node or of another member.
extension Roster {
    /// The longest wait of a request for another member's restart.
    package static let restartLimit: Duration = .seconds(10)

    /// True while early requests wait; see `Startup`.
    package var isStarting: Bool {
        guard !startup.isOver.load(ordering: .acquiring) else { return false }
        if .now < startup.holdEnd {
            if startup.missing.contains(.cluster), !readiness.hasJoined { return true }
            guard startup.isPrepared.load(ordering: .acquiring), isComplete else { return true }
            let catalog: ServiceCatalog = servicesSoFar
            if catalog.fetchesRecords, !catalog.hasCaughtUp { return true }
        }
        startup.isOver.store(true, ordering: .releasing)
        return false
    }

    /// Holds the requests for which `needsMembers` is true, while the node is starting.
    package func hold(
        if needsMembers: @escaping @Sendable (RouteGroup?, _ path: String) -> Bool
    ) -> RequestHold {
        RequestHold(topic: topic) { [self] group, path in
            isStarting && needsMembers(group, path) ? startup.holdEnd - .now : nil
        }
    }

    /// Notes that the node has its own instances, and has begun to join.
    package func notePrepared() {
        startup.isPrepared.store(true, ordering: .releasing)
        topic.wake()
    }

    /// True if the member is about to stop, is away and awaited, or has just come back.
    package func isRestarting(_ name: String) -> Bool {
        guard let member = try? member(named: name) else { return false }
        guard member.isPresent else { return member.isAddressable }
        return member.hasLanes && member.hasChanged(within: Startup.limit)
            || MemberEnding(announcedIn: member.metadata) == .stop
    }

    /// True if a service that has no healthy instance lacks it only because of a restart.
    package func expectsInstance(of service: ServiceName) -> Bool {
        guard !isStarting else { return true }
        let catalog: ServiceCatalog = servicesSoFar
        if startup.missing.contains(.registrations), .now < startup.end, catalog[service] == nil {
            return true
        }
        let hidden: [String] = catalog.behind.filter { $0.known.mayHide(service) }
            .map(\.member.name)
        let away: [ServiceInstance] = (catalog[service]?.instances ?? []).filter { instance in
            switch instance.offer.state {
            case .starting: true
            case .healthy: !instance.member.isPresent
            case .draining: isEnding(instance.member.name)
            case .failing, .unknown: false
            }
        }
        return (hidden + away.memberNames).contains(where: isRestarting)
    }

    /// True if the member has announced its stop or its leave.
    package func isEnding(_ name: String) -> Bool {
        (try? member(named: name)).flatMap { MemberEnding(announcedIn: $0.metadata) } != nil
    }
}
