// SPDX-License-Identifier: Apache-2.0

import JSONText
import TextForms

/// A secret that clients send (RFC 6750 §2.1), and what it permits them to do.
package struct BearerToken: Equatable, Sendable {
    let secret: [UInt8]
    let grant: Grant

    package init(_ secret: [UInt8], _ grant: Grant = .everything) {
        self.secret = secret
        self.grant = grant
    }

    /// The services whose instances the token may change.
    package var deployed: Set<String> { grant.deployed }

    package var isEmpty: Bool { secret.isEmpty }

    /// Whether an `Authorization` field can carry the secret: only visible ASCII.
    package var isUsable: Bool { secret.allSatisfy { (0x21...0x7E).contains($0) } }

    /// Whether there is exactly one `Authorization` field, and it has the secret.
    func matches(_ fields: [String]) -> Bool { [self].shown(in: fields) != nil }
}

extension BearerToken: CustomStringConvertible, CustomReflectable {
    /// Leaves the secret out of every log and dump.
    package var description: String { "a token" }

    package var customMirror: Mirror { Mirror(self, children: []) }
}

extension [BearerToken] {
    /// The token in these `Authorization` fields; `nil` unless there is exactly one field.
    ///
    /// With `orAsPassword` it may also be the password that a browser asks its user for.
    func shown(in fields: [String], orAsPassword: Bool = false) -> BearerToken? {
        guard fields.count == 1, let field = fields.first else { return nil }
        if orAsPassword, let basic = BasicCredentials(field) { return found(basic.password[...]) }
        let bytes = Array<UInt8>(field.utf8)
        let scheme = Array<UInt8>("bearer".utf8)
        guard bytes.count > scheme.count, bytes[scheme.count] == UInt8(ascii: " "),
            zip(bytes, scheme).allSatisfy({ $0 | 0x20 == $1 })
        else { return nil }
        return found(bytes[scheme.count...].drop { $0 == UInt8(ascii: " ") })
    }

    private func found(_ candidate: ArraySlice<UInt8>) -> BearerToken? {
        var found: BearerToken?
        // Compares with every token, so that the duration does not reveal which one matches.
        for token in self where token.secret.equalsInConstantTime(candidate) { found = token }
        return found
    }
}

/// A user and a password of the scheme Basic (RFC 7617).
package struct BasicCredentials: Hashable, Sendable {
    package let user: String
    package let password: [UInt8]

    /// Reads the value of an `Authorization` field; `nil` for other schemes.
    package init?(_ field: String) {
        guard field.prefix(6).lowercased() == "basic ",
            let bytes = Base64.decodeLoosely(String(field.dropFirst(6)).withoutOuterSpace),
            let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        user = String(decoding: bytes[..<colon], as: UTF8.self)
        password = Array(bytes[(colon + 1)...])
    }
}
