// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import ServiceRouting

/// `/services/{name}/instances/{id}`: shows, registers and removes one instance of this node.
struct InstancesRoute: NodeFeature {
    let roster: Roster
    let services: LocalServices
    let gateways: SiteSurvey

    func add(to router: inout Router) {
        router.on(.get, "/services/{name}/instances/{id}", for: .read, respond: show)
        router.on(.put, "/services/{name}/instances/{id}", for: .operate, handle: register)
        router.on(.delete, "/services/{name}/instances/{id}", for: .operate, handle: remove)
    }

    private func show(_ request: Request) throws(Problem) -> Response {
        try request.query.allow()
        return Response(
            json: try body(of: try Self.name(in: request), isStored: services.store?.isCurrent)
        )
    }

    private func register(_ request: Request) throws(Problem) -> Handling {
        let timeout: Duration = try request.query.timeout(standard: .zero)
        let name: InstanceName = try Self.name(in: request)
        try request.requireJSON()
        guard let settings = services.settings else { throw .nodeNotReached }
        guard !settings.registrable.isEmpty else {
            throw .notRegistrable("start pingd with --service-register, such as 127.0.0.1/32")
        }
        let registration = try Registration(request.body, of: name, defaults: settings.defaults)
        // Only new hostnames are judged, so that a gateway's reload cannot stop a renewal.
        let known = Set<String>(
            services.table.instances(of: name.service).flatMap(\.latest.definition.hostnames)
        )
        let claims: [HostnameClaims.Claim] = registration.definition.hostnames
            .filter { !known.contains($0) }.map { .init($0, by: name.service) }
        guard !claims.isEmpty else {
            let isNew: Bool = try services.register(registration)
            return .task(.instances(after: timeout)) { () async throws(Problem) in
                try await response(about: name, isNew: isNew, within: timeout)
            }
        }
        return .task(.instances(after: timeout + .seconds(1))) { () async throws(Problem) in
            let notes: [String] = try await gateways.review(claims).notes(on: claims)
            let isNew: Bool = try services.register(registration)
            return try await response(about: name, isNew: isNew, notes: notes, within: timeout)
        }
    }

    private func response(
        about name: InstanceName,
        isNew: Bool,
        notes: [String] = [],
        within timeout: Duration
    )
        async throws(Problem) -> Response
    {
        let isStored: Bool? = await services.store?.flush(within: Deadline.storeTimeout)
        if timeout > .zero {
            await services.wait(atMost: timeout) {
                $0.isSettled(name) || $0[name]?.state ?? .draining == .draining
            }
            if services.table.isSettled(name) { await services.announcer.awaitGossip() }
        }
        var body: OwnInstanceBody = try body(of: name, isStored: isStored)
        body.notes = notes.isEmpty ? nil : notes
        return Response(isNew ? .created : .ok, json: body)
    }

    private func remove(_ request: Request) throws(Problem) -> Handling {
        try request.query.allow(
            "timeout",
            "endStreams",
            "crashed",
            "stopping",
            "expected",
            "served"
        )
        let isExpectedBack: Bool = try request.query.flag("expected") == true
        let isStopping: Bool = try request.query.flag("stopping") == true
        let hasCrashed: Bool = try request.query.flag("crashed") == true
        let hasServed: Bool = try request.query.flag("served") ?? true
        let end: InstanceExit =
            hasCrashed
            ? .crash(hasServed: hasServed) : isExpectedBack ? .stop(hasServed: hasServed) : .removal
        let timeout: Duration = try .timeout(request.query.single("timeout") ?? "30s")
        let streamTime: Duration =
            try request.query.single("endStreams").map(Registration.streamTime)
            ?? Registration.standardStreamTime
        let name: InstanceName = try Self.name(in: request)
        let before: OwnInstanceBody = try body(of: name, isStored: nil)
        try services.change { table, _ throws(Problem) in
            guard table[name]?.isRegistered != false else { throw .instanceOfSettings(name) }
            if isStopping {
                for application in table[name]?.applications ?? [] { application.noteStopping() }
            }
            table.remove(name, by: end, streamsEnd: MonotonicClock.now + streamTime)
        }
        return .task(.instances(after: timeout)) {
            await services.wait(atMost: timeout) { $0[name]?.drain != .removed }
            await services.announcer.awaitGossip()
            var after: OwnInstanceBody = before
            after.stored = await services.store?.flush(within: Deadline.storeTimeout) == true
            after.open = services.table[name]?.open ?? 0
            after.settled = false
            after.expires = nil
            after.instance.health = ServiceInstance.Health.draining.rawValue
            after.instance.reason = "The instance was removed."
            return Response(json: after)
        }
    }

    static func service(in request: Request) throws(Problem) -> ServiceName {
        guard let service = ServiceName(request.parameters["name"] ?? "") else {
            throw .invalidRequest(
                field: "name",
                reason: "The name of a service must be 1 to 63 letters, digits and hyphens, "
                    + "without a hyphen at either end."
            )
        }
        return service
    }

    private static func name(in request: Request) throws(Problem) -> InstanceName {
        let service = try service(in: request)
        guard let id = InstanceID(request.parameters["id"] ?? "") else {
            throw .invalidRequest(field: "id", reason: "An id must be \(InstanceID.rule).")
        }
        return InstanceName(service, id)
    }

    private func body(of name: InstanceName, isStored: Bool?) throws(Problem) -> OwnInstanceBody {
        guard services.settings != nil else { throw .nodeNotReached }
        let table: InstanceTable = services.table
        guard let instance = table[name] else {
            throw table.absence(of: name.id.text, in: name.service.text)
        }
        var body = OwnInstanceBody(
            service: name.service.text,
            instance: try services.body(of: instance, roster),
            target: instance.serving.definition.url,
            source: instance.isRegistered ? "registration" : "settings",
            open: instance.open
        )
        body.settled = table.isSettled(name)
        body.stored = instance.isRegistered && isStored == true
        body.nextTarget = instance.next?.definition.url
        body.checkFailure = instance.latest.failure
        body.replacedBy = instance.replacedBy?.text
        body.expires = instance.expiry.map {
            let left: Int64 = ($0 - MonotonicClock.now).nanoseconds / 1_000_000
            return Timestamp.rfc3339(unixMilliseconds: UnixTime.now.milliseconds + left)
        }
        return body
    }
}

extension LocalServices {
    func body(of instance: LocalInstance, _ roster: Roster) throws(Problem) -> InstanceBody {
        guard let member = roster.localMember else { throw .nodeStopped }
        let offer: ServiceOffer = instance.offer(
            isAlone: table.isAlone(instance.name),
            gossipHost: settings?.gossipHost
        )
        return InstanceBody(ServiceInstance(member: member, offer: offer))
    }
}

extension InstanceTable {
    /// The error for an id that no instance of the settings or of a registration has.
    func absence(of id: String, in service: String) -> Problem {
        let replica = ServiceName(service).map(announced)?.first { $0.id.text == id }
        guard let owner = replica?.owner.name.id else { return .noSuchInstance(id, of: service) }
        let detail: String =
            "\"\(id)\" is one address of the instance \"\(owner)\", which is drained and changed "
            + "as a whole; name that instance."
        return Problem(.notFound, .unknownInstance, detail)
    }
}

extension Deadline {
    /// How long a change of instances waits for the journal; a hanging disk must not stop a deploy.
    static let storeTimeout: Duration = .seconds(2)

    /// For work that waits for instances, and then for the gossip and the journal.
    static func instances(after timeout: Duration) -> Deadline {
        .node(after: timeout + ServiceAnnouncer.timeout + storeTimeout, cancelsWork: true)
    }
}
