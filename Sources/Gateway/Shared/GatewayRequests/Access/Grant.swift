// SPDX-License-Identifier: Apache-2.0

import HTTPServer
import Reactor
import TextForms

/// What a token, or a user of this machine, may do.
package struct Grant: Equatable, Sendable {
    package var permissions: Set<Permission>
    /// The services that a client without permissions reaches, in lower case.
    package var services: Set<String>
    /// The services whose instances it may register, drain and remove without `operate`.
    package var deployed: Set<String>
    /// The queues whose routes a client without permissions may use.
    package var queues: Set<String>

    package init(
        _ permissions: Set<Permission> = [],
        services: Set<String> = [],
        deployed: Set<String> = [],
        queues: Set<String> = []
    ) {
        self.permissions = permissions
        self.services = services
        self.deployed = deployed
        self.queues = queues
    }

    package static let everything = Grant(Set(Permission.allCases))

    /// Whether the request shows or changes the instances of one of `deployed`.
    func deploys(_ head: RequestHeadInfo) -> Bool {
        let path: [String] = head.path.parts(separatedBy: "/", atMost: 4)
        return head.group != .send && path.count > 2 && path[1] == "services"
            && deployed.contains(path[2].lowercased())
    }

    /// Whether the path is that of one of `queues`, or lies below it.
    func opensQueue(at path: String) -> Bool {
        let parts = path.parts(separatedBy: "/", atMost: 4)
        return parts.count > 2 && parts[1] == "queues" && queues.contains(parts[2])
    }
}

/// What the users of this machine may do at a listener that has neither tokens nor certificates.
struct UserGrants: Sendable {
    private let own: LocalUser = .own
    private let listed: [UInt32: Grant]

    init(_ listed: [UInt32: Grant]) { self.listed = listed }

    /// What a user may do beyond the routes of `RouteGroup.status`.
    subscript(user: LocalUser) -> Grant {
        guard case .id(let id) = user else { return Grant() }
        return id == 0 || user == own ? .everything : listed[id] ?? Grant()
    }
}
