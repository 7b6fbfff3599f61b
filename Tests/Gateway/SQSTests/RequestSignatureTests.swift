// SPDX-License-Identifier: Apache-2.0

import HTTP1
import TLS
import TestSupport
import Testing
import TextForms
import WireSecurity

@testable import SQS

@Suite(.scoped) struct RequestSignatureTests {
    /// botocore has made it, with the key "secret".
    private static let made = "43c598880c7e0cd27cab0895174d6cb7947459eac5af0972189c25473dd80c49"
    private static let names = "content-type;host;x-amz-date;x-amz-target"

    private func signature(_ digits: String = made, over names: String = names) throws
        -> RequestSignature
    {
        try RequestSignature(in: [
            "Host": "node:9324", "X-Amz-Target": "AmazonSQS.PurgeQueue", "Content-Type": "a  b",
            "X-Amz-Date": "20260102T030405Z",
            "Authorization": "AWS4-HMAC-SHA256 Credential=any/id/20260102/eu-1/sqs/aws4_request, "
                + "SignedHeaders=\(names), Signature=\(digits)",
        ])
    }

    private func isValid(_ digits: String = made, secret: String = "secret", body: String = "{}")
        throws -> Bool
    {
        let signature = try signature(digits)
        let text = signature.text(path: "//0/a%20b", query: "y=2&x=1", body: Array(body.utf8)) {
            ContentHash.sha256($0).hexadecimal
        }
        return signature.isMade(with: Array(secret.utf8), over: text, hmac: SigningKey.hmacSHA256)
    }

    @Test func `a signature holds for its secret and its body alone`() throws {
        #expect(try isValid())
        for number in 0..<300 {
            #expect(try !isValid(secret: "secret\(number)"))
            #expect(try !isValid(body: "{}\(number)"))
        }
    }

    @Test func `no other digit passes in any place`() throws {
        for index in Self.made.indices {
            for digit in "0123456789abcdef" where digit != Self.made[index] {
                var other = Self.made
                other.replaceSubrange(index...index, with: [digit])
                #expect(try !isValid(other))
            }
        }
    }

    @Test func `the action must be signed, and the time must be near`() throws {
        #expect(throws: SQSError.self) { try signature(over: "host;x-amz-date") }
        let time: Int64 = 1_767_323_045
        for offset: Int64 in [-900, 900] {
            try signature().checkAge(atUnixSeconds: time + offset)
            #expect(throws: SQSError.self) {
                try signature().checkAge(atUnixSeconds: time + offset + offset.signum())
            }
        }
    }
}
