// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The first line and the fields of a request or a response: as it has come, or as it is sent on.
///
/// A head is one buffer, which its copies share, and whose text is never rewritten. A proxy copies
/// it once, drops entries by their roles, and appends its own fields. Only a request has `method`
/// and `target`, and only a response has `status`.
package struct Head: Sendable {
    /// All but the fields; it lies in their buffer, so that a head is passed as one word.
    struct Layout: BitwiseCopyable {
        fileprivate var length: BodyLength = .none
        /// See `HTTPMethod.number`; without one, the name is in the text.
        fileprivate var method: UInt8?
        fileprivate var version: HTTPVersion = .http11
        fileprivate var keepsAlive: Bool = true
        fileprivate var expectsContinue: Bool = false
        fileprivate var isUpgrade: Bool = false
        fileprivate var isLoose: Bool = false
        /// 0 for a request.
        fileprivate var status: UInt16 = 0
        // Offsets in the text.
        fileprivate var methodStart: UInt32 = 0
        fileprivate var methodEnd: UInt32 = 0
        fileprivate var targetStart: UInt32 = 0
        fileprivate var pathEnd: UInt32 = 0
        fileprivate var targetEnd: UInt32 = 0
        fileprivate var sentBytes: UInt32 = 0

        static var blank: Self { Self() }
    }

    /// If the target has come in absolute form, `Host` is that of the target (RFC 9112 §3.2.2).
    package private(set) var fields: HeaderFields

    /// A parsed request; `sentBytes` at the start of the fields' text have come over a connection.
    init(
        _ received: consuming HeaderFields,
        line: RequestLine,
        facts: RequestFacts,
        length: BodyLength,
        sentBytes: Int = 0
    ) {
        let path: Range<Int> = line.target.path
        received.layout = Layout(
            length: length,
            method: line.method.number,
            version: line.version,
            keepsAlive: facts.framing.keepsAlive(line.version),
            expectsContinue: facts.expectsContinue && line.version == .http11,
            isLoose: line.target.isLoose,
            methodStart: UInt32(line.method.name.lowerBound),
            methodEnd: UInt32(line.method.name.upperBound),
            targetStart: UInt32(path.lowerBound),
            pathEnd: UInt32(path.upperBound),
            targetEnd: UInt32((line.target.query ?? path).upperBound),
            sentBytes: line.target.authority == nil ? UInt32(sentBytes) : 0
        )
        fields = consume received
        if path.isEmpty || line.target.isLoose { target = originForm(of: line.target) }
        if let authority = line.target.authority { fields.set("Host", fields.string(authority)) }
    }

    /// A response; `length` is that of its content if known, and for HEAD what GET would get.
    package init(_ status: HTTPStatus, fields: consuming HeaderFields, length: Int? = nil) {
        fields.layout = Layout(length: length.map { .bytes($0) } ?? .chunked, status: status.code)
        self.fields = fields
    }

    /// Stands where no message is.
    package init() { fields = HeaderFields() }

    /// The message of `other` with further or fewer fields, whose text begins with that of `other`.
    init(like other: borrowing Head, _ fields: consuming HeaderFields) {
        fields.layout = other.fields.layout
        self.fields = fields
    }

    /// A request to send; see `isValid`.
    package init(
        _ method: HTTPMethod,
        _ target: String,
        fields: consuming HeaderFields,
        length: BodyLength = .none,
        expectsContinue: Bool = false,
        isUpgrade: Bool = false
    ) {
        fields.layout = Layout(
            length: length,
            expectsContinue: expectsContinue,
            isUpgrade: isUpgrade
        )
        self.fields = consume fields
        set(method)
        self.target = target
    }

    private mutating func set(_ method: HTTPMethod) {
        guard case .other(let name) = method else { return fields.layout.method = method.number }
        let range: Range<Int> = fields.store(name)
        fields.layout.methodStart = UInt32(range.lowerBound)
        fields.layout.methodEnd = UInt32(range.upperBound)
    }

    var isResponse: Bool { fields.layout.status > 0 }
    package var status: HTTPStatus { HTTPStatus(fields.layout.status) }

    package var method: HTTPMethod {
        assert(!isResponse, "a response has no method")
        return fields.layout.method.map(HTTPMethod.init(number:))
            ?? .other(text(fields.layout.methodStart, fields.layout.methodEnd))
    }

    package var version: HTTPVersion { fields.layout.version }
    /// Whether the client wants to keep the connection after the response.
    package var keepsAlive: Bool { fields.layout.keepsAlive }

    /// For a response, `chunked` says only that the length is not known.
    package var length: BodyLength {
        get { fields.layout.length }
        set { fields.layout.length = newValue }
    }

    /// Whether the client waits for 100 Continue before it sends the body.
    package var expectsContinue: Bool {
        get { fields.layout.expectsContinue }
        set { fields.layout.expectsContinue = newValue }
    }

    /// Whether the connection may go over to another protocol, whose bytes are then the body.
    package var isUpgrade: Bool {
        get { fields.layout.isUpgrade }
        set { fields.layout.isUpgrade = newValue }
    }

    // MARK: The target

    /// The path with its query, percent-encoded; `*` for the server as a whole.
    package var target: String {
        get { fields.string(targetRange) }
        set {
            let range: Range<Int> = fields.store(newValue)
            let mark = UInt8(ascii: "?")
            let end = fields.storage.span.first(mark, from: range.lowerBound, to: range.upperBound)
            fields.layout.targetStart = UInt32(range.lowerBound)
            fields.layout.pathEnd = UInt32(end)
            fields.layout.targetEnd = UInt32(range.upperBound)
        }
    }

    package var path: String { text(fields.layout.targetStart, fields.layout.pathEnd) }

    /// Compares the path without making a text of it.
    package func hasPath(_ text: String) -> Bool {
        let range: Range<Int> = Int(fields.layout.targetStart)..<Int(fields.layout.pathEnd)
        return range.count == text.utf8.count
            && text.withBytes { fields.storage.span.extracting(range).equals($0) }
    }

    package func targetBegins(with text: StaticString) -> Bool {
        let target: Span<UInt8> = fields.storage.span.extracting(targetRange)
        return target.count >= text.utf8CodeUnitCount
            && target.holds(text, at: 0..<text.utf8CodeUnitCount)
    }

    /// The query without its question mark.
    package var query: String? {
        let (mark, end): (UInt32, UInt32) = (fields.layout.pathEnd, fields.layout.targetEnd)
        return mark < end ? text(mark + 1, end) : nil
    }

    /// See `HTTPLimits.allowsLooseTargets`.
    package var hasLooseTarget: Bool { fields.layout.isLoose }

    var targetRange: Range<Int> { Int(fields.layout.targetStart)..<Int(fields.layout.targetEnd) }

    private func text(_ start: UInt32, _ end: UInt32) -> String {
        fields.string(Int(start)..<Int(end))
    }

    package func withTarget(_ body: (borrowing Span<UInt8>) -> Void) {
        body(fields.storage.span.extracting(targetRange))
    }

    package var targetHash: UInt64 {
        fields.storage.span.extracting(targetRange).hash
    }

    /// Adds a missing path, and percent-encodes the bytes above ASCII, which curl sends as typed.
    private func originForm(of parsed: RequestTarget) -> String {
        guard !parsed.isWholeServer else { return "*" }
        let text: [String] = fields.storage[targetRange].map {
            $0 < 0x80 ? String(Unicode.Scalar($0)) : PercentEncoding.escape($0)
        }
        return (parsed.path.isEmpty ? "/" : "") + text.joined()
    }

    // MARK: The fields

    package var hasBody: Bool { length != .none }

    /// Leaves out the fields that have one of the roles.
    package mutating func drop(_ roles: FieldCategories) { fields.drop(roles) }

    package mutating func add(_ token: FieldToken, _ value: String) { fields.append(token, value) }

    /// Lets `change` add and remove fields; other fields in their place would lack the first line.
    @inline(__always)
    package mutating func changeFields(_ change: (inout HeaderFields) -> Void) { change(&fields) }

    // MARK: Heads that come again

    /// The length of the head as it was sent; `nil` if `fields` differ from it.
    package var byteCount: Int? {
        fields.layout.sentBytes > 0 ? Int(fields.layout.sentBytes) : nil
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
    package func hasSameBytes(as other: Head) -> Bool {
        byteCount == other.byteCount && begins(other.fields.storage.span)
    }

    /// Whether both are copies of one head.
    package func isIdentical(to other: Head) -> Bool {
        fields.storage.span.isIdentical(to: other.fields.storage.span)
    }

    /// The line end of the last field and the empty line behind it.
    private static var end: UInt32 { UInt32(littleEndian: 0x0A0D_0A0D) }
}

extension Head: Equatable {
    package static func == (a: Head, b: Head) -> Bool {
        guard a.isResponse == b.isResponse, (a.fields, a.length) == (b.fields, b.length) else {
            return false
        }
        guard !a.isResponse else { return a.status == b.status }
        return (a.method, a.target, a.version) == (b.method, b.target, b.version)
            && a.keepsAlive == b.keepsAlive
            && (a.expectsContinue, a.isUpgrade) == (b.expectsContinue, b.isUpgrade)
    }
}
