// SPDX-License-Identifier: Apache-2.0

package import HTTP1
import TextForms

/// The signature of a request by Amazon's Signature Version 4, in its `Authorization` header.
///
/// It proves that the client knows a secret, which stays with the client. No error repeats a part
/// of the header, since a user may have put the secret into the wrong setting.
package struct RequestSignature: Sendable {
    private static let algorithm: String = "AWS4-HMAC-SHA256"
    /// Unsigned, the last would let a recorded poll be repeated as a purge.
    private static let requiredFields: [String] = ["host", "x-amz-date", "x-amz-target"]
    /// Seconds by which the clocks may differ, and so for which a recorded request can be repeated.
    private static let tolerance: Int64 = 900

    /// The date, the region, the service and `aws4_request`.
    private let scope: [String]
    private let signedNames: String
    private let signature: String
    private let date: String
    private let seconds: Int64
    private let fields: HeaderFields

    package var region: String { scope[1] }

    package init(in fields: HeaderFields) throws(SQSError) {
        let values: [String] = fields.values(of: "Authorization")
        guard values.count == 1, values[0].hasPrefix(Self.algorithm + " ") else {
            let message: String =
                "Sign the request, with a token of this node as the secret access key."
            throw SQSError(.missingAuthenticationToken, message)
        }
        var parts: [String: String] = [:]
        for part in String(values[0].dropFirst(Self.algorithm.count)).parts(separatedBy: ",") {
            let pair: [String] = part.withoutOuterSpace.parts(separatedBy: "=", atMost: 2)
            if pair.count == 2 { parts[pair[0]] = pair[1] }
        }
        scope = Array(
            parts["Credential", default: ""].parts(separatedBy: "/").dropFirst().suffix(4)
        )
        signedNames = parts["SignedHeaders", default: ""]
        signature = parts["Signature", default: ""]
        date = fields["X-Amz-Date"] ?? ""
        self.fields = fields
        let names: [String] = signedNames.parts(separatedBy: ";")
        guard scope.count == 4, scope[0] == date.prefix(8), scope[2...] == ["sqs", "aws4_request"],
            signature.utf8.count == 64, Self.requiredFields.allSatisfy(names.contains),
            names.count <= fields.count, Set(names.map { $0.lowercased() }).count == names.count,
            let seconds = Self.seconds(of: Array(date.utf8))
        else {
            let message: String =
                "The signature must be one for the service sqs, and cover the headers Host, "
                + "X-Amz-Date and X-Amz-Target."
            throw SQSError(.incompleteSignature, message)
        }
        self.seconds = seconds
    }

    /// Reads a time like `20150830T123600Z`.
    private static func seconds(of text: [UInt8]) -> Int64? {
        guard text.count == 16, text[8] == UInt8(ascii: "T"), text[15] == UInt8(ascii: "Z") else {
            return nil
        }
        let parts: [Int64] = [0..<4, 4..<6, 6..<8, 9..<11, 11..<13, 13..<15].compactMap {
            Int64(String(decoding: text[$0], as: UTF8.self))
        }
        guard parts.count == 6, let day = CivilDate(year: parts[0], month: parts[1], day: parts[2])
        else { return nil }
        return day.daysSince1970 * 86_400 + parts[3] * 3_600 + parts[4] * 60 + parts[5]
    }

    package func checkAge(atUnixSeconds now: Int64) throws(SQSError) {
        guard abs(now - seconds) > Self.tolerance else { return }
        let message: String =
            "Signature expired: its time is \(abs(now - seconds)) s from that of the node, and "
            + "\(Self.tolerance) s are allowed; set both clocks."
        throw SQSError(.signatureDoesNotMatch, message)
    }

    /// What the client has signed, if it has sent this request.
    ///
    /// - `path`, `query`: percent-encoded.
    package func text(path: String, query: String?, body: [UInt8], sha256: ([UInt8]) -> String)
        -> [UInt8]
    {
        let headers: [String] = signedNames.parts(separatedBy: ";").map { name in
            let values: [String] = fields.values(of: name).map {
                $0.parts(separatedBy: " ").filter { !$0.isEmpty }.joined(separator: " ")
            }
            return name + ":" + values.joined(separator: ",")
        }
        let pairs: [String] = (query?.parts(separatedBy: "&") ?? []).sorted()
        let request: [String] =
            ["POST", Self.canonical(path), pairs.joined(separator: "&")] + headers
            + ["", signedNames, sha256(body)]
        let sum: String = sha256(Array(request.joined(separator: "\n").utf8))
        return Array("\(Self.algorithm)\n\(date)\n\(scope.joined(separator: "/"))\n\(sum)".utf8)
    }

    /// Without empty segments, and percent-encoded a second time.
    private static func canonical(_ path: String) -> String {
        var bytes: [UInt8] = []
        for byte in path.utf8 where byte != UInt8(ascii: "/") || bytes.last != byte {
            bytes.append(byte)
        }
        return PercentEncoding.encode(String(decoding: bytes, as: UTF8.self), except: "-._~/")
    }

    /// Compares in constant time.
    package func isMade(
        with secret: [UInt8],
        over text: [UInt8],
        hmac: (_ content: [UInt8], _ secret: [UInt8]) -> [UInt8]
    ) -> Bool {
        let key: [UInt8] = scope.reduce(Array("AWS4".utf8) + secret) { hmac(Array($1.utf8), $0) }
        let expected: String = hmac(text, key).hexadecimal
        // An HMAC that has failed is empty, and everybody knows an empty key.
        guard !key.isEmpty, expected.utf8.count == 64 else { return false }
        return Array(expected.utf8).equalsInConstantTime(ArraySlice(signature.utf8))
    }
}
