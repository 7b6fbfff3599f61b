// SPDX-License-Identifier: Apache-2.0

/// Why the node beside an application responds in place of it.
package struct ProxyRefusal: Error, Equatable, Sendable {
    package enum Code: UInt8, CaseIterable, Sendable {
        /// The node has no upstream.
        case noUpstream = 1
        /// The node does not allow the member, the method or the path.
        case notAllowed = 2
        /// The connection to the upstream failed.
        case unreachable = 3
        case timeout = 4
        /// The upstream's response is malformed or incomplete.
        case broken = 5
        /// The node proxies too many requests.
        case overloaded = 6
        /// The request cannot be sent in HTTP/1.1.
        case invalidRequest = 7
    }

    /// What a decision needs to know beyond the code.
    package enum Cause: Sendable {
        /// With `broken`: the application had begun a response, so the request is not repeated.
        case responseBegun
        /// With `notAllowed`: a rule excludes the caller's node; another instance may allow it.
        case member
        /// With `notAllowed`: a rule excludes the method, which any client can ask for.
        case method
        /// With `notAllowed`: a rule excludes the path.
        case path

        fileprivate var code: Code { self == .responseBegun ? .broken : .notAllowed }

        /// How the sentence of a refusal ends on the wire, where there is no field for the cause.
        ///
        /// 0.9.0 rejects a further code, and reads these very endings.
        fileprivate var ending: String {
            switch self {
            case .responseBegun: " "
            case .member: " (--service-allow)."
            case .method: " (--proxy-methods)."
            case .path: " (--proxy-path)."
            }
        }
    }

    package static let sentenceBytes = 1_024

    package let code: Code
    /// The explanation for people, of at most `sentenceBytes`.
    package let sentence: String
    package let cause: Cause?

    /// Cuts a longer sentence behind a whole character, and ignores the cause of another code.
    package init(_ code: Code, _ sentence: String, cause: Cause? = nil) {
        self.code = code
        self.cause = cause?.code == code ? cause : nil
        var bytes = 0
        let kept = sentence.prefix {
            bytes += $0.utf8.count
            return bytes <= Self.sentenceBytes
        }
        self.sentence = String(kept)
    }

    /// Refuses for a rule, whose setting the sentence then names; `clause` has no full stop.
    package init(forbidding cause: Cause, _ clause: String) {
        self.init(.notAllowed, clause + cause.ending, cause: cause)
    }

    /// Reads the bytes after the code; only here does a sentence become a cause.
    package init(_ code: Code, decoding bytes: ArraySlice<UInt8>) {
        let marked: Cause? = [.responseBegun, .member, .method, .path].first {
            $0.code == code && bytes.reversed().starts(with: $0.ending.utf8.reversed())
        }
        self.init(
            code,
            String(decoding: bytes.dropLast(marked == .responseBegun ? 1 : 0), as: UTF8.self),
            cause: marked
        )
    }

    /// The bytes after the code.
    var encoded: [UInt8] {
        Array(sentence.utf8)
            + (cause == .responseBegun ? Array(Cause.responseBegun.ending.utf8) : [])
    }
}
