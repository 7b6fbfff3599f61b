// SPDX-License-Identifier: Apache-2.0

import CCrypt
import GatewayRequests
import Glibc
import HTTP1
import TextForms

/// The users of a site and the hashes of their passwords, as `htpasswd` writes them.
package struct PasswordFile: Equatable, Sendable {
    /// Why a file is refused; lines count from 1.
    package enum Flaw: Error, Equatable {
        case malformed(line: Int)
        case repeated(line: Int)
        /// `htpasswd` has added a user to a file whose last line had no end.
        case joined(line: Int)
        /// libcrypt cannot check the hash, or it is a password in plain text.
        case unknownHash(line: Int)
        /// What `htpasswd` writes without `-B`; libcrypt lacks it.
        case apr1(line: Int)
        /// One check of the hash would take many seconds.
        case tooCostly(line: Int)
    }

    private static let bcryptCostLimit: Int = 15

    private var hashes: [String: String] = [:]
    /// Takes the place of an unknown user's hash, so that the time of a refusal names no user.
    private(set) var decoy: String = ""

    /// Reads lines like `USER:HASH`, and skips empty ones and comments; a file may have no user.
    package init(_ text: String) throws(Flaw) {
        var tried: Set<String> = []
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (number, line) in zip(1..., lines.map { String($0).withoutOuterSpace })
        where !line.isEmpty && !line.hasPrefix("#") {
            // nginx allows a comment as a third field.
            let fields: [String] = line.parts(separatedBy: ":")
            guard fields.count >= 2, !fields[0].isEmpty else { throw .malformed(line: number) }
            let hash: String = fields[1]
            let parts: [String] = hash.parts(separatedBy: "$")
            guard !hash.hasPrefix("$apr1$") else { throw .apr1(line: number) }
            // Other hashes are DES, which reads only eight characters of a password.
            guard parts.count >= 4, parts[0].isEmpty else { throw .unknownHash(line: number) }
            if parts[1].hasPrefix("2"), Int(parts[2]) ?? 0 > Self.bcryptCostLimit {
                throw .tooCostly(line: number)
            }
            // One trial for each kind and length finds a hash that is cut off.
            if tried.insert("\(parts[1]) \(hash.utf8.count)").inserted,
                Self.hash([], like: hash)?.count != hash.utf8.count
            {
                let isJoined: Bool = fields.count > 2 && fields[2].hasPrefix("$")
                throw isJoined ? .joined(line: number) : .unknownHash(line: number)
            }
            guard hashes.updateValue(hash, forKey: fields[0]) == nil else {
                throw .repeated(line: number)
            }
            decoy = hash
        }
    }

    var users: [String] { hashes.keys.sorted() }

    func hash(of user: String) -> String? { hashes[user] }

    /// Takes up to seconds, by design.
    static func verify(_ password: [UInt8], against hash: String) -> Bool {
        Self.hash(password, like: hash)?.equalsInConstantTime(ArraySlice(hash.utf8)) ?? false
    }

    private static func hash(_ password: [UInt8], like hash: String) -> [UInt8]? {
        // libcrypt would end the password there.
        guard !password.contains(0) else { return nil }
        var room: UnsafeMutableRawPointer?
        var size: Int32 = 0
        defer { free(room) }
        guard
            let found = crypt_ra(
                password.map { CChar(truncatingIfNeeded: $0) } + [0],
                hash,
                &room,
                &size
            )
        else { return nil }
        return Array(String(cString: found).utf8)
    }
}

extension BasicCredentials {
    /// Bytes of the longest `Authorization` field whose password a site hashes.
    private static let limit: Int = 1_024

    init?(ofVisitor fields: HeaderFields) {
        guard let field = fields[.authorization], field.utf8.count <= Self.limit else { return nil }
        self.init(field)
    }
}
