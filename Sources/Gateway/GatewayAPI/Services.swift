// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /services`.
package struct ServicesBody: APIBody {
    /// Sorted by name.
    package var services: [ServiceBody]

    package init(services: [ServiceBody]) { self.services = services }
}

/// One service, and the answer to `GET /services/{name}`.
package struct ServiceBody: APIBody {
    package var name: String
    /// The number of healthy instances.
    package var healthy: Int
    /// Sorted by the names of their members.
    package var instances: [InstanceBody]

    package init(name: String, healthy: Int, instances: [InstanceBody]) {
        self.name = name
        self.healthy = healthy
        self.instances = instances
    }
}

/// One service at one member.
package struct InstanceBody: APIBody {
    package var member: String
    /// `healthy`, `starting`, `failing`, `draining`, `unknown`, or the member's state if that is
    /// `suspect`, `dead` or `left`.
    package var health: String
    /// When `health` began: RFC 3339 with milliseconds, UTC.
    package var since: String
    /// Why the instance gets no requests, as a sentence; `nil` if it is healthy.
    package var reason: String?
    /// `http`, `https` or `tcp`.
    package var scheme: String
    /// `host:port` at which other machines reach the application without the proxy.
    package var address: String?

    package init(
        member: String,
        health: String,
        since: String,
        reason: String?,
        scheme: String,
        address: String?
    ) {
        self.member = member
        self.health = health
        self.since = since
        self.reason = reason
        self.scheme = scheme
        self.address = address
    }
}

/// The answer to `POST /services/{name}/drain` and `/resume`.
package struct DrainBody: APIBody {
    package var service: String
    package var instance: InstanceBody
    /// Requests that this node still relays to the application.
    package var open: Int

    package init(service: String, instance: InstanceBody, open: Int) {
        self.service = service
        self.instance = instance
        self.open = open
    }
}

/// The data of the event `service-update`.
package struct ServiceEventBody: APIBody {
    /// RFC 3339 with milliseconds, UTC.
    package var at: String
    package var service: String
    package var instance: InstanceBody

    package init(at: String, service: String, instance: InstanceBody) {
        self.at = at
        self.service = service
        self.instance = instance
    }
}
