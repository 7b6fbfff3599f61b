// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayCluster
import GatewayRequests
import HTTP1
package import HTTPServer
import Memberlist
import ServiceRouting

/// `GET /services` and `GET /services/{name}`: the instances as this node sees them.
package struct ServicesRoute: Sendable {
    let roster: Roster

    package init(roster: Roster) { self.roster = roster }

    package func add(to router: inout Router) {
        router.on(.get, "/services", for: .read, respond: list)
        router.on(.get, "/services/{name}", for: .read, respond: single)
    }

    private func list(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        let catalog: ServiceCatalog = try roster.services()
        var body = ServicesBody(services: catalog.services.map { ServiceBody($0, in: catalog) })
        if !catalog.behind.isEmpty { body.notKnown = catalog.behind.map(\.member.name) }
        return Response(json: body, capacity: 1_024)
    }

    private func single(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        let (catalog, text) = (try roster.services(), request.parameters["name"] ?? "")
        let service: Service = try catalog.listed(text)
        return Response(json: ServiceBody(service, in: catalog), capacity: 1_024)
    }
}

/// `POST /services/{name}/drain` and `/resume`: takes this node's instance out, and puts it back.
///
/// Both respond when the next step of a rolling restart can follow.
package struct DrainRoute: Sendable {
    /// The time between two looks at the instance.
    private static let pause: Duration = .milliseconds(10)

    let roster: Roster
    let services: LocalServices

    package init(roster: Roster, services: LocalServices) {
        self.roster = roster
        self.services = services
    }

    package func add(to router: inout Router) {
        router.on(.post, "/services/{name}/drain", for: .operate, handle: drain)
        router.on(.post, "/services/{name}/resume", for: .operate, handle: resume)
    }

    private func drain(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(30))
        try request.requireNoMembers(of: "a drain")
        let service = try service(of: request)
        service.setDraining(true)
        return wait(for: service, atMost: timeout) { $0.open == 0 || !$0.isDraining }
    }

    private func resume(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(30))
        try request.requireNoMembers(of: "a resume")
        let service = try service(of: request)
        guard !roster.readiness.isLeaving else { throw .leaving }
        service.setDraining(false)
        return wait(for: service, atMost: timeout) { $0.isHealthy || $0.isDraining }
    }

    private func wait(
        for service: LocalService,
        atMost timeout: Duration,
        until isSettled: @escaping @Sendable (LocalService) -> Bool
    ) -> Handling {
        let end = ContinuousClock.now + timeout
        let longest = timeout + LocalServices.announceTimeout
        return .task(.node(after: longest, cancelsWork: true)) { () async throws(Problem) in
            while !isSettled(service), .now < end, !Task.isCancelled {
                try? await Task.sleep(for: Self.pause)
            }
            await services.tellMembers()
            return try response(service)
        }
    }

    private func service(of request: Request) throws(Problem) -> LocalService {
        let text = request.parameters["name"] ?? ""
        if let service = ServiceName(text).flatMap({ services[$0] }) { return service }
        throw .notOwnService(try roster.servicesSoFar.service(named: text))
    }

    private func response(_ service: LocalService) throws(Problem) -> Response {
        guard let member = roster.localMember else { throw .nodeStopped }
        let instance = ServiceInstance(member: member, offer: services.offer(of: service))
        let name = service.definition.name.text
        let body = DrainBody(service: name, instance: InstanceBody(instance), open: service.open)
        return Response(json: body)
    }
}
