// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
import HTTPServer
import MemberTraits
import Memberlist
import Messaging
import Reactor
package import ServiceRouting
import Synchronization

/// What a client lacks: a member, an instance of a service, or both; with neither, the roster.
package struct RestartSubject: Hashable, Sendable {
    fileprivate let service: ServiceName?
    fileprivate let member: String?

    package init(service: ServiceName? = nil, member: String? = nil) {
        self.service = service
        self.member = member
    }
}

/// What a client can gain by waiting for a restart, of this node or of another member.
///
/// Requests, forwards, DNS and the outbox all ask for this, so none gives up while another waits.
/// It follows from `Member.awaitedUntil`, by which the lanes hold messages and calls. A client that
/// has failed waits until the outlook differs, and then tries again. For example, a visitor of a
/// crashed member tries only at the refusal, at the verdict and at the return.
package struct RestartOutlook: Hashable, Sendable {
    fileprivate let subject: RestartSubject
    /// When the subject is no longer expected; `nil` if it is not expected now.
    fileprivate let end: Instant?
    /// The hash of all that another try depends on.
    fileprivate let news: Int

    package var isExpected: Bool { end != nil }
}

/// The tasks that wait for another outlook.
final class RestartWaiters: Sendable {
    fileprivate let byOutlook = Mutex<[RestartOutlook: WaiterTable<Void>]>([:])
    /// An outlook may come again, so a table's own numbers could name another task's waiter.
    fileprivate let lastNumber = Atomic<UInt64>(0)
    fileprivate let alarm = Alarm()
}

extension Roster {
    // MARK: What is expected

    package func outlook(for subject: RestartSubject) -> RestartOutlook {
        var news = Hasher()
        var ends: [Instant] = isStarting ? [startup.holdEnd] : []
        news.combine(ends.isEmpty)
        func follow(_ name: String) -> Instant? {
            guard let member = try? member(named: name) else { return nil }
            let refusal: Instant? = routes?.refusedUntil(name)
            news.combine(member.state)
            news.combine(member.incarnation)
            news.combine(refusal)
            return member.expectedUntil(refusedUntil: refusal)
        }
        if let end = subject.member.flatMap(follow) { ends.append(end) }
        if let service = subject.service {
            let catalog: ServiceCatalog = servicesSoFar
            if startup.missing.contains(.registrations), catalog[service] == nil {
                ends.append(startup.end)
            }
            ends += catalog.behind.filter { $0.known.mayHide(service) }.compactMap {
                follow($0.member.name)
            }
            ends += catalog.forgetful(of: service).compactMap(\.outstanding?.end)
            for instance in catalog[service]?.instances ?? [] {
                news.combine(instance.health)
                news.combine(instance.isSummary)
                if let end = follow(instance.member.name), mayReturn(instance) { ends.append(end) }
            }
        }
        let end: Instant? = ends.max().flatMap { MonotonicClock.now < $0 ? $0 : nil }
        return RestartOutlook(subject: subject, end: end, news: news.finalize())
    }

    /// Whether the instance takes no requests, and a restart of its member would explain that.
    private func mayReturn(_ instance: ServiceInstance) -> Bool {
        switch instance.offer.state {
        case .starting: true
        case .healthy: !instance.member.isPresent
        case .draining: isEnding(instance.member.name)
        case .failing, .unknown: false
        }
    }

    /// True if the member is about to stop, is away and awaited, or has just come back.
    package func isRestarting(_ name: String) -> Bool {
        let end = (try? member(named: name))?.expectedUntil(
            refusedUntil: routes?.refusedUntil(name)
        )
        return end.map { MonotonicClock.now < $0 } == true
    }

    /// True if the member has announced its stop or its leave.
    package func isEnding(_ name: String) -> Bool {
        (try? member(named: name))?.parsedTags.duties.ending != nil
    }

    // MARK: Waiting

    /// Returns when the outlook differs from `known`, after `timeout`, or if the task is cancelled.
    package func awaitNews(after known: RestartOutlook, within timeout: Duration? = nil) async {
        let waiter = Waiter<Void>()
        let number: UInt64 = waiters.lastNumber.add(1, ordering: .relaxed).newValue
        _ = waiters.byOutlook.withLock { $0[known, default: WaiterTable()].add(waiter, as: number) }
        // The news may have come before the waiter.
        reviewWaiters(at: .origin)
        if let timeout { _ = await waiter.wait(within: timeout) } else { _ = await waiter.wait() }
        waiters.byOutlook.withLock { all in
            all[known]?.remove(number)
            if all[known]?.isEmpty == true { all[known] = nil }
        }
    }

    /// Tells parked requests and waiting tasks that the roster has changed; any thread may call it.
    package func wake() {
        topic.wake()
        if !waiters.byOutlook.withLock(\.isEmpty) { reviewWaiters(at: .origin) }
    }

    /// Reads each outlook once for all its waiters; in a task, since that may make the catalogue.
    private func reviewWaiters(at time: Instant) {
        waiters.alarm.set(to: time) { [weak self] in
            guard let self else { return }
            var next: Instant = .distantFuture
            for known in waiters.byOutlook.withLock({ Array($0.keys) }) {
                if outlook(for: known.subject) == known {
                    next = min(next, known.end ?? next)
                } else {
                    var ended: WaiterTable<Void>? = waiters.byOutlook.withLock {
                        $0.removeValue(forKey: known)
                    }
                    ended?.finishAll()
                }
            }
            reviewWaiters(at: next)
        }
    }
}

extension Member {
    /// Until when a restart explains that the member does not serve; the time may be past.
    fileprivate func expectedUntil(refusedUntil: Instant?) -> Instant? {
        guard isPresent else { return awaitedUntil }
        switch parsedTags.duties.ending {
        // The stop has limits of its own, and the wait for the next process counts from its end.
        case .stop: return .distantFuture
        case .leave: return nil
        case nil:
            return [refusedUntil, hasLanes ? since.map { $0 + Startup.limit } : nil].compactMap(
                \.self
            ).max()
        }
    }
}
