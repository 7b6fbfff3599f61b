// SPDX-License-Identifier: Apache-2.0

package import Determinism
import TextForms

/// Request bodies that the driver gets in pieces while they arrive.
///
/// The driver says how many bytes it wants. The rest stays in the socket's buffer, which makes the
/// peer wait. `bodyBytes` and `bodyTime` do not apply, `bodyProgress` does.
extension ServerConnection {
    /// Accepts the body of the request that the driver was asked to decide on, as `proceed` does,
    /// but in pieces.
    package mutating func proceedInPieces(at now: Instant) {
        guard phase == .deciding, !reading.isEmpty else { return }
        reading[0].body = BodyDecoder(exchange.length, keepsTrailers: true)
        enter(.answering, at: now)
    }

    /// Whether a body in pieces is incomplete.
    package var isTakingPieces: Bool {
        (phase == .answering || phase == .streaming) && !reading.isEmpty
    }

    /// Asks for `bytes` more of the body.
    ///
    /// The first call sends 100 Continue if the client waits for it. Bytes that have already
    /// arrived may exceed the sum.
    package mutating func want(_ bytes: Int, at now: Instant) {
        guard isTakingPieces, bytes > 0 else { return }
        if !reading[0].isWanted {
            reading[0].isWanted = true
            // 100 Continue must not follow the beginning of the final response.
            if exchange.expectsContinue, phase == .answering {
                beginWrite(at: now)
                output.append(contentsOf: ResponseSerializer.continueLine)
            }
        }
        if reading[0].credit <= 0 { lastProgress = now }
        reading[0].credit += min(bytes, .max / 2 - max(0, reading[0].credit))
    }

    /// Whether the driver has asked for the first piece.
    var isPieceWanted: Bool { !reading.isEmpty && reading[0].isWanted }

    /// Whether the peer owes bytes of the body.
    package var isPieceAwaited: Bool { isTakingPieces && reading[0].credit > 0 }

    var pieceDeadline: Instant { lastProgress.later(by: sharedLimits.bodyProgress) }

    /// The next piece of the body; `nil` if none has arrived, or the driver has asked for no more.
    package mutating func nextPiece(at now: Instant) -> BodyPiece? {
        guard isPieceAwaited else { return nil }
        // Amid a large body, all that has arrived is content, and need not be copied.
        // A buffer that is mostly empty would hold more memory than its piece is charged.
        if consumed == 0, input.count > input.capacity / 2,
            input.count <= reading[0].body.contentAhead
        {
            reading[0].body.pass(input.count)
            reading[0].credit -= input.count
            return .content(Swift.exchange(&input, with: []))
        }
        do throws(HTTPFault) {
            let bytes = input
            let rest = bytes.span.extracting(consumed..<bytes.count)
            consumed += try reading[0].body.advance(rest, sharedLimits.inPieces)
        } catch {
            return fail(error)
        }
        let content = reading[0].body.takeBody()
        if !content.isEmpty {
            reading[0].credit -= content.count
            return .content(content)
        }
        guard reading[0].body.isComplete || (peerHasEnded && isUpgraded) else {
            return peerHasEnded ? fail(.badRequest(.incomplete)) : nil
        }
        let trailers = reading[0].body.trailers
        reading.removeAll(keepingCapacity: true)
        return .end(trailers: trailers)
    }

    /// How many of the next bytes are content that the driver may read and pass on itself.
    package var contentAhead: Int {
        guard isPieceAwaited, consumed == input.count, case .bytes = exchange.length else {
            return 0
        }
        return reading[0].body.contentAhead
    }

    /// The driver has read `count` bytes of `contentAhead`; `kept` of them count as a piece.
    package mutating func passed(_ count: Int, keeping kept: Int, at now: Instant) {
        reading[0].body.pass(count)
        reading[0].credit -= kept
        lastProgress = now
    }

    private mutating func fail(_ fault: HTTPFault) -> BodyPiece {
        dropInput()
        if phase == .answering {
            exchange = Exchange(isFault: true, isHead: exchange.isHead)
        } else {
            outgoing.keepsAlive = false
        }
        return .failed(fault)
    }
}

/// Responses that the driver sends in pieces.
///
/// If their length is unknown, an HTTP/1.1 client gets chunks (RFC 9112 §7.1), and an HTTP/1.0
/// client takes the close of the connection for the end (§6.3). The driver should send more only
/// while `unsentCount` is small, so that a slow client holds back the source.
extension ServerConnection {
    package var isStreaming: Bool { phase == .streaming }

    /// Begins the response to the current request; `response.body` is its first piece.
    ///
    /// With `length`, the content is cut at that many bytes. If the response has no content,
    /// because of HEAD or its status, it ends at once.
    package mutating func stream(
        _ response: ServerResponse,
        length: Int? = nil,
        at now: Instant
    ) -> ServerEffect {
        guard phase == .answering else { return .wait }
        let keeps = mayKeepAlive(asksToClose: response.asksToClose) && !exchange.isHTTP10
        outgoing = OutgoingStream(
            keepsAlive: keeps,
            framing: length.map { .known($0) } ?? (exchange.isHTTP10 ? .close : .chunks)
        )
        beginResponse(at: now)
        let serializer = ResponseSerializer(
            closes: !keeps,
            saysKeepAlive: false,
            isHead: exchange.isHead,
            keepAlive: sharedLimits.keepAlive,
            framing: outgoing.framing
        )
        serializer.append(headOf: response, length: 0, to: &output)
        guard response.status.allowsContent, !exchange.isHead else {
            return endResponse(keepsAlive: keeps, at: now)
        }
        outgoing.isUnfinished = true
        enter(.streaming, at: now)
        // See `receiveEnd(at:)`.
        guard !peerHasEnded else {
            phase = .closed
            return .wait
        }
        send(response.body.span, at: now)
        return .wait
    }

