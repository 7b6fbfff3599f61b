// SPDX-License-Identifier: Apache-2.0

import Counting
import GatewayAPI
import GatewayCluster
import GatewayHealth
import GatewayJobs
import GatewayMessages
import GatewayRequests
import GatewayTraffic
import HTTP1
import HTTPServer
import JSONText
import Journal
import Memberlist
import Messaging

/// `GET /self`: this node, its counters and its queues; other members call the method `self`.
struct SelfRoute: NodeFeature {
    let access: NodeAccess
    let server: ServerReference
    let counts: NamedCounts
    let admission: AccessControl
    let version: String

    func add(to router: inout Router) {
        router.on(.get, "/self", for: .status, handle: show)
    }

    private func show(_ request: Request) -> Handling {
        let permissions = admission.permissions(of: request)
        return .callback(Deadline(Deadline.nodeTimeout, or: .nodeNotReached)) { responder in
            access.report { report in
                responder.complete {
                    guard let report else { return Problem.nodeStopped.response }
                    return Response(json: body(report, permissions), capacity: 2_048)
                }
            }
        }
    }

    func add(to methods: inout PeerMethods) { methods.on(.report, answer) }

    /// Answers another member with the same body, but for the client's permissions.
    func answer(_: [UInt8], _: CallRequest) async throws(CallError) -> [UInt8] {
        let report = await withCheckedContinuation { continuation in
            access.report { continuation.resume(returning: $0) }
        }
        guard let report else { throw .stopped }
        var json = JSONWriter(capacity: 2_048)
        json.write(body(report, nil))
        return json.bytes
    }

    private func body(_ report: NodeReport, _ permissions: [Permission]?) -> SelfBody {
        let readiness = access.node.readiness
        let readings = counts.now(with: report)
        return SelfBody(
            name: report.name,
            version: version,
            address: report.advertisedAddress,
            bind: report.boundAddress,
            http: server.address ?? "",
            tls: server.speaksTLS ? true : nil,
            uptimeSeconds: report.uptime / .seconds(1),
            incarnation: report.incarnation,
            healthScore: report.healthScore,
            protocolVersions: VersionsBody(report.protocolVersions),
            delegateVersions: VersionsBody(report.delegateVersions),
            ready: access.isReady && !server.isEnding,
            joined: readiness.hasJoined,
            leaving: report.isLeaving,
            permissions: permissions?.map(\.rawValue),
            counters: readings.counters,
            queues: readings.gauges
        )
    }
}

/// `GET /healthz` and `GET /readyz`, for supervisors and load balancers.
struct HealthRoute: Sendable {
    /// A node whose thread needs longer than this is not healthy.
    private static let timeout: Duration = .seconds(1)

    let roster: Roster
    /// `nil` if the members come from no node.
    let access: NodeAccess?
    let feed: Feed
    let server: ServerReference

    func add(to router: inout Router) {
        router.on(.get, "/healthz", for: .open, handle: health)
        router.on(.get, "/readyz", for: .open, handle: readiness)
    }

    private func health(_: Request) -> Handling {
        guard let access else { return .now(Self.response(unless: nil)) }
        let deadline = Deadline(Self.timeout) {
            Self.response(unless: "The node does not respond.")
        }
        return .callback(deadline) { responder in
            access.report { report in
                let reason = report == nil ? "The node has stopped." : nil
                responder.complete { Self.response(unless: reason) }
            }
        }
    }

    private func readiness(_: Request) -> Handling {
        let deadline = Deadline(Self.timeout) { Self.response(unless: unreadiness(feed.trouble)) }
        return .callback(deadline) { responder in
            feed.findTrouble { trouble in
                responder.complete { Self.response(unless: unreadiness(trouble)) }
            }
        }
    }

