// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import HTTP1
import HTTPClient
import HTTPServer
import Memberlist
import ServiceRouting
import Synchronization
import TestSupport
import Testing
import TextForms

@testable import Gateway
@testable import GatewayCluster
@testable import GatewayRequests
@testable import GatewayTraffic

extension Station {
    /// Gives the node the service `api`; by default only its first check runs.
    func offer(
        at url: String,
        check: String? = nil,
        every interval: Duration = .seconds(3_600),
        speaksHTTP: Bool = true
    ) throws {
        let name = try #require(ServiceName("api"))
        var definition = InstanceDefinition(
            name,
            at: try UpstreamAddress(url),
            speaksHTTP: speaksHTTP
        )
        (definition.check.path, definition.check.interval) = (check, interval)
        var settings = ServiceSettings()
        settings.definitions = [definition]
        settings.gossipHost = "127.0.0.1"
        #expect(gateway.replaceServices(settings) == nil)
    }

    /// Waits until the instances of `api` have these healths, in the order of their members.
    @discardableResult
    func sees(healths: String...) throws -> [InstanceBody] {
        var instances: [InstanceBody] = []
        try eventually("instances that are \(healths)") {
            instances =
                (try? served.ask("GET /services/api").decoded(ServiceBody.self))?.instances ?? []
            return instances.map(\.health) == healths
        }
        return instances
    }
}

extension Upstream {
    var url: String { "http://\(server.boundAddress)" }
}
