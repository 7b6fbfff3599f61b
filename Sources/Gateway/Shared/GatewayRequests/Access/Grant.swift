// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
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
    /// The user events that a client without permissions may publish and subscribe to.
    package var events: Set<EventPattern>

    package init(
        _ permissions: Set<Permission> = [],
        services: Set<String> = [],
        deployed: Set<String> = [],
        queues: Set<String> = [],
        events: Set<EventPattern> = []
    ) {
        self.permissions = permissions
        self.services = services
        self.deployed = deployed
        self.queues = queues
        self.events = events
    }

    package static let everything = Grant(Set(Permission.allCases))

    /// Whether the request shows or changes the instances of one of `deployed`.
    func deploys(_ head: RequestHeadInfo) -> Bool {
        let path: [String] = head.path.parts(separatedBy: "/", atMost: 4)
        return head.group != .send && path.count > 2 && path[1] == "services"
            && deployed.contains(path[2].lowercased())
    }

    /// Whether the path is that of a name or a prefix within `events`.
    func opensEvents(at path: String) -> Bool {
        let parts: [String] = path.parts(separatedBy: "/", atMost: 3)
        guard parts.count == 3, parts[1] == "events", let asked = EventPattern(parts[2]) else {
            return false
        }
        return events.contains { $0.covers(asked) }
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
