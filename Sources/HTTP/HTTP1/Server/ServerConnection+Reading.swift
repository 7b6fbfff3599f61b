// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// From bytes to requests.
extension ServerConnection {
    /// Empty lines that may stand before a request (RFC 9112 §2.2).
    private static let emptyLineLimit: UInt8 = 16

    /// Parses as much of `input` as the phase allows.
    mutating func process(at now: Instant) -> ServerEffect {
        if isAwaitingRequest {
            isHeldBack = false
            return .wait
        }
        while true {
            do throws(HTTPFault) {
                switch phase {
                case .head:
                    if let effect = try readHead(at: now) { return effect }
                case .body:
                    if let effect = try readBody(at: now) { return effect }
                case .skipping:
                    guard try skipBody(at: now) else { return .wait }
                case .deciding, .answering, .streaming, .closing, .closed:
                    return .wait
                }
            } catch {
                return refuse(error, at: now)
            }
        }
    }

    /// Whether there is nothing to parse and no reason to close.
    private var isAwaitingRequest: Bool {
        phase == .head && !isInHead && consumed == input.count && !isFinishing && !peerHasEnded
    }

    /// - Returns: `nil` to go on in another phase.
    private mutating func readHead(at now: Instant) throws(HTTPFault) -> ServerEffect? {
        isHeldBack = !mayReadNextHead && consumed < input.count
        guard mayReadNextHead else { return .wait }
        guard !isFinishing || isInHead else {
            close(lingers: true, at: now)
            return .wait
        }
        guard try skipEmptyLines() else {
            guard peerHasEnded else { return .wait }
            guard consumed == input.count else { throw .badRequest(.incomplete) }
            close(lingers: false, at: now)
            return .wait
        }
        let bytes: [UInt8] = input
        guard let found = try parseHead(bytes.span.extracting(consumed...), at: now) else {
            guard peerHasEnded else { return .wait }
            throw .badRequest(.incomplete)
        }
        consumed += found.byteCount
        return begin(found.head, at: now)
    }

    /// Continues with the head at the start of `bytes`; `nil` until it is complete.
    mutating func parseHead(
        _ bytes: borrowing Span<UInt8>,
        in spare: consuming HeaderFields = HeaderFields(),
        at now: Instant
    ) throws(HTTPFault) -> (head: Head, byteCount: Int)? {
        var parser = HeadParser(in: spare)
        if reading.isEmpty { since = now } else { swap(&parser, &reading[0].parser) }
        var isWhole: Bool = false
        // Most heads come in one piece, and leave no progress to keep.
        defer { if !isWhole { reading = [RequestReading(parser: parser)] } }
        guard let found = try parser.request(in: bytes, sharedLimits.ofHeads) else { return nil }
        (isWhole, emptyLines) = (true, 0)
        return found
    }

    /// Whether few enough responses wait for the peer.
    private var mayReadNextHead: Bool {
        unsentResponses < limits.pipelined && unsentCount < limits.unsentBytes
    }

    /// - Returns: whether a request has begun.
    private mutating func skipEmptyLines() throws(HTTPFault) -> Bool {
        guard !isInHead else { return true }
        while consumed < input.count, input[consumed] == ASCII.carriageReturn {
            guard consumed + 1 < input.count else { return false }
            guard input[consumed + 1] == ASCII.lineFeed else {
                throw .badRequest(.bareCarriageReturn)
            }
            consumed += 2
            emptyLines += 1
            guard emptyLines <= Self.emptyLineLimit else { throw .badRequest(.emptyLines) }
        }
        return consumed < input.count
    }

    /// Whether the next byte begins a request that may be read at once.
    package var isBetweenRequests: Bool {
        isAwaitingRequest && emptyLines == 0 && mayReadNextHead
    }

    /// Begins the request with this head.
    mutating func begin(_ head: Head, at now: Instant) -> ServerEffect {
        exchange = Exchange(
            isHead: head.method == .head,
            isHTTP10: head.version == .http10,
            keepsAlive: head.keepsAlive,
            expectsContinue: head.expectsContinue,
            length: head.length
        )
        if !reading.isEmpty { reading.removeAll(keepingCapacity: true) }
        guard head.length == .none else {
            reading.append(RequestReading(head: head))
            enter(.deciding, at: now)
            return .decide(head)
        }
        enter(.answering, at: now)
        return .answer(head, body: [])
    }