    /// Why the node is not ready; `nil` when it is.
    private func unreadiness(_ trouble: JournalError?) -> String? {
        let readiness = roster.readiness
        if readiness.isLeaving || server.isEnding { return "The node is leaving the cluster." }
        if roster.isReady {
            switch trouble {
            case nil: return nil
            case .misplaced: return "The data directory was deleted, moved or replaced."
            case .diskFull: return "Messages cannot be stored, because the disk is full."
            default: return "Messages cannot be stored; the node's log says why."
            }
        }
        if readiness.listedElsewhere != nil {
            return "Members still list the node's name at another address."
        }
        if access == nil, !readiness.isReady {
            return "No member of the observed cluster responds."
        }
        if readiness.isReady { return "The node is still looking for members of its cluster." }
        return "The node has not reached another member of the cluster yet."
    }

    private static func response(unless reason: String?) -> Response {
        reason == nil
            ? Response(json: HealthBody(status: "ok"))
            : Response(.serviceUnavailable, json: HealthBody(status: "unavailable", reason: reason))
    }
}

/// `POST /leave`: leaves the cluster and ends the process.
///
/// A second request during the first one waits for the same leave. The route's preview counts the
/// messages that stay on the node's disk.
struct LeaveRoute: Sendable {
    /// How long the response to a leave waits for the journal; a hanging disk must not hold it up.
    private static let journalTimeout: Duration = .milliseconds(500)

    let access: NodeAccess
    let metadata: MetadataEditor
    let messages: MessageFeature
    let queues: JobQueues
    let traffic: TrafficFeature
    /// Runs when the response is on its way; pingd then ends.
    let whenLeft: @Sendable () -> Void

    func add(to router: inout Router) {
        router.on(.post, "/leave", for: .operate, handle: leave)
        router.on(.get, "/leave/preview", for: .operate, within: .journal(), respond: preview)
    }

    private func preview(_ request: Request) async throws(Problem) -> Response {
        try request.query.allow()
        let held = try await messages.journal?.answer(to: .holdings())
        return Response(json: StrandedBody(held, await queues.stranded(isPreview: true)))
    }

    /// `nil` if the journal does not tell.
    private func stranded() async -> StrandedBody? {
        guard let journal = messages.journal else { return StrandedBody(nil, .init()) }
        guard let held = await journal.perform(.holdings(), within: Self.journalTimeout) else {
            return nil
        }
        return StrandedBody(held, await queues.stranded(isPreview: false))
    }

    private func leave(_ request: Request) throws(Problem) -> Handling {
        let timeout = try request.query.timeout(standard: .seconds(5))
        try request.requireNoMembers(of: "a leave")
        // The client waits little longer than its timeout.
        let delay: Duration = min(traffic.visitorDelay, timeout / 2)
        let finishing =
            ServiceAnnouncer.timeout + MessageFeature.finishTimeout + Self.journalTimeout
            + JobQueues.retireTimeout
        return .respondingTask(.node(after: finishing + timeout * 2 + delay)) { responder in
            await traffic.withdraw(within: delay)
            async let announcement: Void = metadata.announce(
                .leave,
                within: ServiceAnnouncer.timeout
            )
            await traffic.drain(for: .leave)
            await announcement
            await messages.finishEvents()
            let end = ContinuousClock.now + timeout
            await queues.leave(within: timeout)
            queues.endWaits()
            await queues.finishLeases()
            await queues.stepDown()
            await access.node.finishCalls(within: max(.zero, end - .now))
            await queues.retire()
            let response = await leave(within: timeout)
            responder.complete { response }
            whenLeft()
        }
    }

    private func leave(within timeout: Duration) async -> Response {
        do throws(LeaveError) {
            try await access.node.leave(timeout: timeout)
            return Response(json: LeaveBody(told: true, stranded: await stranded()))
        } catch .timedOut {
            return Response(json: LeaveBody(told: false, stranded: await stranded()))
        } catch {
            return Problem.nodeStopped.response
        }
    }
}

extension StrandedBody {
    /// - `held`: `nil` for a node without a journal.
    fileprivate init(_ held: Holdings?, _ queues: JobQueues.Stranded?) {
        self.init(
            inbox: held?.inbox ?? 0,
            deadLetters: held?.deadLetters ?? 0,
            outbox: held?.outbox ?? 0
        )
        jobs = queues?.jobs
        if queues?.jobsAtDrained != 0 { jobsAtDrained = queues?.jobsAtDrained }
        if queues?.settings.isEmpty == false { queueSettings = queues?.settings }
    }
}