    /// Sends the next piece.
    ///
    /// If it exceeds the stated length, the excess is dropped, and the connection closes after the
    /// response.
    package mutating func send(_ content: borrowing Span<UInt8>, at now: Instant) {
        guard phase == .streaming, !content.isEmpty else { return }
        beginWrite(at: now)
        switch outgoing.framing {
        case .close:
            output.append(contentsOf: content)
        case .known(let left):
            output.append(contentsOf: content.extracting(first: left))
            outgoing.framing = .known(left - min(left, content.count))
            if content.count > left { outgoing.keepsAlive = false }
        case .chunks:
            output.append(chunkSize: content.count)
            output.append(contentsOf: content)
            output.append("\r\n")
        }
    }

    /// The same, but `write` first gets the unsent bytes and the piece; only the rest is copied.
    package mutating func send(
        _ content: borrowing Span<UInt8>,
        at now: Instant,
        by write: (borrowing Span<UInt8>, borrowing Span<UInt8>) -> Int?
    ) {
        guard takesDirectContent, content.count <= contentLeft else {
            return send(content, at: now)
        }
        beginWrite(at: now)
        let count: Int = write(output.span.extracting(written...), content) ?? 0
        let earlier: Int = min(count, unsentCount)
        if earlier > 0 { _ = sent(earlier, at: now) }
        if count > earlier { passedOn(count - earlier, at: now) }
        send(content.extracting(droppingFirst: count - earlier), at: now)
    }

    /// Whether the content has a length and no framing, so that the driver may write it itself.
    package var takesDirectContent: Bool {
        guard phase == .streaming, case .known = outgoing.framing else { return false }
        return true
    }

    /// The bytes that a stated length still lacks.
    private var contentLeft: Int { if case .known(let left) = outgoing.framing { left } else { 0 } }

    /// The driver has written `count` bytes of content, while nothing was unsent.
    package mutating func passedOn(_ count: Int, at now: Instant) {
        guard case .known(let left) = outgoing.framing else { return }
        outgoing.framing = .known(left - min(left, count))
        lastWrite = now
    }

    /// Ends the response, and with `closes` the connection.
    ///
    /// Trailers are sent only after chunks. If less was sent than the stated length, the connection
    /// closes.
    package mutating func endStream(
        trailers: HeaderFields = HeaderFields(),
        closes: Bool,
        at now: Instant
    ) -> ServerEffect {
        guard phase == .streaming else { return .wait }
        outgoing.isUnfinished = false
        var keeps = outgoing.keepsAlive && !closes && !isFinishing
        switch outgoing.framing {
        case .close: break
        case .known(let left): keeps = keeps && left == 0
        case .chunks:
            beginWrite(at: now)
            output.append(lastChunk: trailers)
        }
        return endResponse(keepsAlive: keeps, at: now)
    }

    /// Closes the connection after the pieces that were sent, because the content breaks off.
    ///
    /// The client notices that the rest is missing, unless `closeWouldHideLoss`.
    package mutating func breakStream(at now: Instant) {
        guard phase == .streaming else { return }
        close(lingers: false, at: now)
    }

    /// Whether the client would take an orderly close for the end of content that is incomplete.
    ///
    /// The driver must then reset the connection (RFC 9112 §8).
    package var closeWouldHideLoss: Bool {
        endsWithClose && (outgoing.isUnfinished || unsentCount > 0)
    }

    /// Whether only the close of the connection tells the client that the content is complete.
    package var endsWithClose: Bool { outgoing.framing == .close && !outgoing.isWebSocket }
}

/// Connections that go over to another protocol (RFC 9110 §7.8).
///
/// Its bytes are read like a body that ends with the peer's sending side, and written like a
/// response that ends with the connection.
extension ServerConnection {
    package var isUpgraded: Bool { outgoing.isUpgraded }

    /// Accepts what the current request asks for; `response` says which protocol follows.
    package mutating func upgrade(_ response: ServerResponse, at now: Instant) {
        guard phase == .answering, reading.isEmpty else { return }
        beginResponse(at: now)
        ResponseSerializer.appendHead(response.status, response.fields, to: &output)
        output.append("\r\nConnection: Upgrade\r\n\r\n")
        var bytes = RequestReading()
        bytes.body = .untilClose
        bytes.isWanted = true
        reading.append(bytes)
        outgoing = OutgoingStream(keepsAlive: false, framing: .close, isUpgraded: true)
        outgoing.isUnfinished = true
        outgoing.isWebSocket = response.fields.upgradesToWebSocket
        enter(.streaming, at: now)
    }
}

/// The state of a response that is sent in pieces.
struct OutgoingStream: Equatable, Sendable {
    /// Whether another request may follow.
    var keepsAlive = false
    /// `known` counts down the bytes that are missing.
    var framing = ResponseSerializer.ContentEnd.chunks
    /// Whether the bytes are those of another protocol.
    var isUpgraded = false
    var isWebSocket: Bool = false
    /// Whether the content has begun, and the driver has not ended it.
    var isUnfinished = false
}
