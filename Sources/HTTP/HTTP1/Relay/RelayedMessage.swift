// SPDX-License-Identifier: Apache-2.0

/// The frames of an HTTP message that one node relays to another (lane protocol §8).
///
/// A frame is one byte of type, four bytes of length, and the contents.
package enum RelayFrameType: UInt8, Sendable {
    case request = 1
    case response = 2
    case content = 3
    case end = 4
    case refusal = 5
    /// Asks for the body of the request, as 100 Continue does.
    case proceed = 6
}

/// The head of a relayed request.
package struct RelayedRequest: Equatable, Sendable {
    package var method: HTTPMethod
    /// The percent-encoded path and query.
    package var target: String
    package var fields: HeaderFields
    package var length: ClientRequest.Length
    /// Whether the client waits for 100 Continue before it sends the body.
    package var expectsContinue: Bool
    /// Whether the connection may go over to another protocol, whose bytes are then the body.
    package var isUpgrade: Bool

    package init(
        _ method: HTTPMethod,
        _ target: String,
        fields: HeaderFields,
        length: ClientRequest.Length = .none,
        expectsContinue: Bool = false,
        isUpgrade: Bool = false
    ) {
        self.method = method
        self.target = target
        self.fields = fields
        self.length = length
        self.expectsContinue = expectsContinue
        self.isUpgrade = isUpgrade
    }
}

/// The head of a relayed response.
package struct RelayedResponse: Equatable, Sendable {
    package var status: HTTPStatus
    package var fields: HeaderFields
    /// Bytes of the content, if known; for HEAD, those that GET would get.
    package var length: Int?

    package init(_ status: HTTPStatus, fields: HeaderFields, length: Int? = nil) {
        self.status = status
        self.fields = fields
        self.length = length
    }
}

/// Why the remote node responds in place of its upstream application.
package struct RelayRefusal: Equatable, Sendable {
    package enum Code: UInt8, CaseIterable, Sendable {
        /// The node has no upstream.
        case noUpstream = 1
        /// The node does not allow the method or the path.
        case notAllowed = 2
        /// The connection to the upstream failed.
        case unreachable = 3
        case timeout = 4
        /// The upstream's response is malformed or incomplete.
        case broken = 5
        /// The node relays too many requests.
        case overloaded = 6
        /// The request cannot be sent in HTTP/1.1.
        case invalidRequest = 7
    }

    package let code: Code
    /// The explanation, of at most `sentenceBytes`.
    package let sentence: String
    /// Whether the application had begun a response, so that the request must not be repeated.
    ///
    /// Only a refusal with the code `broken` says so.
    package let followsResponse: Bool

    package static let sentenceBytes = 1_024

    /// Cuts a longer sentence behind a whole character.
    package init(_ code: Code, _ sentence: String, followsResponse: Bool = false) {
        self.code = code
        self.followsResponse = followsResponse && code == .broken
        var bytes = 0
        let kept = sentence.prefix {
            bytes += $0.utf8.count
            return bytes <= Self.sentenceBytes
        }
        self.sentence = String(kept)
    }
}

/// The bytes of a refusal after its code.
extension RelayRefusal {
    /// The last byte if `followsResponse`.
    ///
    /// Releases up to 0.4.0 reject another code, and take this byte for a part of the sentence.
    private static let responseMark: UInt8 = ASCII.space
    /// How those releases begin the sentences of responses that they refuse.
    private static let releasedBeginnings: [String] = [
        "The application's response is malformed (",
        "The headers of the application's response are too large;",
    ]

    init(_ code: Code, decoding bytes: ArraySlice<UInt8>) {
        let isMarked: Bool = code == .broken && bytes.last == Self.responseMark
        self.init(
            code,
            String(decoding: bytes.dropLast(isMarked ? 1 : 0), as: UTF8.self),
            followsResponse: isMarked
                || Self.releasedBeginnings.contains { bytes.starts(with: $0.utf8) }
        )
    }

    var encoded: [UInt8] { Array(sentence.utf8) + (followsResponse ? [Self.responseMark] : []) }
}

extension HeaderFields {
    /// The value of the first field called `name`, which is in lower case.
    func first(_ name: StaticString) -> [UInt8]? {
        let span = storage.span
        guard let entry = entries.first(where: { span.holdsIgnoringCase(name, at: $0.name) }) else {
            return nil
        }
        return Array(storage[entry.value])
    }

    /// The fields that an intermediary forwards (RFC 9110 §7.6.1).
    package var forwardable: HeaderFields { forwardable(except: []) }

