// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// Sends and counts responses.
extension Session {
    func respond(_ response: Response, _ metadata: RequestMetadata) -> ServerEffect {
        if let whenLost = response.whenLost { expectDelivery(orElse: whenLost) }
        guard let prepared = response.prepared, metadata.fieldChange == nil else {
            var response = response
            response.forbidCaching()
            count(response.status, bytes: response.body.count, metadata)
            return connection.respond(serverResponse(response, metadata), at: now)
        }
        count(prepared.status, bytes: prepared.body.count, metadata)
        return connection.respond(prepared, requestID: metadata.id, date: server.date, at: now)
    }

    func serverResponse(_ response: Response, _ metadata: RequestMetadata) -> ServerResponse {
        server.response(response, metadata)
    }

    func count(_ status: HTTPStatus, bytes: Int, _ metadata: RequestMetadata) {
        server.count(status, bytes: bytes, metadata, to: socket)
    }

    /// Counts, once each, the limits that have taken effect without a response.
    func count(_ state: ConnectionState) {
        if state.isHeldBack, !isHeldBack { server.counters.count { $0.pipelinesHeld += 1 } }
        isHeldBack = state.isHeldBack
        guard let end = state.silentClose, !isEndCounted else { return }
        isEndCounted = true
        server.counters.count { statistics in
            switch end {
            case .idle: statistics.idleTimeouts += 1
            case .writeStall: statistics.writeStalls += 1
            case .unreadBody: statistics.bodiesCutOff += 1
            }
        }
    }
}

/// Responses that are made after the handler has returned.
extension Session {
    /// Responds to the request with that number.
    ///
    /// - Returns: false if the request has had its response.
    func complete(_ number: UInt64, _ response: () -> Response) -> Bool {
        guard let pending, pending.topic == nil, number == requestNumber else { return false }
        answer(pending, with: response())
        return true
    }

    /// Begins a stream as the response to the request with that number, unless it has had one.
    func begin(_ stream: ResponseStream, with head: Response, for number: UInt64) {
        guard let pending, pending.topic == nil, number == requestNumber else { return }
        answer(pending) { begin(stream, with: head, $0) }
    }

    func answer(_ pending: PendingReply, with response: Response) {
        answer(pending) { respond(response, $0) }
    }

    /// Ends the wait of a request, and sends its response, or the beginning of one.
    func answer(_ pending: PendingReply, _ respond: (RequestMetadata) -> ServerEffect) {
        forgetPending()
        connection.borrow(from: &server.buffers)
        pump(respond(pending.metadata))
        endTurn()
    }

    /// Completes a parked request if its handler has a response now, or runs that of a held one.
    func checkParked(last: Bool) {
        guard let pending else { return }
        switch pending.kind {
        case .later: break
        case .parked(_, let check):
            if let response = check(last) {
                answer(pending, with: response)
            } else if last {
                answer(pending, with: server.router.problem(.overloaded))
            }
        case .held(let hold, let handler):
            guard let request = pending.metadata.request,
                last || hold.remaining(request.group, request.path) == nil
            else { return }
            answer(pending) { follow(handler(), $0) }
        }
    }
}

/// Responses that outlast a change of the rules of admission.
extension Session {
    /// Ends the open request if its client may not make it any more.
    ///
    /// Only a parked request gets the refusal. Any other has begun its response or its work, and a
    /// refusal would claim that nothing was done. So its connection closes.
    func endRefusedRequest() {
        let metadata: RequestMetadata? = pending?.metadata ?? stream?.metadata ?? exchangeMetadata
        guard !isClosed, let refusal = metadata?.refusal(by: server.router, of: socket.peer) else {
            return
        }
        guard let pending, pending.topic != nil else { return close(.excluded) }
        answer(pending, with: refusal)
    }
}

/// A request that waits for its response.
final class PendingReply {
    enum Kind {
        case later(whenGone: (@Sendable () -> Void)?, onDeadline: @Sendable () -> Response)
        case parked(on: Topic, check: @Sendable (_ last: Bool) -> Response?)
        /// The handler has not run yet.
        case held(by: RequestHold, handler: () -> Reply)
    }

