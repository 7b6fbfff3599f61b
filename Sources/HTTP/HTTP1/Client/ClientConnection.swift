// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// The client's side of one HTTP/1.1 connection (RFC 9112), without its socket.
///
/// It sends one request at a time and receives its response; both bodies pass through in pieces.
/// The driver, `UpstreamConnection` in `HTTPClient`, hands in bytes and the time, calls `next(at:)`
/// until it returns `nil`, and looks at `demand`, `withUnsent` and `nextDeadline`. While `next` is
/// not called, `demand.reads` becomes false, which makes the server wait. How the bytes were split
/// never matters. Not copyable, like `ServerConnection`.
package struct ClientConnection: ~Copyable, Sendable {
    enum Phase: Equatable, Sendable {
        /// Waits for a request; can go to `head`, `closed`.
        case idle
        /// Waits for the head of the response; can go to `body`, `closed`.
        case head
        /// Receives the body of the response; can go to `idle`, `closed`.
        case body
        case closed
    }

    /// The part of the request's body that has not been handed in.
    enum Sending: Equatable, Sendable {
        case done
        /// A number of bytes.
        case known(Int)
        case chunked
        /// Bytes of another protocol, which the server has accepted.
        case upgraded
        /// The server reads no more; further content is dropped.
        case stopped
    }

    let limits: ClientLimits
    /// `ClientRequest.timeout` of the current request.
    var timeout: Duration?
    var phase = Phase.idle
    var sending = Sending.done
    var output = OutgoingPieces()
    /// Bytes of content that were written or dropped since the last `takeSentContent()`.
    var sentContent = 0

    var input: [UInt8] = []
    /// Bytes of `input` that have been parsed.
    var consumed = 0
    var parser = ResponseParser()
    var reader = BodyDecoder(.none)
    /// The fault in the body; `next` first delivers the content before it.
    var fault: HTTPFault?
    /// The failure that `next` delivers.
    var failure: ClientFailure?
    var isToHead = false
    /// The other protocols that the request asks for.
    var upgradeOffer: UpgradeOffer?
    /// Whether the client has ended the bytes of another protocol.
    var hasEndedUpgrade = false
    var keepsAlive = false
    var endsWithConnection = false
    /// The interim responses of the second that ends at `interimEnd`.
    var interimCount = 0
    var interimEnd: Instant = .origin
    var peerHasEnded = false
    /// Whether a byte of this response has arrived.
    package internal(set) var hasReceived = false

    var since: Instant
    var lastWrite: Instant
    var lastProgress: Instant
    var isHeldBack = false

    package init(limits: ClientLimits, at now: Instant) {
        self.limits = limits
        since = now
        lastWrite = now
        lastProgress = now
    }

    // MARK: The request

    /// Whether a request may be sent.
    package var isIdle: Bool { phase == .idle && !peerHasEnded }

    /// Sends the head of a valid request over an idle connection.
    package mutating func send(_ request: ClientRequest, at now: Instant) {
        precondition(isIdle, "a connection that is busy")
        assert(request.isValid, "a request that cannot be sent")
        phase = .head
        isToHead = request.method == .head
        timeout = request.timeout
        upgradeOffer = UpgradeOffer(request[.upgrade])
        interimCount = 0
        hasReceived = false
        since = now
        lastWrite = now
        lastProgress = now
        output.append { request.appendHead(to: &$0) }
        sending =
            switch request.length {
            case .none, .known(0): .done
            case .known(let count): .known(count)
            case .chunked: .chunked
            }
    }

    /// Sends more of the request's body; above the stated length, the request fails.
    package mutating func write(_ content: [UInt8], at now: Instant) {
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
    package mutating func endRequest(trailers: HeaderFields = HeaderFields(), at now: Instant) {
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
    package mutating func passedOn(_ count: Int, at now: Instant) {
        guard case .known(let left) = sending else { return }
        sending = count < left ? .known(left - count) : .done
        sent(0, at: now)
    }

    var isBusy: Bool { failure == nil && (phase == .head || phase == .body) }

    private mutating func beginWrite(at now: Instant) {
        if output.isEmpty { lastWrite = now }
    }

    /// Bytes of content that were written or dropped since the last call.
    package mutating func takeSentContent() -> Int {
        defer { sentContent = 0 }
        return sentContent
    }

    // MARK: The network

    package mutating func receive(_ bytes: UnsafeRawBufferPointer, at now: Instant) {
        guard !bytes.isEmpty, phase != .closed else { return }
        lastProgress = now
        hasReceived = true
        guard phase != .idle else {
            // Without a request there is no response.
            phase = .closed
            return
        }
        if consumed > 0 {
            input.removeSubrange(0..<consumed)
            consumed = 0
        }
        var taken = 0
        if phase == .body, input.isEmpty, fault == nil {
            taken = advanceBody(bytes.bindMemory(to: UInt8.self).span)
        }
        input.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[taken...]))
    }

    /// How many of the next bytes are content, without framing between them.
    ///
    /// The driver may deliver these itself, and call `passed(_:at:)` instead of `receive`.
    package var contentAhead: Int {
        guard phase == .body, consumed == input.count, fault == nil, reader.body.isEmpty else {
            return 0
        }
        return reader.contentAhead
    }

    /// The driver has delivered `count` bytes of `contentAhead`.
    package mutating func passed(_ count: Int, at now: Instant) {
        lastProgress = now
        reader.pass(count)
    }

    /// The server has closed its sending side.
    package mutating func receiveEnd() {
        peerHasEnded = true
        if phase == .idle { phase = .closed }
    }

    /// The connection is broken, which fails the current request.
    package mutating func receiveBreak() {
        if isBusy { failure = .closed } else { phase = .closed }
    }

    /// Writes about `budget` bytes at most, and returns `takeSentContent()`.
    ///
    /// `write` gets the parts of `withUnsent`, and returns how many bytes the socket has taken, or
    /// `nil` if it takes no more.
    package mutating func write(
        atMost budget: Int,
        at now: Instant,
        _ write: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Int?
    ) -> Int {
        var left: Int = budget
        while !output.isEmpty, left > 0 {
            switch output.withNext(write) {
            case nil: cannotWrite(at: now)
            case 0?: left = 0
            case let count?:
                sent(count, at: now)
                left -= count
            }
        }
        return takeSentContent()
    }

    /// The socket has taken `count` bytes of `withUnsent`.
    package mutating func sent(_ count: Int, at now: Instant) {
        sentContent += output.removeFirst(count)
        lastWrite = now
        if output.isEmpty, sending == .done, phase == .head { since = now }
    }

    /// The socket takes no more bytes, but an earlier response may still be read.
    package mutating func cannotWrite(at now: Instant) {
        guard phase != .closed else { return }
        stopSending()
        if phase == .head { since = now }
    }

    mutating func stopSending() {
        guard sending != .done || !output.isEmpty else { return }
        sending = .stopped
        sentContent += output.removeAll()
    }
}

/// The events of one request, in this order; the last one is `end` or `failed`.
package enum ClientEvent: Equatable, Sendable {
    /// An interim response (RFC 9110 §15.2), such as 100 or 103.
    case interim(ResponseHead)
    /// The final response, whose body follows; after 101, the bytes of another protocol.
    ///
    /// `body` is `nil` if the body ends with the connection.
    case head(ResponseHead, body: BodyLength?)
    case body([UInt8])
    case end(trailers: HeaderFields)
    case failed(ClientFailure)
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