    /// The fields that an intermediary forwards: those that do not concern this connection, are not
    /// named by `Connection`, and are not called by one of `names`, which are in lower case.
    ///
    /// `Content-Length` is left out, because the length travels in the head of the relayed message.
    /// `TE` is reduced to `trailers`. The result shares the bytes of these fields.
    package func forwardable(except names: [StaticString]) -> HeaderFields {
        let span = storage.span
        let options = connectionOptions
        var kept: [Entry] = []
        // Room for the fields that the intermediary adds.
        kept.reserveCapacity(entries.count + 8)
        var takesTrailers = false
        for entry in entries {
            guard !Self.isHopByHop(span, entry.name) else {
                takesTrailers = takesTrailers || Self.takesTrailers(span, entry)
                continue
            }
            guard !names.contains(where: { span.holdsIgnoringCase($0, at: entry.name) }),
                options.isEmpty || !options.contains(storage[entry.name].map(ASCII.lowercased))
            else { continue }
            kept.append(entry)
        }
        var fields = HeaderFields(storage: storage, entries: kept)
        if takesTrailers { fields.append("TE", "trailers") }
        return fields
    }

    /// Whether the field is a `TE` that accepts trailers (RFC 9110 §10.1.4).
    private static func takesTrailers(_ bytes: borrowing Span<UInt8>, _ entry: Entry) -> Bool {
        guard bytes.holdsIgnoringCase("te", at: entry.name) else { return false }
        var start = entry.value.lowerBound
        while let coding = bytes.nextListElement(from: &start, to: entry.value.upperBound) {
            var end = coding.lowerBound
            while end < coding.upperBound, bytes[end] != UInt8(ascii: ";") { end += 1 }
            let name = bytes.trimmed(coding.lowerBound..<end)
            if bytes.holdsIgnoringCase("trailers", at: name) { return true }
        }
        return false
    }

    /// The fields that `Connection` names, without those that are never forwarded.
    var connectionOptions: Set<[UInt8]> {
        var options: Set<[UInt8]> = []
        let span = storage.span
        for entry in entries where span.holdsIgnoringCase("connection", at: entry.name) {
            var start = entry.value.lowerBound
            while let option = span.nextListElement(from: &start, to: entry.value.upperBound) {
                // `close` is no field.
                guard !Self.isHopByHop(span, option), !span.holdsIgnoringCase("close", at: option)
                else { continue }
                options.insert(storage[option].map(ASCII.lowercased))
            }
        }
        return options
    }

    private static func isHopByHop(_ bytes: borrowing Span<UInt8>, _ name: Range<Int>) -> Bool {
        switch name.count {
        case 2: return bytes.holdsIgnoringCase("te", at: name)
        case 7 where bytes.holdsIgnoringCase("upgrade", at: name): return true
        case 10 where bytes.holdsIgnoringCase("connection", at: name): return true
        case 10 where bytes.holdsIgnoringCase("keep-alive", at: name): return true
        case 14 where bytes.holdsIgnoringCase("content-length", at: name): return true
        case 17 where bytes.holdsIgnoringCase("transfer-encoding", at: name): return true
        case 6...:
            let start = name.lowerBound
            return bytes.holdsIgnoringCase("proxy-", at: start..<start + 6)
        default: return false
        }
    }
}

/// Other protocols than HTTP (RFC 9110 §7.8).
extension HeaderFields {
    /// Whether the protocol is WebSocket, whose close frame tells an end from a break.
    package var upgradesToWebSocket: Bool { self["Upgrade"]?.lowercased() == "websocket" }

    /// The protocols that the sender asks for.
    ///
    /// `nil` unless `Connection` names the field: otherwise an intermediary that knows nothing of
    /// upgrades has passed it on.
    package var wantedUpgrade: String? {
        guard let wanted = self["Upgrade"] else { return nil }
        let span = storage.span
        for entry in entries where span.holdsIgnoringCase("connection", at: entry.name) {
            var start = entry.value.lowerBound
            while let option = span.nextListElement(from: &start, to: entry.value.upperBound) {
                if span.holdsIgnoringCase("upgrade", at: option) { return wanted }
            }
        }
        return nil
    }
}

/// The limits for the frames of a peer.
package struct RelayLimits: Equatable, Sendable {
    /// Bytes of a frame other than content.
    package var headBytes = 128 * 1024
    /// Fields of a head, and of trailers.
    package var fields = 512

    package init() {}
}

/// Why the frames of a peer are refused.
package enum RelayFault: String, Error, Hashable, Sendable {
    /// The type of a frame is unknown, or not allowed at this place.
    case unexpectedType = "unexpected-type"
    /// A frame exceeds the limits.
    case tooLarge = "too-large"
    /// The parts of a frame are longer or shorter than the frame.
    case malformed
    /// A method, target, status or field is not valid in HTTP.
    case invalid
    /// The content is longer or shorter than its head states.
    case length
    /// Frames are missing at the end, or follow it.
    case incomplete
}
