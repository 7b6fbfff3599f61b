// SPDX-License-Identifier: Apache-2.0

import TextForms

/// A head that a `ClientConnection` sends, which must have a `Host`.
///
/// The connection itself writes `Connection`, `Keep-Alive`, `Content-Length` and
/// `Transfer-Encoding`. With `Upgrade`, the server may change the protocol. Two fields are for the
/// connection alone, and reach no server: `timeout` and `loginOwner`.
extension Head {
    /// Replaces `ClientLimits.headTime`, and raises `writeStall`.
    package var timeout: Duration? {
        fields[.pingdTimeout].flatMap { Int($0) }.flatMap { $0 > 0 ? .milliseconds($0) : nil }
    }

    /// Names the client's connection, since all requests of a login such as NTLM must use the same
    /// connection to the application.
    package var loginOwner: String? { fields[.pingdLogin] }

    /// Whether the method is a token other than CONNECT, and the target visible ASCII.
    ///
    /// Otherwise they could end the request line, and inject fields.
    package var isValid: Bool {
        if case .bytes(let count) = length, count < 0 { return false }
        if case .other(let name) = method {
            guard !name.isEmpty, name.utf8.allSatisfy(ASCII.isToken), name != "CONNECT" else {
                return false
            }
        }
        let (start, end): (Int, Int) = (targetRange.lowerBound, targetRange.upperBound)
        let text: Span<UInt8> = fields.storage.span
        return start < end && text.firstInvisible(from: start, to: end) == end
    }

    /// Serializes a head that `isValid` (RFC 9112 §3).
    func append(to output: inout [UInt8]) {
        let name: String = method.name
        ShortText.append(to: &output, capacity: 96 + name.utf8.count + fields.lineBytes) { text in
            name.withBytes { text.put($0) }
            text.put(" ")
            text.put(fields.storage.span, targetRange)
            text.put(" HTTP/1.1")
            text.put(fields, except: .framing | .betweenNodes)
            // These two are for the next hop alone (RFC 9110 §7.8, §10.1.4).
            switch (fields.contains(.te), fields.contains(.upgrade)) {
            case (true, true): text.put("\r\nConnection: TE, Upgrade")
            case (true, false): text.put("\r\nConnection: TE")
            case (false, true): text.put("\r\nConnection: Upgrade")
            case (false, false): break
            }
            switch (length, method) {
            // Servers may expect a length with these methods (RFC 9110 §8.6).
            case (.none, .post), (.none, .put), (.none, .patch), (.bytes, _):
                text.put("\r\nContent-Length: ")
                text.put(digitsOf: UInt64(clamping: length.count ?? 0))
            case (.none, _): break
            case (.chunked, _): text.put("\r\nTransfer-Encoding: chunked")
            }
            text.put("\r\n\r\n")
        }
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
