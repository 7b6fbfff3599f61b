// SPDX-License-Identifier: Apache-2.0

/// The frames of an HTTP message that one node proxies to another (lane protocol §8).
///
/// A frame is one byte of type, four bytes of length, and the contents.
package enum ProxyFrameType: UInt8, Sendable {
    case request = 1
    case response = 2
    case content = 3
    case end = 4
    case refusal = 5
    /// Asks for the body of the request, as 100 Continue does.
    case proceed = 6
}

/// The head of a proxied request.
package struct RequestFrame: Equatable, Sendable {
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

/// The head of a proxied response.
package struct ResponseFrame: Equatable, Sendable {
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

extension HeaderFields {
    private static let noNames: FieldNames = []
    private static let hopByHop: FieldNames = [
        "te", "upgrade", "connection", "keep-alive", "content-length", "transfer-encoding",
        "proxy-",
    ]

    /// The fields that an intermediary forwards (RFC 9110 §7.6.1).
    package var forwardable: HeaderFields { forwardable(except: Self.noNames) }

    /// The fields that an intermediary forwards: those that do not concern this connection, are not
    /// named by `Connection`, and are not called by one of `names`, which are in lower case.
    ///
    /// `Content-Length` is left out, because the length travels in the head of the proxied message.
    /// `TE` is reduced to `trailers`. The result shares the bytes of these fields.
    package func forwardable(except names: FieldNames) -> HeaderFields {
        guard tokens & (Self.hopByHop.tokens | names.tokens) != 0 else { return self }
        let span = storage.span
        let all = entries.span
        let hopByHop = Self.hopByHop
        var first: Int = 0
        var takesTrailers: Bool = false
        while first < all.count, !hopByHop.contains(all[first], in: span),
            !names.contains(all[first], in: span)
        {
            first += 1
        }
        guard first < all.count else { return self }
        let options: Set<[UInt8]> = connectionOptions
        // With room for the fields that the intermediary adds.
        let kept = [Entry](unsafeUninitializedCapacity: all.count + 8) { kept, count in
            for index in all.indices {
                let entry: Entry = all[index]
                if index >= first, hopByHop.contains(entry, in: span) {
                    takesTrailers = takesTrailers || Self.takesTrailers(span, entry)
                } else if index < first || !names.contains(entry, in: span),
                    options.isEmpty || !options.contains(storage[entry.name].map(ASCII.lowercased))
                {
                    kept.initializeElement(at: count, to: entry)
                    count += 1
                }
            }
        }
        var fields = HeaderFields(storage: storage, entries: kept)
        if takesTrailers { fields.append(.te, "trailers") }
        return fields
    }

    /// Whether the field is a `TE` that accepts trailers (RFC 9110 §10.1.4).
    private static func takesTrailers(_ bytes: borrowing Span<UInt8>, _ entry: Entry) -> Bool {
        guard entry.token == .te else { return false }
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
        guard contains(.connection) else { return [] }
        var options: Set<[UInt8]> = []
        let span = storage.span
        for entry in entries where entry.token == .connection {
            var start = entry.value.lowerBound
            while let option = span.nextListElement(from: &start, to: entry.value.upperBound) {
                // `close` is no field.
                guard !span.holdsIgnoringCase("keep-alive", at: option),
                    Self.hopByHop.index(of: span.extracting(option)) == nil,
                    !span.holdsIgnoringCase("close", at: option)
                else { continue }
                options.insert(storage[option].map(ASCII.lowercased))
            }
        }
        return options
    }
}

/// Other protocols than HTTP (RFC 9110 §7.8).
extension HeaderFields {
    /// Whether the protocol is WebSocket, whose close frame tells an end from a break.
    package var upgradesToWebSocket: Bool { self[.upgrade]?.lowercased() == "websocket" }

    /// The protocols that the sender asks for.
    ///
    /// `nil` unless `Connection` names the field: otherwise an intermediary that knows nothing of
    /// upgrades has passed it on.
    package var wantedUpgrade: String? {
        guard let wanted = self[.upgrade] else { return nil }
        let span = storage.span
        for entry in entries where entry.token == .connection {
            var start = entry.value.lowerBound
            while let option = span.nextListElement(from: &start, to: entry.value.upperBound) {
                if span.holdsIgnoringCase("upgrade", at: option) { return wanted }
            }
        }
        return nil
    }
}

/// The limits for the frames of a peer.
package struct ProxyLimits: Equatable, Sendable {
    /// Bytes of a frame other than content.
    package var headBytes = 128 * 1024
    /// Fields of a head, and of trailers.
    package var fields = 512

    package init() {}
}

/// Why the frames of a peer are refused.
package enum ProxyFault: String, Error, Hashable, Sendable {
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
