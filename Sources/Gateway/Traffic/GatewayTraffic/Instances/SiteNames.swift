// SPDX-License-Identifier: Apache-2.0

import HTTPClient
import ServiceRouting
import Synchronization

/// The host names under which gateways publish each service, for its health checks.
final class SiteNames: Sendable {
    /// Names of one service that a check may try.
    static let limit: Int = 4

    private let byService = Mutex<[String: [String]]>([:])

    /// The first list has precedence.
    func adopt(_ lists: [SiteList]) {
        var all: [String: [String]] = [:]
        for list in lists {
            all.merge(list.hostsByService) { known, more in
                Array((known + more.filter { !known.contains($0) }).prefix(Self.limit))
            }
        }
        byService.withLock { [all] in $0 = all }
    }

    /// None if the check has a host of its own, or goes to a server that expects another name.
    func hosts(for instance: InstanceDefinition) -> [String] {
        guard instance.check.host == nil, instance.check.address == nil, !instance.address.isSecure
        else { return [] }
        // No gateway publishes a new service's own hostnames yet at its first check.
        let published: [String] = byService.withLock { $0[instance.name.text] ?? [] }
        let all: [String] =
            instance.hostnames + published.filter { !instance.hostnames.contains($0) }
        return Array(all.prefix(Self.limit))
    }
}
