// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Reactor
import Synchronization

/// Says where a new connection to an upstream may go; requests, checks and forwards all ask here.
///
/// An upstream with a host name follows that name, by the rule of `AddressTrust`.
package final class UpstreamAddresses: Sendable {
    package enum Clearance: Sendable {
        /// The addresses to try, beginning with the one that was connected to last.
        case granted([SocketAddress])
        /// A lookup is under way; ask again when the hook has run.
        case pending
        case denied(UpstreamError)
    }

    package typealias Hook = @Sendable () -> Void

    private struct State: Sendable {
        var trust = AddressTrust()
        var preferred: SocketAddress?
        var waiting: [Hook] = []
        /// The addresses and the facts at the last news.
        var seen: (addresses: [SocketAddress], facts: NameFacts) = ([], NameFacts())
        var whenLost: Hook?
        var whenChanged: Hook?
    }

    /// A dial that takes this long was repeated by TCP, and another server may have answered it.
    private static let repeatTime: Duration = .milliseconds(900)

    /// `nil` for an IP address or a unix socket.
    private let name: FollowedName?
    private let literal: [SocketAddress]
    private let slot: Int?
    private let port: UInt16
    private let state = Mutex(State())

    init(_ settings: UpstreamSettings, name: FollowedName?) {
        self.name = name
        literal = (settings.destination ?? settings.address.literal).map { [$0] } ?? []
        slot = settings.slot
        port = settings.address.server?.port ?? 0
        guard let name else { return }
        name.add(self)
        nameHasNews()
    }

    var hasName: Bool { name != nil }

    /// `nil` without a host name.
    package var facts: NameFacts? { name?.lookups.facts(at: MonotonicClock.now) }

    /// The server's address, if its name stands for other servers too.
    package var oneOfSeveral: SocketAddress? {
        guard let slot, let servers = facts?.servers, servers.count > 1 else { return nil }
        return servers[slot]
    }

    /// Why a connection would have to wait; `nil` unless it is for a resolver that is silent.
    package var obstacle: UpstreamError? {
        guard let name, name.lookups.isSlow(at: MonotonicClock.now),
            case .pending = clearance(isCheck: true, askedAt: MonotonicClock.now, orWait: {})
        else { return nil }
        return .unresolved(name.host, reason: "the resolver does not respond")
    }

    /// Looks the name up each second, and runs `whenChanged` on any thread if `facts` differ.
    package func follow(_ whenChanged: @escaping Hook) {
        state.withLock { $0.whenChanged = whenChanged }
        name?.follow()
    }

    /// Sets the hook for an address that the name has lost, whose connections should end.
    func whenLost(_ hook: @escaping Hook) { state.withLock { $0.whenLost = hook } }

    // MARK: Connecting

    /// - `askedAt`: when the connection first asked; a lookup that has ended since then will do.
    /// - `wake`: runs once on any thread, if the result is `pending`.
    package func clearance(isCheck: Bool, askedAt: Instant, orWait wake: @escaping Hook)
        -> Clearance
    {
        guard let name else { return .granted(literal) }
        // Under the lock, so that no news comes between the verdict and the hook.
        let (verdict, addresses): (AddressTrust.Verdict, [SocketAddress]) = state.withLock {
            state in
            let lookups: NameLookups = name.lookups
            var addresses: [SocketAddress] = self.addresses(by: lookups)
            if let first = addresses.firstIndex(where: { $0 == state.preferred }) {
                addresses.swapAt(0, first)
            }
            let verdict: AddressTrust.Verdict = state.trust.judge(
                lookups,
                hasAddresses: !addresses.isEmpty,
                isCheck: isCheck,
                askedAt: askedAt,
                at: MonotonicClock.now
            )
            if verdict == .needsLookup { state.waiting.append(wake) }
            return (verdict, addresses)
        }
        if verdict == .needsLookup || verdict == .provisional { name.lookUp() }
        switch verdict {
        case .granted, .provisional: return .granted(addresses)
        case .needsLookup: return .pending
        case .denied(let reason): return .denied(.unresolved(name.host, reason: reason))
        }
    }

    /// Takes a connection that was made; returns false if it must be closed, and dialled anew.
    ///
    /// `time` is how long TCP has taken; `nil` if that is no reason to dial anew.
    package func accept(connectionTo address: SocketAddress, after time: Duration?) -> Bool {
        guard let name else { return true }
        guard time.map({ $0 < Self.repeatTime }) != false,
            addresses(by: name.lookups).contains(address)
        else { return false }
        change { state in
            state.preferred = address
            state.trust.noteConnection()
        }
        return true
    }

    /// Notes that no address has accepted a connection.
    package func noteRefusal() {
        guard let name else { return }
        name.noteRefusal(in: slot)
        change { $0.trust.noteRefusal(at: MonotonicClock.now) }
    }

    /// Notes that the server has closed a connection without announcing that.
    func noteClose() {
        state.withLock { $0.trust.noteClose(at: MonotonicClock.now) }
        name?.lookUp()
    }

    /// The addresses for a probe after such a close; `nil` if a lookup has made it needless.
    var probed: [SocketAddress]? {
        guard let lookups = name?.lookups, state.withLock({ $0.trust.needsProbe(lookups) }) else {
            return nil
        }
        return addresses(by: lookups)
    }

    private func addresses(by lookups: NameLookups) -> [SocketAddress] {
        lookups.slots.addresses(in: slot).map { found in
            var address: SocketAddress = found
            address.port = port
            return address
        }
    }

    // MARK: News

    func nameHasNews() {
        guard let name else { return }
        var hooks: [Hook?] = []
        change { state in
            let lookups: NameLookups = name.lookups
            let former = exchange(
                &state.seen,
                with: (addresses(by: lookups), lookups.facts(at: MonotonicClock.now))
            )
            if !Set(former.addresses).isSubset(of: state.seen.addresses) {
                hooks.append(state.whenLost)
            }
            if former.facts != state.seen.facts { hooks.append(state.whenChanged) }
        }
        for hook in hooks { hook?() }
    }

    /// Has all waiting connections ask again.
    private func change(_ body: (inout State) -> Void) {
        let waiting: [Hook] = state.withLock { state in
            body(&state)
            return exchange(&state.waiting, with: [])
        }
        for wake in waiting { wake() }
    }
}
