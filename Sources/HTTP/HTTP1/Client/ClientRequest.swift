// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The head of a request that is sent on: by a `ClientConnection`, or in a frame to a member.
///
/// The fields that have come from the client stay as the parser has left them. A filter only adds
/// roles to `dropped`, and this node's own fields stand apart in `added`.
package struct ClientRequest: Sendable {
    package enum Length: Hashable, Sendable {
        /// There is no body.
        case none
        /// The body has this number of bytes, not below zero.
        case known(Int)
        /// The body is sent in chunks, because its length is unknown.
        case chunked

        /// The number of bytes, if known.
        var bytes: Int? {
            switch self {
            case .none: 0
            case .known(let count): count
            case .chunked: nil
            }
        }
    }

    package var method: HTTPMethod
    /// A path with its query, percent-encoded, or `*`.
    package var target: String
    private(set) var received: HeaderFields
    private(set) var dropped: FieldRoles = .none
    package var added = HeaderFields()
    package var length: Length
    /// Whether the client waits for 100 Continue before it sends the body.
    package var expectsContinue: Bool
    /// Whether the connection may go over to another protocol, whose bytes are then the body.
    package var isUpgrade: Bool
    /// Identifies the client's own connection, so that the steps of its login meet one connection.
    package var loginOwner: String?
    /// Replaces `ClientLimits.headTime`, and raises `writeStall`.
    package var timeout: Duration?

    package init(
        _ method: HTTPMethod,
        _ target: String,
        fields: HeaderFields,
        length: Length = .none,
        expectsContinue: Bool = false,
        isUpgrade: Bool = false
    ) {
        self.method = method
        self.target = target
        received = fields
        self.length = length
        self.expectsContinue = expectsContinue
        self.isUpgrade = isUpgrade
    }

    /// A copy of all fields that are sent, for the rare change of one; they must have a `Host`.
    ///
    /// With `Upgrade`, the server may change the protocol.
    /// The connection itself writes `Connection`, `Keep-Alive`, `Content-Length` and
    /// `Transfer-Encoding`, and ignores them here.
    package var fields: HeaderFields {
        get {
            var all: HeaderFields = received.without(dropped)
            guard !all.isEmpty else { return added }
            all.append(contentsOf: added)
            return all
        }
        set { (received, added) = (HeaderFields(), newValue) }
    }

    /// Leaves out the fields that have one of the roles; those that are added later stay.
    package mutating func drop(_ roles: FieldRoles) {
        dropped |= roles
        if added.roles.meets(roles) { added = added.without(roles) }
    }

    /// Adds the fields, and makes `room` for as many bytes of further ones.
    package mutating func add(_ own: HeaderFields, room: Int) {
        if added.isEmpty { added = own } else { added.append(contentsOf: own) }
        added.reserve(room)
    }

    package func contains(_ token: FieldToken) -> Bool {
        added.contains(token) || received.contains(token, except: dropped)
    }

    package func containsOnce(_ token: FieldToken) -> Bool {
        let isKept: Bool = received.contains(token, except: dropped)
        return added.count(of: token) + (isKept ? received.count(of: token) : 0) == 1
    }

    /// The value of the first such field.
    package subscript(_ token: FieldToken) -> String? {
        received.contains(token, except: dropped) ? received[token] : added[token]
    }

    /// Whether the request has credentials that log in a connection.
    package var logsInConnection: Bool { received.logsInConnection || added.logsInConnection }

    /// Whether the method is a token other than CONNECT, and the target visible ASCII.
    ///
    /// Otherwise they could end the request line, and inject fields.
    package var isValid: Bool {
        if case .known(let count) = length, count < 0 { return false }
        if case .other(let name) = method {
            guard !name.isEmpty, name.utf8.allSatisfy(ASCII.isToken), name != "CONNECT" else {
                return false
            }
        }
        var target: String = target
        return target.withUTF8 { bytes in
            !bytes.isEmpty && bytes.allSatisfy { $0 > ASCII.space && $0 < ASCII.delete }
        }
    }

    package var hasNoContent: Bool { length.bytes == 0 }

    /// Serializes the head (RFC 9112 §3).
    func appendHead(to output: inout [UInt8]) {
        let name: String = method.name
        let capacity: Int =
            96 + name.utf8.count + target.utf8.count + received.lineBytes + added.lineBytes
        ShortText.append(to: &output, capacity: capacity) { text in
            text.put(value: name)
            text.put(" ")
            text.put(value: target)
            text.put(" HTTP/1.1")
            text.put(received, except: dropped | .framing)
            text.put(added, except: .framing)
            // These two are for the next hop alone (RFC 9110 §7.8, §10.1.4).
            switch (contains(.te), contains(.upgrade)) {
            case (true, true): text.put("\r\nConnection: TE, Upgrade")
            case (true, false): text.put("\r\nConnection: TE")
            case (false, true): text.put("\r\nConnection: Upgrade")
            case (false, false): break
            }
            switch (length, method) {
            // Servers may expect a length with these methods (RFC 9110 §8.6).
            case (.none, .post), (.none, .put), (.none, .patch), (.known, _):
                text.put("\r\nContent-Length: ")
                text.put(digitsOf: UInt64(clamping: length.bytes ?? 0))
            case (.none, _): break
            case (.chunked, _): text.put("\r\nTransfer-Encoding: chunked")
            }
            text.put("\r\n\r\n")
        }
    }
}

