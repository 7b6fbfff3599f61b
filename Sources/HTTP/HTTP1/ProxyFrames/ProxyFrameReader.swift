// SPDX-License-Identifier: Apache-2.0

/// Parses frames that arrive in pieces, in the body of a call or of its reply.
///
/// How the bytes were split affects only the pieces of content. Holds at most one head and the last
/// bytes that were handed in.
///
/// The proxy of `Gateway` uses it at both ends of a call.
package struct ProxyFrameReader: Sendable {
    package enum Kind: Equatable, Sendable {
        case request
        /// With `isToHead`, the response has no content, whatever length it states.
        case response(isToHead: Bool)
        /// A response that may be 101, behind which the bytes of another protocol follow.
        case responseToUpgrade
    }

    private enum State: Equatable, Sendable {
        /// Expects a request, a response or a refusal; before a response also `proceed`, once.
        case head
        case body
        case done
    }

    private let kind: Kind
    private let limits: ProxyLimits
    private var state = State.head
    private var hasProceeded = false
    private var input: [UInt8] = []
    private var index = 0
    /// Missing bytes of the current content frame.
    private var contentLeft = 0
    /// Missing bytes of the body; `nil` if its length is unknown.
    private var bodyLeft: Int?

    package init(_ kind: Kind, limits: ProxyLimits = ProxyLimits()) {
        self.kind = kind
        self.limits = limits
    }

    /// Whether the last event has been read.
    package var isDone: Bool { state == .done }

    package mutating func receive(_ bytes: [UInt8]) {
        if index == input.count {
            input = bytes
        } else {
            input.removeSubrange(..<index)
            input += bytes
        }
        index = 0
    }

    /// The next event, if it has arrived.
    package mutating func next() throws(ProxyFault) -> ProxyEvent? {
        guard input.count > index else {
            // An idle stream keeps no buffer.
            input = []
            index = 0
            return nil
        }
        if contentLeft > 0 { return takeContent() }
        guard state != .done else { throw .incomplete }
        guard let type = ProxyFrameType(rawValue: input[index]), mayCome(type) else {
            throw .unexpectedType
        }
        guard input.count - index >= ProxyFrameWriter.overhead else { return nil }
        let count = (1..<5).reduce(0) { $0 << 8 | Int(input[index + $1]) }
        if type == .content {
            index += ProxyFrameWriter.overhead
            try beginContent(count)
            return takeContent()
        }
        guard count <= limits.headBytes else { throw .tooLarge }
        guard input.count - index - ProxyFrameWriter.overhead >= count else { return nil }
        let start = index + ProxyFrameWriter.overhead
        index = start + count
        return try read(type, ProxyFrameCursor(input, start..<start + count))
    }

    /// Throws unless the message is complete; call this at the end of the bytes.
    package func finish() throws(ProxyFault) {
        guard state == .done, index == input.count else { throw .incomplete }
    }

    private func mayCome(_ type: ProxyFrameType) -> Bool {
        switch (type, state) {
        case (.content, .body), (.end, .body): true
        case (.request, .head): kind == .request
        case (.response, .head), (.refusal, .head): kind != .request
        case (.proceed, .head): kind != .request && !hasProceeded
        default: false
        }
    }

    // MARK: Content

    private mutating func beginContent(_ count: Int) throws(ProxyFault) {
        guard count > 0 else { throw .malformed }
        if let left = bodyLeft {
            guard count <= left else { throw .length }
            bodyLeft = left - count
        }
        contentLeft = count
    }

    private mutating func takeContent() -> ProxyEvent? {
        let count = min(contentLeft, input.count - index)
        guard count > 0 else { return nil }
        contentLeft -= count
        defer { index += count }
        return .content(input[index..<index + count])
    }

    // MARK: Heads

    private mutating func read(
        _ type: ProxyFrameType,
        _ contents: ProxyFrameCursor
    ) throws(ProxyFault) -> ProxyEvent {
        var cursor = contents
        let event: ProxyEvent
        switch type {
        case .request:
            event = .request(try request(&cursor))
        case .response:
            event = .response(try response(&cursor))
        case .proceed:
            hasProceeded = true
            event = .proceed
        case .refusal:
            guard let code = ProxyRefusal.Code(rawValue: UInt8(try cursor.number(1))) else {
                throw .invalid
            }
            state = .done
            event = .refusal(ProxyRefusal(code, decoding: cursor.rest()))
        case .end, .content:
            guard bodyLeft ?? 0 == 0 else { throw .length }
            state = .done
            event = .end(trailers: try cursor.fields(limits))
        }
        try cursor.finish()
        return event
    }

    private mutating func request(_ cursor: inout ProxyFrameCursor) throws(ProxyFault)
        -> Head
    {
        let flags = try cursor.number(1)
        guard flags <= 3 else { throw .malformed }
        let method = try cursor.text(countBytes: 1)
        let target = try cursor.text(countBytes: 2)
        let length = try cursor.length()
        let head = Head(
            HTTPMethod(method),
            target,
            fields: try cursor.fields(limits, room: target.utf8.count),
            length: length,
            expectsContinue: flags & 1 == 1,
            isUpgrade: flags & 2 == 2
        )
        guard head.isValid,
            target.utf8.first == UInt8(ascii: "/")
        else { throw .invalid }
        bodyLeft = length.count
        state = .body
        return head
    }

    private mutating func response(
        _ cursor: inout ProxyFrameCursor
    ) throws(ProxyFault) -> Head {
        let code = try cursor.number(2)
        let isUpgrade = code == 101 && kind == .responseToUpgrade
        guard code >= 200 && HTTPStatus.codes.contains(Int(code)) || isUpgrade else {
            throw .invalid
        }
        let status = HTTPStatus(UInt16(code))
        let length = try cursor.length()
        guard length != BodyLength.none else { throw .malformed }
        let fields = try cursor.fields(limits)
        let hasContent =
            isUpgrade || (status.allowsContent && kind != .response(isToHead: true))
        bodyLeft = hasContent ? length.count : 0
        state = .body
        return Head(status, fields: fields, length: length.count)
    }
}