    let kind: Kind
    private var limit: ReplyDeadline
    let metadata: RequestMetadata

    init(_ kind: Kind, until deadline: Instant, _ metadata: RequestMetadata) {
        self.kind = kind
        limit = ReplyDeadline(at: deadline)
        self.metadata = metadata
    }

    /// Whether the request ends when its client leaves: it waits for news, or another node works
    /// for it.
    var endsWithClient: Bool { topic != nil || whenGone != nil }

    var deadline: Instant { limit.time }

    /// Whether the time for the response is over.
    func isOverdue(at now: Instant) -> Bool { limit.isOverdue(at: now) }

    /// The handler's action for a client that disconnects.
    var whenGone: (@Sendable () -> Void)? {
        if case .later(let whenGone, _) = kind { whenGone } else { nil }
    }

    /// The topic of a parked or held request.
    var topic: Topic? {
        switch kind {
        case .later: nil
        case .parked(let topic, _): topic
        case .held(let hold, _): hold.topic
        }
    }
}

/// Identifies a connection on its loop, and is never used again.
struct SessionID: Hashable, Sendable {
    let number: UInt64
}

/// The stream that a session is sending; an object, so that other sessions keep no room for one.
final class ActiveStream {
    var response: ResponseStream
    /// That of the request which the stream answers.
    let metadata: RequestMetadata

    init(_ response: ResponseStream, _ metadata: RequestMetadata) {
        self.response = response
        self.metadata = metadata
    }
}

/// Responses whose content is produced while it is sent.
extension Session {
    /// The progress of a stream in one turn.
    struct StreamTurn {
        /// Most pieces of one stream in one turn.
        static let piecesPerTurn = 8

        var pieces = 0
        /// Whether the stream has nothing more for now.
        var isDry = false
    }

    func begin(_ stream: ResponseStream, with head: Response, _ metadata: RequestMetadata)
        -> ServerEffect
    {
        count(head.status, bytes: head.body.count, metadata)
        let effect = connection.stream(serverResponse(head, metadata), at: now)
        guard connection.isStreaming else { return effect }
        if stream.hasEnd { resetIfKilled() }
        self.stream = ActiveStream(stream, metadata)
        server.wait(self, on: stream.topic, isStream: true)
        return effect
    }

    /// Checks for news, and with `isHeartbeat` sends a heartbeat, unless content is unsent.
    func look(isHeartbeat: Bool) {
        checkParked(last: false)
        guard !isClosed, stream != nil else { return }
        connection.borrow(from: &server.buffers)
        if isHeartbeat, connection.unsentCount == 0 { _ = produce(.heartbeat) }
        pump(.wait)
        endTurn()
    }

    /// Sends the next piece of the stream; while the last one is unsent, only its end.
    func fill(_ turn: inout StreamTurn) {
        guard !turn.isDry else { return }
        guard turn.pieces < StreamTurn.piecesPerTurn else {
            // Do not wait for the socket to be writable: it is not while it is nearly full, and
            // without unsent bytes the write stall of its reader would not be noticed.
            return server.lookAgain(at: self)
        }
        turn.pieces += 1
        let isBehind = connection.unsentCount > 0
        let room = isBehind ? 0 : server.context.settings.streamPieceBytes
        turn.isDry = !produce(.room(bytes: room))
    }

    /// - Returns: whether the stream has more.
    private func produce(_ occasion: ResponseStream.Occasion) -> Bool {
        server.content.removeAll(keepingCapacity: true)
        let step = stream?.response.next(&server.content, occasion) ?? .wait
        let content: [UInt8] = server.content
        connection.send(content.span, at: now)
        if step == .end { _ = endStream() }
        return step == .more
    }

    /// Ends the stream, and closes the connection after its unsent content.
    func endStream() -> ServerEffect {
        forgetStream()
        return connection.endStream(closes: true, at: now)
    }

    func forgetStream() {
        guard let stream else { return }
        self.stream = nil
        server.stopWaiting(self, on: stream.response.topic, isStream: true)
    }
}
