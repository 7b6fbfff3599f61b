// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayRequests
package import Memberlist
import Reactor
import ServiceRouting
import Synchronization
import Wire

/// Makes and answers the calls of `RecordSharing`, and puts its records into the roster's store.
package final class RecordDriver: NodeFeature {
    private struct State: Sendable {
        var sharing: RecordSharing
        var calls = WaiterTable<[UInt8]>()
        var isRingOutdated: Bool = false
    }

    let access: NodeAccess
    private let state: Mutex<State>
    private let alarm = Alarm()

    package init(access: NodeAccess) {
        self.access = access
        state = Mutex(State(sharing: RecordSharing(name: access.roster.localName)))
        if access.node.hasLanes { access.roster.records.enableFetching() }
    }

    func publish(_ record: ServiceRecord) { state.withLock { $0.sharing.publish(record) } }

    /// Fetches the records that changed tags name.
    func follow(_ changes: [MemberServicesChange], in catalog: ServiceCatalog) {
        guard access.node.hasLanes else { return }
        let local: String = access.roster.localName
        func isInRing(_ entry: MemberServices?) -> Bool {
            entry?.member.hasLanes == true && entry?.member.state == .alive
        }
        run { state, _ in
            if changes.contains(where: { isInRing($0.before) != isInRing($0.after) }) {
                state.isRingOutdated = true
            }
            if !catalog.behind.isEmpty, exchange(&state.isRingOutdated, with: false) {
                let ring: [String] = catalog.members.values.filter(isInRing).map(\.member.name)
                if !ring.isEmpty { state.sharing.setRing(ring) }
            }
            for (_, before, after) in changes {
                guard let member = (after ?? before)?.member, member.name != local else { continue }
                let stamp: RecordStamp? = after?.member.hasLanes == true ? after?.known.stamp : nil
                state.sharing.hear(stamp?.version, of: member.name, isPresent: member.isPresent)
            }
        }
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.record, answer)
    }

    /// Serves the method `pingd.record`.
    package func answer(_ body: [UInt8], _: CallRequest) async throws(CallError) -> [UInt8] {
        guard let request = RecordRequest(body) else { throw .failed("The request is malformed.") }
        let waiter = Waiter<[UInt8]>()
        run { state, now in state.sharing.take(request, call: state.calls.add(waiter), at: now) }
        guard let reply = await waiter.wait() else { throw .cancelled }
        return reply
    }

    private func run(_ change: (inout State, Instant) -> Void) {
        let deadline: Instant? = state.withLock { state in
            let now: Instant = MonotonicClock.now
            change(&state, now)
            for output in state.sharing.advance(to: now) {
                switch output {
                case .fetch(let fetch): Task { await self.call(fetch) }
                case .reply(let reply, let call): state.calls.finish(call, with: reply.bytes)
                case .changed(let member, let held):
                    access.roster.records.hold(held, of: member)
                }
            }
            return state.sharing.nextDeadline
        }
        if let deadline { alarm.set(to: deadline) { [weak self] in self?.run { _, _ in } } }
    }

    private func call(_ fetch: RecordSharing.Fetch) async {
        var reply: RecordReply = .failed
        do throws(CallError) {
            let bytes: [UInt8] = try await access.call(
                .record,
                of: fetch.source,
                body: fetch.request.bytes,
                within: RecordSharing.callTimeout
            )
            reply = RecordReply(bytes)
        } catch {
            switch error {
            case .stopped: return
            case .tooLarge: reply = .malformed
            case .unknownMethod: reply = .unsupported
            default: break
            }
        }
        run { $0.sharing.receive(reply, to: fetch, at: $1) }
    }
}