    mutating func beginBody(drops: Bool) {
        guard !reading.isEmpty else { return }
        reading[0].body = BodyDecoder(exchange.length, drops: drops)
    }

    /// - Returns: whether the body is complete.
    private mutating func advanceBody() throws(HTTPFault) -> Bool {
        guard !reading.isEmpty else { return true }
        let bytes = input
        let rest = bytes.span.extracting(consumed..<bytes.count)
        consumed += try reading[0].body.advance(rest, limits)
        return reading[0].body.isComplete
    }

    private mutating func readBody(at now: Instant) throws(HTTPFault) -> ServerEffect? {
        guard try advanceBody() else {
            guard peerHasEnded else { return .wait }
            throw .badRequest(.incomplete)
        }
        guard let request = reading.popLast(), let head = request.head else { return .wait }
        enter(.answering, at: now)
        return .answer(head, body: request.body.body)
    }

    /// - Returns: whether the body is complete. If it is malformed, the connection closes, because
    ///   its request has had a response.
    private mutating func skipBody(at now: Instant) throws(HTTPFault) -> Bool {
        do throws(HTTPFault) {
            guard try advanceBody() else {
                // A reader that was made for `nextPiece` keeps the content: drop it here.
                if !reading.isEmpty { _ = reading[0].body.takeBody() }
                if peerHasEnded { close(lingers: false, at: now) }
                return false
            }
        } catch {
            silentClose = .unreadBody
            close(lingers: true, at: now)
            return false
        }
        reading.removeAll(keepingCapacity: true)
        enter(.head, at: now)
        return true
    }

    /// Asks the driver to respond with `fault`, and drops all input.
    mutating func refuse(_ fault: HTTPFault, at now: Instant) -> ServerEffect {
        let isHead = isInHead ? reading[0].parser.isHead : phase != .head && exchange.isHead
        exchange = Exchange(isFault: true, isHead: isHead)
        emptyLines = 0
        dropInput()
        enter(.answering, at: now)
        return .refuse(fault)
    }

    mutating func dropInput() {
        reading = []
        input = []
        consumed = 0
    }
}

/// The progress of one request.
struct RequestReading: Sendable {
    var parser = HeadParser()
    /// The parsed head of a request with a body.
    var head: Head?
    var body = BodyDecoder(.none)
    /// Whether the driver has asked for the body in pieces.
    var isWanted = false
    /// Bytes of the body that the driver has asked for and not received.
    var credit = 0
}

/// What the connection needs from its socket, its timer, and the buffers of its loop.
extension ServerConnection {
    package var demand: SocketDemand {
        var demand = SocketDemand(reads: !peerHasEnded, writes: unsentCount > 0, ending: .none)
        switch phase {
        case .closed: return SocketDemand(reads: false, writes: false, ending: .both)
        case .closing where demand.writes: break
        case .closing: demand.ending = lingers && demand.reads ? .sending : .both
        case .body, .skipping: break
        case .head, .deciding, .answering, .streaming:
            if input.count - consumed >= readAhead { demand.reads = false }
        }
        return demand
    }

    /// Most bytes of input that may wait; a whole head must fit.
    private var readAhead: Int {
        isInHead
            ? limits.requestLineBytes + limits.fieldBytes + limits.readAheadBytes
            : limits.readAheadBytes
    }

    // MARK: Time

    /// When to call `advance(to:)`.
    package var nextDeadline: Instant? {
        let write = unsentCount > 0 ? lastWrite.later(by: sharedLimits.writeStall) : nil
        guard let own = phaseDeadline else { return write }
        guard let write else { return own }
        return min(own, write)
    }

