// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting
import Synchronization
import TextForms

/// Notices the faults of guards that only their visitors show; a reload makes a new watch.
///
/// Its keys are places of rules, so no visitor can make it grow.
final class RuleWatch: Sendable {
    /// How long a sign counts.
    private static let memory: Duration = .seconds(900)
    /// The questions in a row that a login server must answer with 404.
    private static let missesNeeded: Int = 3

    /// The latest proxy that `allow` has taken for a visitor.
    private let proxies = Mutex<[SitePlace: (address: SocketAddress, at: Instant)]>([:])
    private let misses = Mutex<[SitePlace: (count: Int, at: Instant)]>([:])

    /// Whether `visitor`, which the policy's `allow` admits, is the proxy of a stranger.
    func findsStranger(
        in request: Request,
        behind visitor: SocketAddress,
        by policy: SitePolicy,
        _ trusted: TrustedProxies
    ) -> Bool {
        guard !policy.admitsProxies,
            let client = trusted.client(behind: request.client, request.fields),
            !policy.allows(client), let place = policy.sources[.allow],
            // The proxy of an office names the private addresses of its own people.
            visitor.isPrivate || !client.isPrivate
        else { return false }
        proxies.withLock { $0[place] = (visitor, MonotonicClock.now) }
        return true
    }

    /// Takes a response of the policy's login server.
    func noteLogin(isNotFound: Bool, by policy: SitePolicy) {
        misses.withLock { misses in
            guard isNotFound || !misses.isEmpty, let place = policy.sources[.auth] else { return }
            guard isNotFound else { return misses[place] = nil }
            misses[place] = ((misses[place]?.count ?? 0) + 1, MonotonicClock.now)
        }
    }

    /// The rules whose `allow` would admit all clients of a proxy.
    func openGuards(in settings: PublicSettings, at now: Instant) -> [SiteFault] {
        let recent = proxies.withLock { $0 }.filter { now - $1.at < Self.memory }
        return recent.sorted { $0.key.text < $1.key.text }.compactMap { place, proxy in
            let address: String = proxy.address.unmapped.host
            return SiteFault(
                unlessIntended: place,
                .allow,
                in: settings,
                "the key allow of \(place.text) covers the proxy \(address), whose other clients "
                    + "get 403 only if it names them",
                remedy: "list \(address) in public-trusted-proxy, and have it send X-Forwarded-For"
            )
        }
    }

    /// The rules whose login server does not know the path or the host of its questions.
    func closedLogins(in settings: PublicSettings, at now: Instant) -> [SiteFault] {
        let recent = misses.withLock { $0 }.filter {
            $1.count >= Self.missesNeeded && now - $1.at < Self.memory
        }
        return recent.keys.sorted { $0.text < $1.text }.compactMap { place in
            let server: LoginServer? = settings.rules[place]?.login ?? nil
            return SiteFault(
                unlessIntended: place,
                .auth,
                in: settings,
                "clients of \(place.text) are not served: the login server "
                    + "\(server?.text.part(before: "?") ?? "") returns 404 for every request",
                remedy: "correct the path in auth, or set auth-host"
            )
        }
    }
}
