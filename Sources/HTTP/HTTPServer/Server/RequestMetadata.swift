// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Logging
import Reactor

/// The data of a request that its response needs.
struct RequestMetadata {
    /// The `X-Request-Id` of the response.
    let id: String
    /// `nil` unless requests are logged.
    var log: DebugRecord?
    /// `nil` for a refused connection, which has no request.
    var measured: RequestCounter.Measured?
    /// `nil` for a refused connection, for a malformed request, and for the sole handler's.
    var request: RoutedRequest?
    /// The head of a request to the sole handler.
    var unrouted: Head?

    /// See `Router.fieldChange`.
    var fieldChange: Router.FieldChange? { request?.fieldChange }

    /// The response with which the present rules refuse the request; `nil` if they admit it.
    func refusal(by router: Router, of client: SocketAddress) -> Response? {
        guard let head = unrouted else { return request?.refusal(by: router, of: client) }
        var info = RequestHeadInfo(
            method: head.method,
            path: head.path,
            fields: head.fields,
            group: .open
        )
        info.client = client
        return router.admission(info)
    }
}

/// Logs one request at level debug.
///
/// The line has neither the query nor fields, because they may hold secrets.
final class DebugRecord {
    private let head: Head
    private let began: Instant

    init(_ head: Head) {
        self.head = head
        began = MonotonicClock.now
    }

    func write(_ status: HTTPStatus, bytes: Int, id: String, peer: String, to logger: Logger) {
        let (seconds, attoseconds) = (MonotonicClock.now - began).components
        let microseconds = seconds * 1_000_000 + attoseconds / 1_000_000_000_000
        logger.debug(
            "request",
            metadata: [
                "id": "\(id)", "peer": "\(peer)", "method": "\(head.method.name)",
                "path": "\(head.path)", "status": "\(status.code)", "bytes": "\(bytes)",
                "us": "\(microseconds)",
            ]
        )
    }
}

/// Generates request IDs of 15 characters: eight random ones for the loop, and a counter.
final class RequestIDGenerator {
    private var count: UInt64 = 0
    /// The last ID.
    private var text: [UInt8] = Array(repeating: alphabet[0], count: 15)

    init(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        write(random.next(), at: 0..<8)
    }

    func next() -> String {
        count &+= 1
        // Only the last digit changes, unless there is a carry.
        write(count, at: count & 31 == 0 ? 8..<15 : 14..<15)
        return String(unsafeUninitializedCapacity: text.count) {
            $0.initialize(fromContentsOf: text)
        }
    }

    /// The client's ID, if it has 1 to 128 visible ASCII characters.
    static func accepted(_ id: String?) -> String? {
        guard let id, (1...128).contains(id.utf8.count),
            id.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { return nil }
        return id
    }

    private func write(_ number: UInt64, at indices: Range<Int>) {
        var rest = number
        for index in indices.reversed() {
            text[index] = Self.alphabet[Int(rest & 31)]
            rest >>= 5
        }
    }

    private static let alphabet: [UInt8] = Array("0123456789abcdefghjkmnpqrstvwxyz".utf8)
}

/// Counts and logs requests, in whichever protocol they come.
extension ServerLoop {
    func begin(_ request: RoutedRequest) -> RequestMetadata {
        counters.requests.increment()
        return RequestMetadata(
            id: request.requestID ?? requestIDs.next(),
            log: logsRequests ? DebugRecord(request.head) : nil,
            measured: requestCounter.begin(request.route, request.head.method, at: loop.now),
            request: request
        )
    }

    func begin(_ head: Head, at sole: SoleHandler) -> RequestMetadata {
        counters.requests.increment()
        return RequestMetadata(
            id: RequestIDGenerator.accepted(head.fields[.requestID]) ?? requestIDs.next(),
            log: logsRequests ? DebugRecord(head) : nil,
            measured: requestCounter.begin(sole.route, head.method, at: loop.now),
            unrouted: head
        )
    }

    func begin(refusing fault: HTTPFault, of peer: SocketAddress) -> RequestMetadata {
        counters.count { statistics in
            statistics.faults[fault.reason, default: 0] += 1
            if fault == .timeout { statistics.timeouts += 1 }
        }
        context.logger.debug(
            "refused a malformed request",
            metadata: ["peer": "\(peer.peerName)", "reason": "\(fault.reason)"]
        )
        return RequestMetadata(
            id: requestIDs.next(),
            measured: requestCounter.begin(Router.malformed, nil, at: loop.now)
        )
    }

    /// Adds the request's ID and the date.
    func response(_ response: Response, _ metadata: RequestMetadata) -> ServerResponse {
        var fields = response.fields
        metadata.fieldChange?(&fields)
        return ServerResponse(
            response.status,
            fields: fields,
            body: response.body,
            requestID: metadata.id,
            date: date
        )
    }

    /// The same for the head of an application's response.
    func response(_ head: consuming Head, _ metadata: borrowing RequestMetadata)
        -> ServerResponse
    {
        if let change = metadata.fieldChange { head.changeFields(change) }
        return ServerResponse(head, requestID: metadata.id, date: date)
    }

    /// Counts and logs a response.
    func count(
        _ status: HTTPStatus,
        bytes: Int,
        _ metadata: borrowing RequestMetadata,
        to socket: ClientSocket
    ) {
        counters.add(status)
        if let measured = metadata.measured {
            requestCounter.end(measured, status, at: MonotonicClock.now)
        }
        metadata.log?.write(
            status,
            bytes: bytes,
            id: metadata.id,
            peer: socket.peer.peerName,
            to: context.logger
        )
    }

    /// Counts a request whose client has disconnected before the response.
    func countDeparture(_ metadata: RequestMetadata?) {
        if let measured = metadata?.measured { requestCounter.abandon(measured) }
    }
}
