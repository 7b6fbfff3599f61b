// SPDX-License-Identifier: Apache-2.0

import JSONText

/// Writes the bodies of requests to a CA, which are signed as RFC 8555 §6.2 says.
///
/// The caller has the keys, and computes the signatures and hashes.
package struct RequestSigner: Sendable {
    package typealias Signature = @Sendable ([UInt8]) -> [UInt8]

    /// What ties a new account to a customer of the CA (RFC 8555 §7.3.4).
    package struct Binding: Sendable {
        let id: String
        let hmacSHA256: Signature

        package init(id: String, hmacSHA256: @escaping Signature) {
            self.id = id
            self.hmacSHA256 = hmacSHA256
        }
    }

    /// The account's public key, in the form whose hash is its thumbprint (RFC 7638 §3).
    package let publicKey: [UInt8]
    private let es256: Signature

    /// `point` has both coordinates of a key on P-256, with 32 bytes each.
    package init(point: [UInt8], es256: @escaping Signature) {
        publicKey = Self.object {
            $0.member("crv", "P-256")
            $0.member("kty", "EC")
            $0.member("x", Base64.encodeForURL(Array(point.prefix(32))))
            $0.member("y", Base64.encodeForURL(Array(point.suffix(32))))
        }
        self.es256 = es256
    }

    /// Signs a request; without `account`, it carries the public key.
    package func body(of request: ACMERequest, nonce: String, account: String?) -> [UInt8] {
        let header = Self.object { json in
            json.member("alg", "ES256")
            if let account {
                json.member("kid", account)
            } else {
                json.key("jwk")
                json.raw(publicKey[...])
            }
            json.member("nonce", nonce)
            json.member("url", request.url)
        }
        return Self.signed(request.payload, header: header, by: es256)
    }

    /// The request that makes an account, or finds the one of this key (RFC 8555 §7.3).
    package func registration(at url: String, email: String, binding: Binding?) -> ACMERequest {
        let payload = Self.object { json in
            json.member("termsOfServiceAgreed", true)
            json.member("contact", ["mailto:" + email])
            guard let binding else { return }
            let header = Self.object {
                $0.member("alg", "HS256")
                $0.member("kid", binding.id)
                $0.member("url", url)
            }
            json.key("externalAccountBinding")
            json.raw(Self.signed(publicKey, header: header, by: binding.hmacSHA256)[...])
        }
        return ACMERequest(url, payload: payload)
    }

    /// The request that finds the account of this key, and makes none (RFC 8555 §7.3.1).
    package static func lookUp(at url: String) -> ACMERequest {
        ACMERequest(url, payload: object { $0.member("onlyReturnExisting", true) })
    }

    /// The request that gives an account another address.
    package static func correction(of account: String, email: String) -> ACMERequest {
        ACMERequest(account, payload: object { $0.member("contact", ["mailto:" + email]) })
    }

    private static func signed(_ payload: [UInt8], header: [UInt8], by sign: Signature) -> [UInt8] {
        let protected = Base64.encodeForURL(header)
        let content = Base64.encodeForURL(payload)
        return object {
            $0.member("protected", protected)
            $0.member("payload", content)
            $0.member("signature", Base64.encodeForURL(sign(Array("\(protected).\(content)".utf8))))
        }
    }

    static func object(_ members: (inout JSONWriter) -> Void) -> [UInt8] {
        var json = JSONWriter()
        json.openObject()
        members(&json)
        json.closeObject()
        return json.bytes
    }
}

/// A request to a CA, before it is signed.
package struct ACMERequest: Equatable, Sendable {
    package let url: String
    /// Empty for a request that only reads (RFC 8555 §6.3).
    package let payload: [UInt8]

    package init(_ url: String, payload: [UInt8] = []) {
        self.url = url
        self.payload = payload
    }
}
