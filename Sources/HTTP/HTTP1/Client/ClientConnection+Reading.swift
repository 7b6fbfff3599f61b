// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// From bytes to events.
extension ClientConnection {
    /// The next event of the current request, if it has arrived.
    package mutating func next(at now: Instant) -> ClientEvent? {
        while true {
            if let failure { return fail(failure) }
            switch phase {
            case .idle, .closed:
                return nil
            case .head:
                guard let event = readHead(at: now) else { return nil }
                return event
            case .body:
                return readBody(at: now)
            }
        }
    }

    /// Reads a head where it lies, if `bytes` begin with a whole one; returns its length.
    ///
    /// The driver goes on with `contentAhead` and `receive`, and without a result hands in all.
    package mutating func readHead(startOf bytes: borrowing Span<UInt8>, at now: Instant) -> (
        event: ClientEvent, count: Int
    )? {
        guard phase == .head, failure == nil, consumed == input.count else { return nil }
        guard
            case .complete(let head, let framing, let count) = try? parser.advance(
                bytes,
                isToHead: isToHead,
                limits
            )
        else {
            parser = ResponseParser()
            return nil
        }
        (hasReceived, lastProgress) = (true, now)
        do throws(ResponseFault) {
            return (try receive(head, framing, at: now), count)
        } catch {
            failure = .malformed(error)
            return nil
        }
    }

    private mutating func fail(_ failure: ClientFailure) -> ClientEvent? {
        self.failure = nil
        guard phase != .closed else { return nil }
        close()
        return .failed(failure)
    }

    private mutating func readHead(at now: Instant) -> ClientEvent? {
        guard consumed < input.count else { return peerHasEnded ? fail(.closed) : nil }
        let bytes = input
        let rest = bytes.span.extracting(consumed..<bytes.count)
        do throws(ResponseFault) {
            switch try parser.advance(rest, isToHead: isToHead, limits) {
            case .more: return peerHasEnded ? fail(.closed) : nil
            case .complete(let head, let framing, let count):
                consumed += count
                return try receive(head, framing, at: now)
            }
        } catch {
            return fail(.malformed(error))
        }
    }

    private mutating func receive(
        _ head: ResponseHead,
        _ framing: ResponseFraming,
        at now: Instant
    ) throws(ResponseFault) -> ClientEvent {
        guard head.status.code >= 200 else {
            guard head.status.code != 101 else { return try upgrade(head) }
            if now >= interimEnd { interimCount = 0 }
            if interimCount == 0 { interimEnd = now + .seconds(1) }
            interimCount += 1
            guard interimCount <= limits.interimResponses else {
                throw .interimResponses(limit: limits.interimResponses)
            }
            since = now
            return .interim(head)
        }
        phase = .body
        keepsAlive = framing.keepsAlive
        endsWithConnection = framing.body == nil
        fault = nil
        reader =
            if let length = framing.body {
                BodyDecoder(length, keepsTrailers: true)
            } else {
                .untilClose
            }
        return .head(head, body: framing.body)
    }

    /// The server has accepted another protocol (RFC 9110 §7.8), whose bytes follow.
    private mutating func upgrade(_ head: ResponseHead) throws(ResponseFault) -> ClientEvent {
        guard upgradeOffer?.isAccepted(by: head.fields) == true else { throw .upgrade }
        phase = .body
        keepsAlive = false
        endsWithConnection = true
        fault = nil
        reader = .untilClose
        sending = .upgraded
        return .head(head, body: BodyLength.none)
    }

    private mutating func readBody(at now: Instant) -> ClientEvent? {
        if consumed < input.count, fault == nil {
            let bytes = input
            consumed += advanceBody(bytes.span.extracting(consumed..<bytes.count))
        }
        let content = reader.takeBody()
        guard content.isEmpty else { return .body(content) }
        if let fault { return fail(.malformed(ResponseFault(fault, limits: limits))) }
        if reader.isComplete || (peerHasEnded && endsWithConnection) { return end(at: now) }
        // An idle stream keeps no buffer.
        if consumed == input.count { (input, consumed) = ([], 0) }
        output.dropSpare()
        return peerHasEnded ? fail(.closed) : nil
    }

    /// - Returns: how many of `bytes` were consumed.
    mutating func advanceBody(_ bytes: borrowing Span<UInt8>) -> Int {
        do throws(HTTPFault) {
            return try reader.advance(bytes, limits.parsing)
        } catch {
            fault = error
            return 0
        }
    }

    private mutating func end(at now: Instant) -> ClientEvent {
        let trailers = reader.trailers
        // Bytes behind the response belong to no request. Behind a request that was not sent whole,
        // the server would take the next one for the rest of its body.
        let isReusable =
            keepsAlive && sending == .done && output.isEmpty && consumed == input.count
            && !peerHasEnded
        guard isReusable else {
            close()
            return .end(trailers: trailers)
        }
        phase = .idle
        since = now
        input.removeAll(keepingCapacity: input.capacity <= limits.readAheadBytes)
        consumed = 0
        if !trailers.isEmpty { reader = BodyDecoder(.none) }
        return .end(trailers: trailers)
    }

    private mutating func close() {
        phase = .closed
        stopSending()
        input = []
        consumed = 0
        reader = BodyDecoder(.none)
    }
}

/// What the connection needs from its socket and its timer.
extension ClientConnection {
    package var demand: SocketDemand {
        guard phase != .closed else {
            return SocketDemand(reads: false, writes: false, ending: .both)
        }
        return SocketDemand(
            reads: !peerHasEnded && !isHeldBack && input.count - consumed < readAhead
                && reader.body.count < limits.readAheadBytes,
            writes: !output.isEmpty,
            ending: hasEndedUpgrade && output.isEmpty ? .sending : .none
        )
    }

    /// Takes `holdBack`, and tells what the connection needs until the next turn.
    package mutating func endTurn(isHeldBack: Bool, at now: Instant) -> (SocketDemand, Instant?) {
        holdBack(isHeldBack, at: now)
        return (demand, nextDeadline)
    }

    /// Most bytes of input that may wait; a whole head must fit.
    private var readAhead: Int {
        phase == .head
            ? limits.statusLineBytes + limits.fieldBytes + limits.readAheadBytes
            : limits.readAheadBytes
    }

    /// Stops reading, and the time of `bodyProgress`, while the receiver is busy.
    package mutating func holdBack(_ isHeldBack: Bool, at now: Instant) {
        guard isHeldBack != self.isHeldBack else { return }
        self.isHeldBack = isHeldBack
        lastProgress = now
    }

    /// Calls `body` with the next unsent bytes in two parts; each may be empty.
    package func withUnsent<Result>(
        _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Result
    ) -> Result {
        output.withNext(body)
    }

    /// Bytes that are to be written.
    package var unsentCount: Int { output.count }

    /// When to call `advance(to:)`.
    package var nextDeadline: Instant? {
        guard failure == nil else { return since }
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

    /// Acts on a deadline, if one has passed; `next(at:)` may then return a failure.
    package mutating func advance(to now: Instant) {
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
