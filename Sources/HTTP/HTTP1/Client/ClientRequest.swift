// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The head of a request that is sent on: by a `ClientConnection`, or in a frame to a member.
///
/// The fields that have come from the client stay as the parser has left them. A filter only adds
/// roles to `dropped`, and this node's own fields stand apart in `added`. The same object passes
/// from the listener to each attempt's transport, which writes it straight into its output.
package final class ClientRequest {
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

    private enum Target {
        case text(String)
        /// A range of `received`, which the parser has checked.
        case received(Range<Int>)
    }

    /// All but the added fields, so that one assignment forgets a request.
    private struct State {
        var method: HTTPMethod = .get
        var target: Target = .received(0..<0)
        var received = HeaderFields()
        var dropped: FieldRoles = .none
        var length: Length = .none
        var expectsContinue: Bool = false
        var isUpgrade: Bool = false
        var loginOwner: String?
        var timeout: Duration?
    }

    private var state = State()
    private(set) var added = HeaderFields()

    /// An empty head, for `pass`.
    package init() {}

    package init(
        _ method: HTTPMethod,
        _ target: String,
        fields: HeaderFields,
        length: Length = .none,
        expectsContinue: Bool = false,
        isUpgrade: Bool = false
    ) {
        (state.method, state.target, state.received) = (method, .text(target), fields)
        (state.length, state.expectsContinue, state.isUpgrade) = (
            length, expectsContinue, isUpgrade
        )
    }

    package var method: HTTPMethod { state.method }
    var received: HeaderFields { state.received }
    var dropped: FieldRoles { state.dropped }
    package var length: Length {
        get { state.length }
        set { state.length = newValue }
    }
    /// Whether the client waits for 100 Continue before it sends the body.
    package var expectsContinue: Bool {
        get { state.expectsContinue }
        set { state.expectsContinue = newValue }
    }
    /// Whether the connection may go over to another protocol, whose bytes are then the body.
    package var isUpgrade: Bool {
        get { state.isUpgrade }
        set { state.isUpgrade = newValue }
    }
    /// Identifies the client's own connection, so that the steps of its login meet one connection.
    package var loginOwner: String? {
        get { state.loginOwner }
        set { state.loginOwner = newValue }
    }
    /// Replaces `ClientLimits.headTime`, and raises `writeStall`.
    package var timeout: Duration? {
        get { state.timeout }
        set { state.timeout = newValue }
    }

    /// Becomes a client's request as an intermediary passes it on, before the listener's filters.
    ///
    /// The head must be empty.
    package func pass(_ request: RequestHead) {
        assert(received.isEmpty && added.isEmpty, "a head that is in use")
        state.method = request.method
        state.target = request.plainTarget.map(Target.received) ?? .text(request.pathAndQuery)
        state.received = request.fields
        length =
            switch request.length {
            case .none: .none
            case .bytes(let count): .known(count)
            case .chunked: .chunked
            }
        expectsContinue = request.expectsContinue
        dropHopByHop()
    }

    /// Forgets the request, and keeps the memory of a few added fields.
    package func removeAll() {
        state = State()
        if added.storage.count <= 1_024 { added.removeAll() } else { added = HeaderFields() }
    }

    /// A head for one attempt, whose changes the next attempt must not see.
    package func copy() -> ClientRequest {
        let copy = ClientRequest()
        (copy.state, copy.added) = (state, added)
        return copy
    }

    /// A path with its query, percent-encoded, or `*`.
    package var target: String {
        get { withTarget { String(decoding: $0, as: UTF8.self) } }
        set { state.target = .text(newValue) }
    }

    package var targetHash: UInt64 {
        var hash = FNVHash()
        withTarget { hash.add($0) }
        return hash.value
    }

    @inline(__always)
    private func withTarget<Result>(_ body: (HeaderFields.Bytes) -> Result) -> Result {
        switch state.target {
        case .text(var text): text.withUTF8(body)
        case .received(let range):
            received.storage.withUnsafeBufferPointer { body(.init(rebasing: $0[range])) }
        }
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
        set { (state.target, state.received, added) = (.text(target), HeaderFields(), newValue) }
    }

    /// Leaves out the fields that have one of the roles; those that are added later stay.
    package func drop(_ roles: FieldRoles) {
        state.dropped |= roles
        if added.roles.meets(roles) { added = added.without(roles) }
    }

    package func add(_ own: HeaderFields) {
        added.append(contentsOf: own)
    }

    package func add(_ token: FieldToken, _ value: String) { added.append(token, value) }
    package func add(_ name: String, _ value: String) { added.append(name, value) }

    /// Adds the value of the first field `source` of `request`, if it has one, as `token`.
    package func add(_ token: FieldToken, like source: FieldToken, of request: RequestHead) {
        added.append(token, like: source, of: request.fields)
    }

    /// False if no field that is sent has one of the roles.
    package func mayHave(_ roles: FieldRoles) -> Bool {
        (received.roles.without(dropped) | added.roles).meets(roles)
    }

    package func contains(_ token: FieldToken) -> Bool {
        added.contains(token) || received.contains(token, except: dropped)
    }

    package func containsOnce(_ token: FieldToken) -> Bool {
        let isKept: Bool = received.contains(token, except: dropped)
        guard isKept else { return added.contains(token) && !added.repeats(token) }
        return !received.repeats(token) && !added.contains(token)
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
        if case .received = state.target { return true }
        return withTarget { bytes in
            !bytes.isEmpty && bytes.allSatisfy { $0 > ASCII.space && $0 < ASCII.delete }
        }
    }

    package var hasNoContent: Bool { length.bytes == 0 }
    package var hasBody: Bool { if case .none = length { false } else { true } }

    /// Serializes the head (RFC 9112 §3) of a request that `isValid`.
    func appendHead(to output: inout [UInt8]) {
        var name: String = method.name
        let capacity: Int =
            96 + name.utf8.count + withTarget(\.count) + received.lineBytes + added.lineBytes
        ShortText.append(to: &output, capacity: capacity) { text in
            name.withUTF8 { text.put(bytes: $0) }
            text.put(" ")
            withTarget { text.put(bytes: $0) }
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
    package static func == (a: ClientRequest, b: ClientRequest) -> Bool {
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
