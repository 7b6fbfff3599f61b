// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// The client's side of one HTTP/1.1 connection (RFC 9112), without its socket.
///
/// It sends one request at a time and receives its response; both bodies pass through in pieces.
/// The driver, `UpstreamConnection` in `HTTPClient`, hands in bytes and the time, and gets the
/// response lent while it does. At the end of each turn it asks `finish(at:)` whether the request
/// is over, and looks at `demand` and `nextDeadline`. How the bytes were split never matters.
package final class ClientConnection {
    private enum Phase: Equatable, Sendable {
        /// Waits for a request; can go to `head`, `closed`.
        case idle
        /// Waits for the head of the response; can go to `body`, `closed`.
        case head
        /// Receives the body of the response; can go to `idle`, `closed`.
        case body
        case closed
    }

    /// The part of the request's body that has not been handed in.
    private enum Sending: Equatable, Sendable {
        case done
        /// A number of bytes.
        case known(Int)
        case chunked
        /// Bytes of another protocol, which the server has accepted.
        case upgraded
        /// The server reads no more; further content is dropped.
        case stopped
    }

    private let limits: ClientLimits
    let reader: ResponseReader
    /// `Head.timeout` of the current request.
    private var timeout: Duration?
    private var phase = Phase.idle
    private var sending = Sending.done
    private var output = OutgoingPieces()
    /// Bytes of content that were written or dropped since the last `write(atMost:at:_:)`.
    private var sentContent: Int = 0
    /// The failure that `finish` throws.
    private var failure: ClientFailure?
    /// Whether the client has ended the bytes of another protocol.
    private var hasEndedUpgrade: Bool = false
    private var peerHasEnded: Bool = false
    /// Whether a byte of this response has arrived.
    package private(set) var hasReceived: Bool = false
    private var since: Instant
    private var lastWrite: Instant
    private var lastProgress: Instant
    private var isHeldBack: Bool = false

    package init(limits: ClientLimits, at now: Instant) {
        self.limits = limits
        reader = ResponseReader(limits)
        (since, lastWrite, lastProgress) = (now, now, now)
    }

    // MARK: The request

    /// Whether a request may be sent.
    package var isIdle: Bool { phase == .idle && !peerHasEnded }

    /// Sends the head of a valid request over an idle connection.
    package func send(_ request: Head, at now: Instant) {
        precondition(isIdle, "a connection that is busy")
        assert(request.isValid, "a request that cannot be sent")
        phase = .head
        reader.expect(request)
        timeout = request.timeout
        hasReceived = false
        since = now
        lastWrite = now
        lastProgress = now
        output.append { request.append(to: &$0) }
        sending =
            switch request.length {
            case .none, .bytes(0): .done
            case .bytes(let count): .known(count)
            case .chunked: .chunked
            }
    }

    /// Sends more of the request's body; above the stated length, the request fails.
    package func write(_ content: [UInt8], at now: Instant) {
        guard isBusy, !content.isEmpty else { return }
        switch sending {
        case .stopped:
            sentContent += content.count
        case .done:
            failure = .requestLength
        case .known(let left):
            guard content.count <= left else {
                failure = .requestLength
                return
            }
            beginWrite(at: now)
            output.append(content: content)
            sending = content.count == left ? .done : .known(left - content.count)
        case .chunked:
            beginWrite(at: now)
            output.append { $0.append(chunkSize: content.count) }
            output.append(content: content)
            output.append { $0.append("\r\n") }
        case .upgraded:
            beginWrite(at: now)
            output.append(content: content)
        }
    }

    /// Ends the request's body; below the stated length, the request fails.
    ///
    /// Trailers are sent only after chunks.
    package func endRequest(trailers: HeaderFields = HeaderFields(), at now: Instant) {
        guard isBusy else { return }
        switch sending {
        case .stopped, .done: return
        case .known: failure = .requestLength
        case .chunked:
            beginWrite(at: now)
            output.append { $0.append(lastChunk: trailers) }
            sending = .done
        case .upgraded:
            hasEndedUpgrade = true
            sending = .done
        }
    }

    /// Bytes of the body that the driver may write to the socket itself; see `passedOn`.
    package var directRoom: Int {
        guard isBusy, output.isEmpty, case .known(let left) = sending else { return 0 }
        return left
    }

    /// The driver has written `count` bytes of `directRoom`.
    package func passedOn(_ count: Int, at now: Instant) {
        guard case .known(let left) = sending else { return }
        sending = count < left ? .known(left - count) : .done
        sent(0, at: now)
    }

    private var isBusy: Bool { failure == nil && (phase == .head || phase == .body) }

    private func beginWrite(at now: Instant) {
        if output.isEmpty { lastWrite = now }
    }

    /// Bytes that are to be written.
    package var unsentCount: Int { output.count }

    /// Writes about `budget` bytes at most; returns how much content has been written or dropped.
    ///
    /// `write` gets the next bytes in two parts, and returns how many the socket has taken. After
    /// `nil` it takes no more, but an earlier response may still be read.
    package func write(
        atMost budget: Int,
        at now: Instant,
        _ write: (borrowing Span<UInt8>, borrowing Span<UInt8>) -> Int?
    ) -> Int {
        var left: Int = budget
        while !output.isEmpty, left > 0 {
            switch output.withNext(write) {
            case nil:
                stopSending()
                if phase == .head { since = now }
            case 0?: left = 0
            case let count?:
                sent(count, at: now)
                left -= count
            }
        }
        return exchange(&sentContent, with: 0)
    }

    private func sent(_ count: Int, at now: Instant) {
        sentContent += output.removeFirst(count)
        lastWrite = now
        if output.isEmpty, sending == .done, phase == .head { since = now }
    }

    private func stopSending() {
        guard sending != .done || !output.isEmpty else { return }
        sending = .stopped
        sentContent += output.removeAll()
    }

    // MARK: The response

    /// Lends what `bytes` complete: interim heads (RFC 9110 §15.2), the final one, and content.
    ///
    /// A head comes with the length of its body, which is `nil` if that ends with the connection.
    /// After 101, the content is the bytes of another protocol.
    package func receive(
        _ bytes: borrowing Span<UInt8>,
        at now: Instant,
        head takeHead: (Head, BodyLength?) -> Void,
        content takeContent: (borrowing Span<UInt8>) -> Void
    ) {
        guard !bytes.isEmpty else { return }
        (lastProgress, hasReceived) = (now, true)
        // Without a request there is no response.
        if phase == .idle { phase = .closed }
        guard isBusy else { return }
        func take(_ head: Head, _ body: BodyLength?) {
            if head.status.isInterim { since = now } else { phase = .body }
            if head.status == .switchingProtocols { sending = .upgraded }
            takeHead(head, body)
        }
        reader.read(bytes, at: now, head: take, content: takeContent)
    }

    /// How many of the next bytes are content that the driver may pass on itself; see `passed`.
    package var contentAhead: Int { phase == .body ? reader.contentAhead : 0 }

    /// The driver has delivered `count` bytes of `contentAhead`.
    package func passed(_ count: Int, at now: Instant) {
        lastProgress = now
        reader.pass(count)
    }

    /// The server has closed its sending side.
    package func receiveEnd() {
        peerHasEnded = true
        if phase == .idle { phase = .closed }
    }

    /// The connection is broken, which fails the current request.
    package func receiveBreak() { if isBusy { failure = .closed } else { phase = .closed } }

    /// Ends the request if its response is complete, and returns the trailers; otherwise `nil`.
    package func finish(at now: Instant) throws(ClientFailure) -> HeaderFields? {
        guard phase == .head || phase == .body else { return nil }
        let endsHere: Bool = peerHasEnded && phase == .body && reader.framing?.body == nil
        let isComplete: Bool = reader.isComplete || endsHere
        let cause: ClientFailure? =
            failure.take() ?? reader.fault.map(ClientFailure.malformed)
            ?? (peerHasEnded && !isComplete ? .closed : nil)
        if let cause {
            close()
            throw cause
        }
        guard isComplete else {
            // An idle stream keeps no buffer.
            if phase == .body { output.dropSpare() }
            return nil
        }
        // Bytes behind the response belong to no request. Behind a request that was not sent whole,
        // the server would take the next one for the rest of its body.
        let isReusable: Bool =
            reader.framing?.keepsAlive == true && !reader.hasSurplus && sending == .done
            && output.isEmpty && !peerHasEnded
        if isReusable { (phase, since) = (.idle, now) } else { close() }
        return reader.takeTrailers()
    }

    private func close() {
        phase = .closed
        stopSending()
    }

    // MARK: The socket and the timer

    package var demand: SocketDemand {
        guard phase != .closed else {
            return SocketDemand(reads: false, writes: false, ending: .both)
        }
        return SocketDemand(
            reads: !peerHasEnded && !isHeldBack,
            writes: !output.isEmpty,
            ending: hasEndedUpgrade && output.isEmpty ? .sending : .none
        )
    }

    /// Stops reading, and the time of `bodyProgress`, while the receiver is busy.
    package func holdBack(_ isHeldBack: Bool, at now: Instant) {
        guard isHeldBack != self.isHeldBack else { return }
        self.isHeldBack = isHeldBack
        lastProgress = now
    }

    /// When to call `advance(to:)`.
    package var nextDeadline: Instant? {
        guard failure == nil else { return isHeldBack ? nil : since }
        switch phase {
        case .closed: return nil
        case .idle: return since + limits.idle
        case .head where !output.isEmpty: return lastWrite + writeStall
        case .head:
            return sending == .done || sending == .stopped
                ? since + (timeout ?? limits.headTime) : nil
        case .body:
            let write: Instant? = bodyWriteDeadline
            guard !isHeldBack, let progress = limits.bodyProgress else { return write }
            return min(write ?? lastProgress + progress, lastProgress + progress)
        }
    }

    private var writeStall: Duration { max(limits.writeStall, timeout ?? .zero) }

    /// When the rest of the request is dropped, because the server responds without reading it.
    ///
    /// The bytes of another protocol wait instead: neither side would notice the gap.
    private var bodyWriteDeadline: Instant? {
        let isUpgraded: Bool = sending == .upgraded || hasEndedUpgrade
        return output.isEmpty || isUpgraded ? nil : lastWrite + writeStall
    }

    /// Acts on a deadline, if one has passed; `finish(at:)` may then throw.
    package func advance(to now: Instant) {
        guard failure == nil, let deadline = nextDeadline, deadline <= now else { return }
        switch phase {
        case .closed: return
        case .idle: phase = .closed
        case .head: failure = output.isEmpty ? .headTimeout : .writeStall
        case .body:
            if let write = bodyWriteDeadline, write <= now { stopSending() }
            guard !isHeldBack, let progress = limits.bodyProgress else { return }
            if lastProgress + progress <= now { failure = .bodyTimeout }
        }
    }
}

/// Why a request failed and its connection was closed.
package enum ClientFailure: Error, Hashable, Sendable {
    case malformed(ResponseFault)
    /// The server closed the connection before the end of the response.
    case closed
    /// No head arrived in time.
    case headTimeout
    /// The server did not take the request in time.
    case writeStall
    /// The body made no progress for too long.
    case bodyTimeout
    /// The request's body had another length than its head stated.
    case requestLength
}
