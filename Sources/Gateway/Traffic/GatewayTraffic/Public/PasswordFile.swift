// SPDX-License-Identifier: Apache-2.0

import CCrypt
import GatewayRequests
import Glibc
import HTTP1
import TextForms

/// The users of a site and the hashes of their passwords, as `htpasswd` writes them.
package struct PasswordFile: Equatable, Sendable {
    /// Why a line admits no user; lines count from 1.
    package enum Flaw: Equatable, Sendable {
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
    /// That of the first bad line.
    package private(set) var flaw: Flaw?

    /// Reads lines like `USER:HASH`, and skips empty ones and comments; a file may have no user.
    ///
    /// A bad line admits no user, and the others apply, so that a removal always takes effect.
    package init(_ text: String) {
        var verdicts: [String: Bool] = [:]
        var named: Set<String> = []
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (number, line) in zip(1..., lines.map { String($0).withoutOuterSpace })
        where !line.isEmpty && !line.hasPrefix("#") {
            // nginx allows a comment as a third field.
            let fields: [String] = line.parts(separatedBy: ":")
            let isRepeated: Bool = !named.insert(fields[0]).inserted
            let found: Flaw? =
                Self.flaw(of: fields, line: number, &verdicts)
                ?? (isRepeated ? .repeated(line: number) : nil)
            // Of a user's two lines, the first may have the password that was to be replaced.
            hashes[fields[0]] = found == nil ? fields[1] : nil
            if found == nil { decoy = fields[1] }
            flaw = flaw ?? found
        }
    }

    /// - `verdicts`: whether libcrypt checks the hashes of a kind and length.
    private static func flaw(of fields: [String], line: Int, _ verdicts: inout [String: Bool])
        -> Flaw?
    {
        guard fields.count >= 2, !fields[0].isEmpty else { return .malformed(line: line) }
        let hash: String = fields[1]
        let parts: [String] = hash.parts(separatedBy: "$")
        guard !hash.hasPrefix("$apr1$") else { return .apr1(line: line) }
        // Other hashes are DES, which reads only eight characters of a password.
        guard parts.count >= 4, parts[0].isEmpty else { return .unknownHash(line: line) }
        if parts[1].hasPrefix("2"), Int(parts[2]) ?? 0 > bcryptCostLimit {
            return .tooCostly(line: line)
        }
        // One trial for each kind and length finds a hash that is cut off.
        let kind: String = "\(parts[1]) \(hash.utf8.count)"
        let isUsable: Bool = verdicts[kind] ?? (Self.hash([], like: hash)?.count == hash.utf8.count)
        verdicts[kind] = isUsable
        guard !isUsable else { return nil }
        let isJoined: Bool = fields.count > 2 && fields[2].hasPrefix("$")
        return isJoined ? .joined(line: line) : .unknownHash(line: line)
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