/// The events of a proxied message, in this order; the last one is `end` or `refusal`.
package enum ProxyEvent: Equatable {
    case request(Head)
    /// The remote node asks for the body of the request.
    case proceed
    case response(Head)
    /// Shares the memory of the bytes that were handed in.
    case content(ArraySlice<UInt8>)
    case end(trailers: HeaderFields)
    case refusal(ProxyRefusal)
}

/// Parses the contents of one frame.
struct ProxyFrameCursor {
    private let bytes: [UInt8]
    private var index: Int
    private let end: Int

    /// The contents are those `bytes` that lie in `range`.
    init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        index = range.lowerBound
        end = range.upperBound
    }

    mutating func number(_ count: Int) throws(ProxyFault) -> UInt64 {
        guard end - index >= count else { throw .malformed }
        var number: UInt64 = 0
        for _ in 0..<count {
            number = number << 8 | UInt64(bytes[index])
            index += 1
        }
        return number
    }

    mutating func take(_ count: Int) throws(ProxyFault) -> Range<Int> {
        guard end - index >= count else { throw .malformed }
        defer { index += count }
        return index..<index + count
    }

    /// Reads a text behind its length, which takes `countBytes`.
    mutating func text(countBytes: Int) throws(ProxyFault) -> String {
        let range = try take(Int(try number(countBytes)))
        return String(decoding: bytes[range], as: UTF8.self)
    }

    mutating func rest() -> ArraySlice<UInt8> {
        defer { index = end }
        return bytes[index..<end]
    }

    /// Reads the length of the body, as `ProxyFrameWriter` writes it.
    mutating func length() throws(ProxyFault) -> BodyLength {
        switch (try number(1), Int(exactly: try number(8))) {
        case (0, 0?): return .none
        case (1, let count?): return .bytes(count)
        case (2, 0?): return .chunked
        default: throw .malformed
        }
    }

    /// Leaves `room` for this many more bytes of text.
    mutating func fields(_ limits: ProxyLimits, room: Int = 0) throws(ProxyFault) -> HeaderFields {
        let count = Int(try number(2))
        guard count <= limits.fields else { throw .tooLarge }
        guard count > 0 else { return HeaderFields() }
        var fields = HeaderFields()
        // A line takes as many bytes as a field of the frame.
        fields.reserve(end - index + room, fields: count)
        for _ in 0..<count {
            let nameCount = Int(try number(2))
            let valueCount = Int(try number(2))
            let name = try take(nameCount)
            let value = try take(valueCount)
            fields.append(name: bytes.span.extracting(name), value: bytes.span.extracting(value))
            guard !fields.roles.meets(.invalid), fields.entries.last?.isClean == true else {
                throw .invalid
            }
        }
        return fields
    }

    func finish() throws(ProxyFault) {
        guard index == end else { throw .malformed }
    }
}
