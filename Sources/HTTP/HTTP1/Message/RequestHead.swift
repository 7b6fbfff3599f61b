// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The request line and the fields of one request: as it has come, or as it is sent on.
///
/// A head is one buffer, which its copies share, and whose text is never rewritten. A proxy copies
/// it once, drops entries by their roles, and appends its own fields.
package struct RequestHead: Sendable {
    /// All but the fields; it lies in their buffer, so that a head is passed as one word.
    struct Layout: BitwiseCopyable {
        fileprivate var length: BodyLength
        /// See `HTTPMethod.number`; without one, the name is in the text.
        fileprivate var method: UInt8?
        fileprivate var version: HTTPVersion = .http11
        fileprivate var keepsAlive: Bool = true
        fileprivate var expectsContinue: Bool
        fileprivate var isUpgrade: Bool = false
        fileprivate var isLoose: Bool = false
        // Offsets in the text.
        fileprivate var methodStart: UInt32 = 0
        fileprivate var methodEnd: UInt32 = 0
        fileprivate var targetStart: UInt32 = 0
        fileprivate var pathEnd: UInt32 = 0
        fileprivate var targetEnd: UInt32 = 0
        fileprivate var sentBytes: UInt32 = 0
    }

    /// If the target has come in absolute form, `Host` is that of the target (RFC 9112 §3.2.2).
    package private(set) var fields: HeaderFields

    /// A parsed head; `sentBytes` at the start of the fields' text have come over a connection.
    init(
        _ received: consuming HeaderFields,
        line: RequestLine,
        facts: RequestFacts,
        length: BodyLength,
        sentBytes: Int = 0
    ) {
        let path: Range<Int> = line.target.path
        received.request = Layout(
            length: length,
            version: line.version,
            keepsAlive: facts.framing.keepsAlive(line.version),
            expectsContinue: facts.expectsContinue && line.version == .http11,
            isLoose: line.target.isLoose,
            targetStart: UInt32(path.lowerBound),
            pathEnd: UInt32(path.upperBound),
            targetEnd: UInt32((line.target.query ?? path).upperBound),
            sentBytes: line.target.authority == nil ? UInt32(sentBytes) : 0
        )
        fields = consume received
        set(line.method)
        if path.isEmpty || line.target.isLoose { target = originForm(of: line.target) }
        if let authority = line.target.authority { fields.set("Host", fields.string(authority)) }
    }

    /// The request of `other` with further or fewer fields, whose text begins with that of `other`.
    init(like other: borrowing RequestHead, _ fields: consuming HeaderFields) {
        fields.request = other.fields.request
        self.fields = fields
    }

    /// A head to send; see `isValid`.
    package init(
        _ method: HTTPMethod,
        _ target: String,
        fields: consuming HeaderFields,
        length: BodyLength = .none,
        expectsContinue: Bool = false,
        isUpgrade: Bool = false
    ) {
        fields.request = Layout(
            length: length,
            expectsContinue: expectsContinue,
            isUpgrade: isUpgrade
        )
        self.fields = consume fields
        set(method)
        self.target = target
    }

    private mutating func set(_ method: HTTPMethod) {
        guard case .other(let name) = method else { return fields.request.method = method.number }
        let range: Range<Int> = fields.store(name)
        fields.request.methodStart = UInt32(range.lowerBound)
        fields.request.methodEnd = UInt32(range.upperBound)
    }

    package var method: HTTPMethod {
        fields.request.method.map(HTTPMethod.init(number:))
            ?? .other(text(fields.request.methodStart, fields.request.methodEnd))
    }

    package var version: HTTPVersion { fields.request.version }
    /// Whether the client wants to keep the connection after the response.
    package var keepsAlive: Bool { fields.request.keepsAlive }

    package var length: BodyLength {
        get { fields.request.length }
        set { fields.request.length = newValue }
    }

    /// Whether the client waits for 100 Continue before it sends the body.
    package var expectsContinue: Bool {
        get { fields.request.expectsContinue }
        set { fields.request.expectsContinue = newValue }
    }

    /// Whether the connection may go over to another protocol, whose bytes are then the body.
    package var isUpgrade: Bool {
        get { fields.request.isUpgrade }
        set { fields.request.isUpgrade = newValue }
    }

    // MARK: The target

    /// The path with its query, percent-encoded; `*` for the server as a whole.
    package var target: String {
        get { fields.string(targetRange) }
        set {
            let range: Range<Int> = fields.store(newValue)
            let mark = UInt8(ascii: "?")
            let end = fields.storage.span.first(mark, from: range.lowerBound, to: range.upperBound)
            fields.request.targetStart = UInt32(range.lowerBound)
            fields.request.pathEnd = UInt32(end)
            fields.request.targetEnd = UInt32(range.upperBound)
        }
    }

    package var path: String { text(fields.request.targetStart, fields.request.pathEnd) }

    /// The query without its question mark.
    package var query: String? {
        let (mark, end): (UInt32, UInt32) = (fields.request.pathEnd, fields.request.targetEnd)
        return mark < end ? text(mark + 1, end) : nil
    }

    /// See `HTTPLimits.allowsLooseTargets`.
    package var hasLooseTarget: Bool { fields.request.isLoose }

    var targetRange: Range<Int> { Int(fields.request.targetStart)..<Int(fields.request.targetEnd) }

    private func text(_ start: UInt32, _ end: UInt32) -> String {
        fields.string(Int(start)..<Int(end))
    }

    package var targetHash: UInt64 {
        var hash = FNVHash()
        hash.add(fields.storage.span.extracting(targetRange))
        return hash.value
    }

    /// Adds a missing path, and percent-encodes the bytes above ASCII, which curl sends as typed.
    private func originForm(of parsed: RequestTarget) -> String {
        guard !parsed.isWholeServer else { return "*" }
        let text: [String] = fields.storage[targetRange].map {
            $0 < 0x80 ? String(Unicode.Scalar($0)) : "%" + String($0, radix: 16, uppercase: true)
        }
        return (parsed.path.isEmpty ? "/" : "") + text.joined()
    }

    // MARK: The fields

    package var hasBody: Bool { length != .none }

    /// Leaves out the fields that have one of the roles.
    package mutating func drop(_ roles: FieldRoles) { fields.drop(roles) }

    package mutating func add(_ token: FieldToken, _ value: String) { fields.append(token, value) }

    /// Lets `change` add and remove fields; other fields in their place would lack the target.
    @inline(__always)
    package mutating func changeFields(_ change: (inout HeaderFields) -> Void) { change(&fields) }

    // MARK: Heads that come again

    /// The length of the head as it was sent; `nil` if `fields` differ from it.
    package var byteCount: Int? {
        fields.request.sentBytes > 0 ? Int(fields.request.sentBytes) : nil
    }

    /// Whether `bytes` begin with this head.
    ///
    /// Takes equally long wherever they differ: otherwise the time would reveal a token in the
    /// head, byte by byte.
    package func begins(_ bytes: borrowing Span<UInt8>) -> Bool {
        guard let count = byteCount, bytes.count >= count, count >= 8 else { return false }
        // The length is no secret, so that a head of another length may fail early.
        guard bytes.load(UInt32.self, at: count - 4) == Self.end else { return false }
        let own: Span<UInt8> = fields.storage.span.extracting(first: count)
        let other: Span<UInt8> = bytes.extracting(first: count)
        var difference: UInt64 = own.word(at: count - 8) ^ other.word(at: count - 8)
        var index: Int = 0
        while index <= count &- 8 {
            difference |= own.load(UInt64.self, at: index) ^ other.load(UInt64.self, at: index)
            index &+= 8
        }
        return difference == 0
    }

    /// Whether both were sent as the same bytes.
    package func hasSameBytes(as other: RequestHead) -> Bool {
        byteCount == other.byteCount && begins(other.fields.storage.span)
    }

    /// Whether both are copies of one head.
    package func isIdentical(to other: RequestHead) -> Bool {
        fields.storage.span.isIdentical(to: other.fields.storage.span)
    }

    /// The line end of the last field and the empty line behind it.
    private static var end: UInt32 { UInt32(littleEndian: 0x0A0D_0A0D) }
}

extension RequestHead: Equatable {
    package static func == (a: RequestHead, b: RequestHead) -> Bool {
        (a.method, a.target, a.version, a.fields) == (b.method, b.target, b.version, b.fields)
            && (a.length, a.keepsAlive) == (b.length, b.keepsAlive)
            && (a.expectsContinue, a.isUpgrade) == (b.expectsContinue, b.isUpgrade)
    }
}
