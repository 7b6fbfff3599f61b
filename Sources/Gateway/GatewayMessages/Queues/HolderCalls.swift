// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import JobQueue
import Memberlist
import Reactor
import Synchronization

/// Asks one holder, and gives up as soon as another one is the better choice.
///
/// A plain call would wait seconds for a crashed member's restart, or for a link that is cut.
final class HolderCalls: Sendable {
    private typealias Call = Task<QueueReply, Never>

    /// The requests in progress at one member.
    private struct Pending: Sendable {
        var leases: Set<Call> = []
        /// With the time of their start.
        var others: [Call: Instant] = [:]
    }

    /// How long one holder may take, beside the time for which it waits.
    static let timeout: Duration = .seconds(7)
    /// How long a holder may take that is suspect, or that no lane reaches.
    private static let doubtfulTimeout: Duration = .milliseconds(500)
    /// Leases that wait at one holder, of the 1,024 calls that a lane carries.
    private static let leaseLimit: Int = 512

    private let access: NodeAccess
    private let driver: JobDriver?
    private let pending = Mutex<[String: Pending]>([:])
    private let hasEnded = Atomic(false)
    private let alarm = Alarm()

    init(_ access: NodeAccess, _ driver: JobDriver?) {
        self.access = access
        self.driver = driver
    }

    /// Whether `endLeases` was called.
    var areLeasesEnded: Bool { hasEnded.load(ordering: .acquiring) }

    /// Whether further workers must poll, so that the lane has room for other calls.
    func isCrowded(_ member: String) -> Bool {
        pending.withLock { $0[member]?.leases.count ?? 0 >= Self.leaseLimit }
            && member != access.roster.localName
    }

    /// Returns the member's reply; `failed` if it may have carried the request out.
    func ask(_ member: String, _ request: QueueRequest) async -> QueueReply {
        let isLease = if case .lease = request.action { true } else { false }
        let call = Task { await reply(of: member, to: request) }
        let now = MonotonicClock.now
        pending.withLock { pending in
            if isLease {
                pending[member, default: Pending()].leases.insert(call)
            } else {
                pending[member, default: Pending()].others[call] = now
            }
        }
        defer { remove(call, of: member) }
        // The call was not listed yet when the others were ended.
        if isLease && areLeasesEnded { call.cancel() }
        watch(after: now)
        return await withTaskCancellationHandler {
            await call.value
        } onCancel: {
            call.cancel()
        }
    }

    private func remove(_ call: Call, of member: String) {
        pending.withLock { pending in
            guard var left = pending.removeValue(forKey: member) else { return }
            left.leases.remove(call)
            left.others[call] = nil
            if !left.leases.isEmpty || !left.others.isEmpty { pending[member] = left }
        }
    }

    private func reply(of member: String, to request: QueueRequest) async -> QueueReply {
        if let driver, member == access.roster.localName { return await driver.ask(request) }
        let timeout = request.wait + Self.timeout
        do throws(CallError) {
            let bytes = try await access.call(
                .queue,
                of: member,
                body: request.bytes,
                within: timeout
            )
            return QueueReply.read(bytes) ?? .failed
        } catch {
            switch error {
            case .unknownMember, .memberNotAlive, .notCapable, .unreachable, .busy, .unknownMethod:
                return .later
            default: return .failed
            }
        }
    }

    // MARK: Giving up

    func membersChanged() {
        // The caller is the node's thread, which must not wait for a list of all members.
        if !pending.withLock(\.isEmpty) { Task { giveUp() } }
    }

    private func watch(after time: Instant) {
        alarm.set(to: time + Self.doubtfulTimeout) { [weak self] in self?.giveUp() }
    }

    private func giveUp() {
        let now = MonotonicClock.now
        let routes = access.node.routes.all
        for (name, calls) in pending.withLock({ $0 }) {
            let member = try? access.roster.member(named: name)
            if member?.isPresent != true {
                for call in calls.leases.union(calls.others.keys) { call.cancel() }
            } else if member?.state == .suspect || routes[name] == .unreachable {
                // Leases go on waiting: their jobs are only there, and some may be on their way.
                for (call, start) in calls.others where now - start >= Self.doubtfulTimeout {
                    call.cancel()
                }
            }
            if !calls.others.isEmpty { watch(after: now) }
        }
    }

    func endLeases() {
        hasEnded.store(true, ordering: .releasing)
        for call in pending.withLock({ $0.values.flatMap(\.leases) }) { call.cancel() }
    }
}
