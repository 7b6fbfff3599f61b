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
        /// The responses with 4xx.
        package var refused: Int = 0
        /// The responses with 3xx except 304, and the clients that left before a response began.
        ///
        /// Both are `nil` from 0.9.0.
        package var redirected: Int?
        package var abandoned: Int?
        package var perSecond: Double
        /// Until the response begins; `nil` if no response has come.
        package var p50Ms: Double?
        package var p99Ms: Double?

        package init(service: String, requests: Int, errors: Int, perSecond: Double) {
            self.service = service
            self.requests = requests
            self.errors = errors
            self.perSecond = perSecond
        }
    }

    /// One entry of `--publish`, at all gateways that have it.
    package struct Site: APIBody {
        /// The host, with its prefix if the service has only one there.
        package var site: String
        package var gateways: [String]
        /// The gateways that show the page for maintenance instead.
        package var inMaintenance: [String]
        package var figures: Row

        package init(site: String, gateways: [String], inMaintenance: [String], figures: Row) {
            self.site = site
            self.gateways = gateways
            self.inMaintenance = inMaintenance
            self.figures = figures
        }
    }

    /// A failed request, or a failed attempt whose request went on.
    package struct Failure: APIBody {
        /// RFC 3339 with milliseconds, UTC.
        package var at: String
        package var gateway: String
        package var service: String
        package var site: String?
        /// The instance; `nil` if the request has reached none.
        package var member: String?
        package var id: String?
        /// An error code, or the application's status.
        package var code: String
        package var reason: String?
        /// Whether another instance got the request afterwards.
        package var repeated: Bool

        package init(at: String, gateway: String, service: String, code: String, repeated: Bool) {
            self.at = at
            self.gateway = gateway
            self.service = service
            self.code = code
            self.repeated = repeated
        }
    }

    package var services: [Row]
    package var instances: [Row]
    /// The members that have proxied these requests.
    package var gateways: [String]
    /// The members that may have proxied more.
    package var notKnown: [String]
    package var sites: [Site] = []
    /// Further members that may have sites, or requests to them, which `sites` lacks.
    package var sitesNotKnown: [String] = []
    /// The newest first.
    package var failures: [Failure] = []

    package init(services: [Row], instances: [Row], gateways: [String], notKnown: [String]) {
        self.services = services
        self.instances = instances
        self.gateways = gateways
        self.notKnown = notKnown
    }
}
