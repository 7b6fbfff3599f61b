// SPDX-License-Identifier: Apache-2.0

package import Determinism
import TextForms

/// The server's side of one HTTP/1.1 connection (RFC 9112), without its socket.
///
/// The driver, `Session` in `HTTPServer`, hands in bytes, responses and the time. Each call returns
/// the next step for the driver (`ServerEffect`); `demand`, `write` and `nextDeadline` tell it when
/// to read, write and call again. Requests are handled one at a time: the next one is read after
/// the response to the previous one, which keeps responses in order, and ignores all bytes behind a
/// request that closes the connection. How the bytes were split never matters.
///
/// Not copyable: a copy would cost every turn of every connection.
package struct ServerConnection: ~Copyable, Sendable {
    enum Phase: Equatable, Sendable {
        /// Between requests, or in a head; can go to any other phase.
        case head
        /// The driver has to accept a body; can go to `body`, `answering`, `skipping`, `closing`.
        case deciding
        /// Reads a body that the driver gets as a whole; can go to `answering`.
        case body
        /// The driver owes a response; can go to `head`, `streaming`, `skipping`, `closing`.
        case answering
        /// The driver sends a response in pieces; can go to `head`, `skipping`, `closing`,
        /// `closed`.
        case streaming
        /// Drops the rest of a body after its response; can go to `head`, `closing`.
        case skipping
        /// Writes the last responses, and drops all input; can go to `closed`.
        case closing
        case closed
    }

    /// The properties of the current request that its response depends on.
    struct Exchange: Equatable, Sendable {
        /// The input was malformed, or the connection is rejected; the connection closes
        /// afterwards.
        var isFault = false
        var isHead = false
        var isHTTP10 = false
        var keepsAlive = false
        var expectsContinue = false
        var length = BodyLength.none
    }

    let sharedLimits: SharedLimits
    var phase = Phase.head
    /// The beginning of the phase; in `head`, of the head itself or of the idle time.
    var since: Instant
    /// When the last byte of a body arrived.
    var lastProgress: Instant
    /// When the peer last took a byte of a response.
    package internal(set) var lastWrite: Instant

    var input: [UInt8] = []
    /// Bytes of `input` that have been parsed.
    var consumed = 0
    var output: [UInt8] = []
    /// A large body to be written after `output`, shared with the handler instead of copied.
    var tail: [UInt8] = []
    /// Bytes of `output`, then of `tail`, that have been written.
    var written = 0
    /// Responses in `output`.
    var unsentResponses = 0

    /// The request that is being read, if any.
    ///
    /// An array, because connections lend its storage to each other (`ConnectionBuffers`): an idle
    /// connection has no room for a request.
    var reading: [RequestReading] = []
    /// Empty lines in front of the next request.
    var emptyLines: UInt8 = 0
    var exchange = Exchange()

    /// Whether the peer has closed its sending side, or the whole connection.
    package internal(set) var peerHasEnded = false
    var isFinishing = false
    /// Whether the connection closes after its next response.
    package var closesAfterResponse = false
    /// Whether a closing connection reads on, because the peer may still be sending.
    var lingers = true
    package internal(set) var silentClose: SilentClose?
    /// Whether a request waits until the peer has taken earlier responses.
    package internal(set) var isHeldBack = false
    /// The response that is sent in pieces.
    var outgoing = OutgoingStream()

    package init(limits: SharedLimits, at now: Instant) {
        sharedLimits = limits
        since = now
        lastProgress = now
        lastWrite = now
    }

    var limits: HTTPLimits { sharedLimits.values }

    /// Whether a head has begun to arrive.
    var isInHead: Bool { phase == .head && !reading.isEmpty }

    /// Whether the connection waits for a request, and everything is written.
    package var isIdle: Bool { phase == .head && !isInHead && unsentCount == 0 }

    // MARK: Input

    /// - `spare`: lends its buffer to a head with which the bytes begin.
    package mutating func receive(
        _ bytes: borrowing Span<UInt8>,
        in spare: consuming HeaderFields = HeaderFields(),
        at now: Instant
    ) -> ServerEffect {
        guard phase != .closing, phase != .closed, !bytes.isEmpty else { return .wait }
        if consumed > 0 {
            input.removeSubrange(0..<consumed)
            consumed = 0
        }
        lastProgress = now
        guard isBetweenRequests, bytes[0] != ASCII.carriageReturn else {
            input.append(contentsOf: bytes)
            return process(at: now)
        }
        // Most heads come whole, and are read where they lie.
        do throws(HTTPFault) {
            let found = try parseHead(bytes, in: spare, at: now)
            let rest: Span<UInt8> = bytes.extracting(droppingFirst: found?.byteCount ?? 0)
            if !rest.isEmpty { input.append(contentsOf: rest) }
            return found.map { begin($0.head, at: now) } ?? .wait
        } catch {
            return refuse(error, at: now)
        }
    }

    /// Receives bytes that begin with `head`, which saves parsing it again.
    ///
    /// The result is that of `receive(_:at:)`. `head` must have been parsed under the same limits.
    package mutating func receive(
        _ bytes: borrowing Span<UInt8>,
        beginningWith head: Head,
        lending buffers: inout ConnectionBuffers,
        at now: Instant
    ) -> ServerEffect {
        borrow(from: &buffers)
        guard isBetweenRequests, let count = head.byteCount else { return receive(bytes, at: now) }
        if consumed > 0 {
            consumed = 0
            input.removeAll(keepingCapacity: true)
        }
        if bytes.count > count { input.append(contentsOf: bytes.extracting(count...)) }
        lastProgress = now
        return begin(head, at: now)
    }

    /// The peer has closed its sending side, and may still read responses.
    ///
    /// The response to the current request must follow within `HTTPLimits.halfClosed`.
    package mutating func receiveEnd(at now: Instant) -> ServerEffect {
        peerHasEnded = true
        if phase == .answering { since = now }
        if phase == .streaming, !isUpgraded {
            // A half-closed connection looks like one whose client has gone. No client is known to
            // half-close and read an endless stream, so that the stream ends here.
            phase = .closed
            return .wait
        }
        return process(at: now)
    }

    // MARK: Responses

    /// Reads the body of the request that the driver was asked to decide on.
    package mutating func proceed(at now: Instant) -> ServerEffect {
        guard phase == .deciding else { return .wait }
        if case .bytes(let count) = exchange.length, count > limits.bodyBytes {
            return refuse(.bodyTooLarge(limit: limits.bodyBytes), at: now)
        }
        if exchange.expectsContinue {
            beginWrite(at: now)
            output.append(contentsOf: ResponseSerializer.continueLine)
        }
        beginBody(drops: false)
        enter(.body, at: now)
        return process(at: now)
    }

    /// Responds to the current request, if there is one.
    package mutating func respond(_ response: ServerResponse, at now: Instant) -> ServerEffect {
        guard isAwaitingResponse else { return .wait }
        let keeps = mayKeepAlive(asksToClose: response.asksToClose)
        let serializer = makeSerializer(keeps, at: now)
        serializer.append(headOf: response, length: response.body.count, to: &output)
        if let body = serializer.append(response.body, of: response.status, to: &output) {
            tail = body
        }
        return endResponse(keepsAlive: keeps, at: now)
    }

    /// The same with a copy of `content` in place of the response's body.
    package mutating func respond(
        _ response: ServerResponse,
        content: borrowing Span<UInt8>,
        at now: Instant
    ) -> ServerEffect {
        guard isAwaitingResponse else { return .wait }
        let keeps = mayKeepAlive(asksToClose: response.asksToClose)
        makeSerializer(keeps, at: now).append(
            headOf: response,
            length: content.count,
            to: &output
        )
        if response.status.allowsContent, !exchange.isHead { output.append(contentsOf: content) }
        return endResponse(keepsAlive: keeps, at: now)
    }

    /// Responds with a prepared response; `requestID` must be visible ASCII.
    package mutating func respond(
        _ response: PreparedResponse,
        requestID: String,
        date: HTTPDate,
        at now: Instant
    ) -> ServerEffect {
        guard isAwaitingResponse else { return .wait }
        let keeps = mayKeepAlive(asksToClose: response.asksToClose)
        let serializer = makeSerializer(keeps, at: now)
        let body = serializer.append(response, requestID: requestID, date: date, to: &output)
        if let body { tail = body }
        return endResponse(keepsAlive: keeps, at: now)
    }

    private var isAwaitingResponse: Bool { phase == .deciding || phase == .answering }

    private mutating func makeSerializer(_ keeps: Bool, at now: Instant) -> ResponseSerializer {
        beginResponse(at: now)
        return ResponseSerializer(
            closes: !keeps,
            saysKeepAlive: exchange.isHTTP10,
            isHead: exchange.isHead,
            keepAlive: sharedLimits.keepAlive
        )
    }

    mutating func beginResponse(at now: Instant) {
        beginWrite(at: now)
        unsentResponses += 1
    }

    mutating func endResponse(keepsAlive: Bool, at now: Instant) -> ServerEffect {
        guard keepsAlive, reading.isEmpty || maySkipRest else {
            // Closing while bytes still arrive would reset the connection, and could destroy the
            // response. So linger, unless the client has asked for the close and all is read.
            let maySend = exchange.keepsAlive || exchange.isFault || !reading.isEmpty
            close(lingers: maySend || consumed < input.count, at: now)
            return .wait
        }
        if phase == .deciding { beginBody(drops: true) }
        enter(reading.isEmpty ? .head : .skipping, at: now)
        return process(at: now)
    }

    /// Whether the connection can stay open after the response to the current request.
    func mayKeepAlive(asksToClose: Bool) -> Bool {
        exchange.keepsAlive && !isFinishing && !closesAfterResponse && !asksToClose
            && (reading.isEmpty || maySkipRest)
    }

    /// Whether the rest of the body can be read and dropped.
    ///
    /// If the client waits for 100 Continue and gets a final response, it may or may not send the
    /// body: only closing the connection is safe.
    var maySkipRest: Bool {
        if case .bytes(let count) = exchange.length, count > limits.bodyBytes { return false }
        return !exchange.expectsContinue || (phase != .deciding && isPieceWanted)
    }

    // MARK: Output

    /// Bytes that are to be written.
    package var unsentCount: Int { output.count + tail.count - written }

    /// Those of them that no other connection shares.
    package var ownUnsentCount: Int { max(0, output.count - written) }

    /// Calls `body` with the unsent bytes in two parts; each may be empty.
    package func withUnsent(_ body: (borrowing Span<UInt8>, borrowing Span<UInt8>) -> Void) {
        let ofOutput = min(written, output.count)
        let ofTail = written - ofOutput
        body(output.span.extracting(ofOutput...), tail.span.extracting(ofTail...))
    }

    /// Writes with `write`, which gets the two parts of `withUnsent` and returns how many bytes the
    /// socket has taken, or `nil` if the socket is broken.
    package mutating func write(
        at now: Instant,
        _ write: (borrowing Span<UInt8>, borrowing Span<UInt8>) -> Int?
    ) -> WriteOutcome {
        let count = unsentCount
        guard count > 0 else { return .nothing }
        var taken: Int?
        withUnsent { taken = write($0, $1) }
        guard let taken else { return .failed }
        guard taken > 0 else { return .full }
        let effect = sent(taken, at: now)
        return taken == count ? .all(effect) : .full
    }

    /// The socket has taken `count` bytes.
    package mutating func sent(_ count: Int, at now: Instant) -> ServerEffect {
        written += min(max(0, count), unsentCount)
        lastWrite = now
        guard unsentCount == 0 else {
            dropWritten()
            return .wait
        }
        output.removeAll(keepingCapacity: true)
        if !tail.isEmpty { tail = [] }
        written = 0
        unsentResponses = 0
        if phase == .closing || (phase == .head && !isInHead) { since = now }
        return process(at: now)
    }

    /// Drops the written part of `output` when it is longer than the rest, so that a peer which
    /// never takes everything cannot make `output` grow without end.
    ///
    /// The rest is no longer than what was written, so all copying takes linear time.
    private mutating func dropWritten() {
        guard written >= limits.unsentBytes, written >= unsentCount else { return }
        let ofOutput = min(written, output.count)
        output.removeSubrange(0..<ofOutput)
        written -= ofOutput
    }

    /// Prepares `output`; call this before each append.
    mutating func beginWrite(at now: Instant) {
        if unsentCount == 0 { lastWrite = now }
        guard !tail.isEmpty else { return }
        output.append(contentsOf: tail)
        tail = []
    }

    // MARK: Closing

    /// Accepts no further request: an idle connection closes, any other after its response.
    package mutating func finish(at now: Instant) {
        isFinishing = true
        if phase == .head, !isInHead, consumed == input.count { close(lingers: false, at: now) }
    }

    /// Rejects the connection: the driver responds with the reason, and the connection closes.
    package mutating func reject(at now: Instant) {
        exchange = Exchange(isFault: true)
        enter(.answering, at: now)
    }

    /// Closes the connection without a response, and reads on for a while, so that what was sent
    /// before HTTP reaches the peer.
    package mutating func abandon(at now: Instant) { close(lingers: true, at: now) }

    /// Closes the connection once everything is written.
    mutating func close(lingers: Bool, at now: Instant) {
        self.lingers = lingers
        input = []
        consumed = 0
        reading = []
        enter(.closing, at: now)
    }

    mutating func enter(_ next: Phase, at now: Instant) {
        phase = next
        since = now
        lastProgress = now
    }
}
