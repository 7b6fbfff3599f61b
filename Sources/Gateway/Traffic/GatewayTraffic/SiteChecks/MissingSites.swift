// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Synchronization

/// Notices clients that ask this gateway for a site which only other gateways have.
///
/// Its keys are hosts of those gateways, so no client can make it grow.
final class MissingSites: Sendable {
    private struct State: Sendable {
        /// A living gateway of each host or wildcard.
        var gateways: [String: String] = [:]
        /// The latest request for each of them, and its host.
        var asked: [String: (host: String, at: Instant)] = [:]
    }

    /// How long a request counts.
    private static let memory: Duration = .seconds(600)

    /// Runs at the first request for a site.
    let whenAsked = Hook<Void>()
    private let state = Mutex(State())

    func adopt(_ gateways: [String: String]) {
        state.withLock {
            $0 = State(gateways: gateways, asked: $0.asked.filter { gateways[$0.key] != nil })
        }
    }

    /// Takes the canonical host of a request or a handshake for which this gateway has no site.
    func note(_ host: String, at now: Instant) {
        let isNew: Bool = state.withLock { state in
            guard !state.gateways.isEmpty,
                let name = [host, Publication.wildcard(of: host)].first(where: {
                    state.gateways[$0] != nil
                })
            else { return false }
            let former: Instant? = state.asked.updateValue((host, now), forKey: name)?.at
            return former.map { now - $0 >= Self.memory } ?? true
        }
        if isNew { whenAsked(()) }
    }

    /// The sites that were asked for lately, each with a gateway that has it.
    func recent(at now: Instant, unless isServed: (String) -> Bool) -> [String: String] {
        let present: State = state.withLock { $0 }
        return present.gateways.filter { name, _ in
            present.asked[name].map { now - $0.at < Self.memory && !isServed($0.host) } == true
        }
    }
}