extension ClientRequest: Equatable {
    package static func == (a: Self, b: Self) -> Bool {
        (a.method, a.target, a.fields, a.length) == (b.method, b.target, b.fields, b.length)
            && (a.expectsContinue, a.isUpgrade) == (b.expectsContinue, b.isUpgrade)
            && (a.loginOwner, a.timeout) == (b.loginOwner, b.timeout)
    }
}

extension HTTPMethod {
    /// Whether a request may be repeated if its result is unknown (RFC 9110 §9.2.2).
    package var isIdempotent: Bool {
        switch self {
        case .get, .head, .put, .delete, .options, .other("TRACE"): true
        case .post, .patch, .other: false
        }
    }
}

/// The limits for the responses of a server.
///
/// The length of a body is unlimited, because its receiver can hold it back.
package struct ClientLimits: Equatable, Sendable {
    /// Bytes of the status line without its end.
    package var statusLineBytes = 8 * 1024
    /// Fields of a head, and of a trailer section.
    package var fields = 128
    /// Bytes of all field lines of a head, and of a trailer section.
    package var fieldBytes = 32 * 1024
    /// Bytes of a chunk-size line with its extensions.
    package var chunkLineBytes = 1024
    /// Interim responses within a second; a long request may report its progress with many.
    package var interimResponses = 16
    /// Time from the end of the request, or from an interim response, to the end of the next head.
    package var headTime: Duration = .seconds(60)
    /// Time in which the server takes no byte of the request; another protocol has no limit.
    package var writeStall: Duration = .seconds(30)
    /// Time between two bytes of a body; `nil` waits for ever, which event streams need.
    package var bodyProgress: Duration?
    /// Time without a request; after that the connection closes.
    ///
    /// Shorter than the 2 s of gunicorn, and than any whole second that a server may be set to: a
    /// request that meets the server's close is lost.
    package var idle: Duration = .milliseconds(900)
    /// Bytes that may wait for `next(at:)`.
    package var readAheadBytes = 64 * 1024

    package init() {}

    /// The same limits for the code that requests and responses share.
    var parsing: HTTPLimits {
        var limits = HTTPLimits()
        limits.requestLineBytes = statusLineBytes
        limits.fields = fields
        limits.fieldBytes = fieldBytes
        limits.chunkLineBytes = chunkLineBytes
        limits.chunkOverheadBytes = .max
        limits.bodyBytes = .max
        limits.isLenient = true
        return limits
    }
}
