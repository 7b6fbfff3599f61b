// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import MemberTraits
import Memberlist
import Reactor
import TextForms

/// `GET /requests`: asks the members for their failed and slow requests, and merges the lists.
final class RequestsRoute: NodeFeature {
    private static let timeout: Duration = .seconds(2)
    private static let deadline = Deadline(.seconds(5), or: .nodeNotReached)

    private let access: NodeAccess
    private let monitor: RequestMonitor
    private let admission: AccessControl

    init(access: NodeAccess, monitor: RequestMonitor, admission: AccessControl) {
        self.access = access
        self.monitor = monitor
        self.admission = admission
    }

    func add(to methods: inout PeerMethods) { methods.on(.requests, answer) }

    func add(to router: inout Router) {
        router.on(.get, "/requests", for: .read, within: Self.deadline, respond: list)
    }

    /// Answers the method `pingd.requests`.
    func answer(_ body: [UInt8], _: CallRequest) throws(CallError) -> [UInt8] {
        guard admission.allows(.read) else { throw .failed("The node does not allow reading.") }
        guard let filter = try? RequestFilter(json: body) else {
            throw .failed("The filter is malformed.")
        }
        return own(filter).json
    }

    private func own(_ filter: RequestFilter) -> RequestsBody {
        let log: RequestLog = monitor.requestLog
        var body: RequestsBody = filter.select(from: log.entries)
        if let dropped = log.droppedAt, dropped >= filter.since { body.complete = false }
        return body
    }

    private func list(_ request: Request) async throws(Problem) -> Response {
        let filter = try RequestFilter(request.query)
        let others: ProxyingMembers = .init(access.roster, try access.roster.services())
        let replies: [String: CallResult] = await access.callEach(
            .requests,
            of: others.asked,
            body: filter.json,
            within: Self.timeout
        )
        var lists: [String: RequestsBody] = replies.compactMapValues {
            try? RequestsBody(json: $0.get())
        }
        lists[access.roster.localName] = own(filter)
        let entries: [RequestLog.Entry] = lists.flatMap { gateway, list in
            list.requests.suffix(filter.limit).compactMap { request in
                var request: LoggedRequestBody = request
                request.gateway = gateway
                return Timestamp.unixMilliseconds(rfc3339: request.at).map {
                    RequestLog.Entry(at: $0, request: request)
                }
            }
        }
        var body: RequestsBody = filter.select(from: entries.sorted { $0.at < $1.at })
        body.complete = body.complete && lists.values.allSatisfy(\.complete)
        body.notKnown = (others.all + others.absentGateways).filter { lists[$0] == nil }.sorted()
        return Response(json: body, capacity: 1_024)
    }
}

/// Which requests a client wants; also the body of `pingd.requests`.
struct RequestFilter: APIBody {
    var failed: Bool = true
    /// Also those that took at least so long.
    var slowerMs: Double? = 0
    /// Milliseconds since 1970.
    var since: Int64 = 0
    var limit: Int = 100

    /// Keeps `limit` of the matching entries, chosen as the log chooses: a flood hides nothing.
    func select(from entries: [RequestLog.Entry]) -> RequestsBody {
        var log = RequestLog(limit: max(1, limit))
        for entry in entries where entry.at >= since {
            let isSlow: Bool = slowerMs.map { entry.request.durationMs >= $0 } ?? false
            if isSlow || failed && entry.request.failed { log.add(entry) }
        }
        return RequestsBody(requests: log.entries.map(\.request), complete: log.droppedAt == nil)
    }
}

extension RequestFilter {
    init(_ query: Query) throws(Problem) {
        try query.allow("failed", "slower", "since", "limit")
        self.init()
        since = try query.since(now: UnixTime.now.milliseconds) ?? 0
        limit = try query.limit(atMost: RequestLog.limit) ?? limit
        let wantsFailed: Bool = try query.flag("failed") ?? false
        guard let text = try query.single("slower") else {
            if wantsFailed { slowerMs = nil }
            return
        }
        guard let time = Duration(text: text), time >= RequestLog.slowTime else {
            throw .invalidRequest(
                field: "slower",
                reason: "slower must have a unit, as in 1s, and be at least "
                    + "\(RequestLog.slowTime.text); quicker requests are not kept."
            )
        }
        (failed, slowerMs) = (wantsFailed, time / .milliseconds(1))
    }
}
