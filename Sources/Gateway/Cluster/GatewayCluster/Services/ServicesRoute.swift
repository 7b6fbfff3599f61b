// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
package import HTTPServer
import Memberlist

/// `GET /services` and `GET /services/{name}`: the instances as this node sees them.
package struct ServicesRoute: Sendable {
    let roster: Roster

    package init(roster: Roster) { self.roster = roster }

    package func add(to router: inout Router) {
        router.on(.get, "/services", for: .status, respond: list)
        router.on(.get, "/services/{name}", for: .status, respond: single)
    }

    private func list(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        let catalog: ServiceCatalog = try roster.services()
        var body = ServicesBody(services: catalog.services.map { ServiceBody($0, in: catalog) })
        if !catalog.behind.isEmpty { body.notKnown = catalog.behind.map(\.member.name) }
        if catalog.doubt != nil { body.complete = false }
        return Response(json: body, capacity: 1_024)
    }

    private func single(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        let catalog = try roster.services()
        let text = request.parameters["name"] ?? ""
        let service: Service = try catalog.listed(text)
        var body = ServiceBody(service, in: catalog)
        if catalog.doubt != nil { body.complete = false }
        return Response(json: body, capacity: 1_024)
    }
}