    private var phaseDeadline: Instant? {
        switch phase {
        case .head where isInHead: since.later(by: sharedLimits.headTime)
        case .head: unsentCount > 0 ? nil : since.later(by: sharedLimits.idle)
        case .body, .skipping:
            min(
                lastProgress.later(by: sharedLimits.bodyProgress),
                since.later(by: sharedLimits.bodyTime)
            )
        case .closing: unsentCount > 0 ? nil : since.later(by: sharedLimits.linger)
        case .answering where peerHasEnded: since.later(by: sharedLimits.halfClosed)
        case .answering, .streaming: isPieceAwaited && !isUpgraded ? pieceDeadline : nil
        case .deciding, .closed: nil
        }
    }

    /// Acts on a deadline, if one has passed.
    package mutating func advance(to now: Instant) -> ServerEffect {
        guard let deadline = nextDeadline, deadline <= now else { return .wait }
        if unsentCount > 0, lastWrite.later(by: sharedLimits.writeStall) <= now {
            silentClose = .writeStall
            phase = .closed
            return .wait
        }
        switch phase {
        case .answering where peerHasEnded:
            phase = .closed
        case .head where isInHead, .body, .answering:
            return refuse(.timeout, at: now)
        case .skipping:
            silentClose = .unreadBody
            close(lingers: true, at: now)
        case .head:
            silentClose = .idle
            phase = .closed
        case .closing, .deciding, .streaming, .closed:
            phase = .closed
        }
        return .wait
    }

    // MARK: Buffers

    /// Borrows buffers; call this before handing in bytes or responses.
    package mutating func borrow(from buffers: inout ConnectionBuffers) {
        if input.capacity == 0 { swap(&input, &buffers.input) }
        if output.capacity == 0 { swap(&output, &buffers.output) }
        if reading.capacity == 0 { swap(&reading, &buffers.reading) }
    }

    /// Returns empty buffers, and tells what the connection needs until the next turn.
    package mutating func endTurn(_ buffers: inout ConnectionBuffers) -> ConnectionState {
        returnBuffers(to: &buffers)
        return ConnectionState(
            demand: demand,
            deadline: nextDeadline,
            isHeldBack: isHeldBack,
            silentClose: silentClose
        )
    }

    package mutating func returnBuffers(to buffers: inout ConnectionBuffers) {
        if consumed == input.count {
            if consumed > 0 {
                consumed = 0
                input.removeAll(keepingCapacity: true)
            }
            ConnectionBuffers.keep(&input, in: &buffers.input)
        }
        if reading.isEmpty, reading.capacity > 0 {
            if buffers.reading.capacity == 0 { swap(&reading, &buffers.reading) }
            reading = []
        }
        if phase == .streaming, output.capacity > 2 * unsentCount + 1_024 {
            // Thousands of streams may wait for their readers: each keeps its unsent bytes only,
            // and not the large buffer around them.
            var storage = output
            output = []
            output.reserveCapacity(storage.count - written)
            output.append(contentsOf: storage[written...])
            written = 0
            storage.removeAll(keepingCapacity: true)
            ConnectionBuffers.keep(&storage, in: &buffers.output)
        } else if output.isEmpty {
            ConnectionBuffers.keep(&output, in: &buffers.output)
        }
    }
}

extension Instant {
    /// Adds one of the times of `SharedLimits`, with which the sum cannot overflow.
    func later(by nanoseconds: Int64) -> Instant {
        Instant(nanoseconds: self.nanoseconds &+ nanoseconds)
    }
}

/// Buffers that the connections of one loop share: each borrows them for a turn, and an idle
/// connection has none.
package struct ConnectionBuffers: Sendable {
    var input: [UInt8] = []
    var output: [UInt8] = []
    var reading: [RequestReading] = []
    /// Most bytes of capacity that a kept buffer may have.
    private static let largest = 1024 * 1024

    package init() {}

    /// Keeps the larger of two empty buffers.
    static func keep(_ bytes: inout [UInt8], in place: inout [UInt8]) {
        guard bytes.capacity > 0 else { return }
        guard bytes.isEmpty, bytes.capacity > place.capacity else { return bytes = [] }
        swap(&bytes, &place)
        if bytes.capacity > 0 { bytes = [] }
        if place.capacity > largest { place = [] }
    }
}
