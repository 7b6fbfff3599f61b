// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /services`.
package struct ServicesBody: APIBody {
    /// Sorted by name.
    package var services: [ServiceBody]
    /// The members whose latest instances are not known; `nil` if there is no such member.
    package var notKnown: [String]?
    /// False at a first node that has reached no other member; otherwise `nil`.
    package var complete: Bool?

    package init(services: [ServiceBody]) { self.services = services }
}

/// One service, and the answer to `GET /services/{name}`.
package struct ServiceBody: APIBody {
    package var name: String
    /// The number of healthy instances.
    package var healthy: Int
    /// Sorted by the names of their members, and then by id.
    package var instances: [InstanceBody]
    /// Up to 20 members that may have other instances than these.
    package var notKnown: [String]?
    /// See `ServicesBody.complete`.
    package var complete: Bool?

    package init(name: String, healthy: Int, instances: [InstanceBody]) {
        self.name = name
        self.healthy = healthy
        self.instances = instances
    }
}

/// One instance of a service.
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
    /// `nil` if the member names no instance, as with one plain `--service`.
    package var id: String?
    /// `nil` for an entry that stands for instances that are not known.
    package var weight: Int?
    package var tags: [String]?
    /// The hostnames that it announces.
    package var publish: [String]?
    /// A doubt about `health`, as a sentence.
    package var note: String?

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
    /// One of `instances`; one that has not reached the wanted state, if there is any.
    package var instance: InstanceBody
    /// Requests that this node still proxies to these instances.
    package var open: Int
    package var instances: [InstanceBody] = []

    package init(service: String, instance: InstanceBody, open: Int) {
        self.service = service
        self.instance = instance
        self.open = open
    }
}

/// The answer to `GET`, `PUT` and `DELETE /services/{name}/instances/{id}`.
package struct OwnInstanceBody: APIBody {
    package var service: String
    package var instance: InstanceBody
    /// The address to which the node proxies requests.
    package var target: String
    /// `settings` or `registration`.
    package var source: String
    /// Requests that this node proxies to the instance at the moment.
    package var open: Int
    /// Whether the instance is healthy at its latest address, and all that it replaces has drained.
    package var settled: Bool = false
    /// Whether the journal has the registration or the removal, so that it outlasts a restart.
    package var stored: Bool = false
    /// The address that will serve in place of `target` once its check has passed.
    package var nextTarget: String?
    /// Why the last check of the latest address has failed, as a sentence.
    package var checkFailure: String?
    /// The id of the instance that has replaced this one.
    package var replacedBy: String?
    /// When the registration ends unless it is renewed: RFC 3339 with milliseconds, UTC.
    package var expires: String?
    /// Why hostnames that this request has added will not be served, a sentence each.
    package var notes: [String]?

    package init(service: String, instance: InstanceBody, target: String, source: String, open: Int)
    {
        self.service = service
        self.instance = instance
        self.target = target
        self.source = source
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

/// The answer to `POST /services/{name}/retire`.
package struct RetirementBody: APIBody {
    package var service: String
    /// Whether the node had remembered a lost instance of it, or a site has ended.
    package var retired: Bool
    /// The announced hostnames that the service has given up.
    package var hostnames: [String]?
    /// The gateways that have not replied, and may still serve one.
    package var notKnown: [String]?

    package init(service: String, retired: Bool) {
        self.service = service
        self.retired = retired
    }
}
