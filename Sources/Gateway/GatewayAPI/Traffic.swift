// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /traffic`: the requests of the last minute, summed over the members.
package struct TrafficBody: APIBody {
    /// The requests of one service, or the attempts at one instance.
    package struct Row: APIBody {
        package var service: String
        /// `nil` for a service as a whole.
        package var member: String?
        package var id: String?
        package var requests: Int
        package var errors: Int
        package var perSecond: Double
        /// Until the response begins; `nil` if no response has come.
        package var p50Ms: Double?
        package var p99Ms: Double?

        package init(service: String, requests: Int, errors: Int, perSecond: Double) {
            (self.service, self.requests) = (service, requests)
            (self.errors, self.perSecond) = (errors, perSecond)
        }
    }

    package var services: [Row]
    package var instances: [Row]
    /// The members that have relayed these requests.
    package var gateways: [String]
    /// The members that may have relayed more.
    package var notKnown: [String]

    package init(services: [Row], instances: [Row], gateways: [String], notKnown: [String]) {
        (self.services, self.instances) = (services, instances)
        (self.gateways, self.notKnown) = (gateways, notKnown)
    }
}
