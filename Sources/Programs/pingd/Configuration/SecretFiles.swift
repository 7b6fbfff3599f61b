// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI
import GatewayRequests
import Glibc
import Terminal
import TextForms

/// The value of `--key`.
enum KeyText {
    static func key(_ text: String) throws(SettingError) -> [UInt8] {
        do {
            return try KeyringText.key(text)
        } catch {
            throw SettingError(quoting: error.sentence)
        }
    }
}

/// The tokens of the HTTP API in a file, one a line.
///
/// Behind the token and a space stands what it permits, like `read,send`; without that it permits
/// everything. Lines that begin with `#` are comments, and a line like `---` separates. To rotate a
/// token, add the new one, move the clients, and remove the old one. Errors never repeat what is in
/// the file, because they end up in logs. `service=api,shop` in place of the permissions limits a
/// token to those services.
enum TokenFile {
    /// Room for hundreds of tokens.
    static let limitBytes = 16_384
    /// The longest token, which fits into a header field of a request.
    static let tokenBytes = 4_096

    /// Reads at least one token.
    static func read(path: String) throws(SettingError) -> [BearerToken] {
        let bytes = Array(
            try SettingFile.text(path, limitBytes: limitBytes, isSecret: true).text.utf8
        )
        var tokens: [BearerToken] = []
        let lines = bytes.split(separator: 0x0A, omittingEmptySubsequences: false)
        for (index, line) in lines.enumerated() {
            do throws(SettingError) {
                if let token = try token(in: line) { tokens.append(token) }
            } catch {
                throw SettingError(
                    quoting: "\(path):\(index + 1): \(error.sentence)",
                    ofTarget: true
                )
            }
        }
        guard !tokens.isEmpty else {
            throw SettingError(
                "\(path) has no token",
                nextStep: "make one with: (umask 077; openssl rand -hex 32 > "
                    + ShellWord.quoted(path) + ")",
                ofTarget: true
            )
        }
        return tokens
    }

    /// The token in a line, and what it permits; `nil` for a comment or a separator.
    private static func token(in line: ArraySlice<UInt8>) throws(SettingError) -> BearerToken? {
        let words = line.split(maxSplits: 1) { $0 == 0x20 || 0x09...0x0D ~= $0 }
        guard let token = words.first, token.first != UInt8(ascii: "#") else { return nil }
        guard token.count <= tokenBytes, token.allSatisfy({ 0x21...0x7E ~= $0 }) else {
            throw SettingError(
                "is not a token",
                nextStep: "write 1 to \(tokenBytes) visible ASCII characters"
            )
        }
        // Anybody would guess a token like `---`.
        guard token.contains(where: isLetterOrDigit) else { return nil }
        let rest = words.dropFirst().first.map { String(decoding: $0, as: UTF8.self) } ?? ""
        let permitted = rest[...].trimmed
        return BearerToken(Array(token), permitted.isEmpty ? .everything : try Grant(permitted))
    }

    private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
        default: false
        }
    }
}

/// Reads the files that settings name, and rejects a secret that every user can read.
enum SettingFile {
    /// Most entries of a directory.
    private static let entryLimit: Int = 10_000

    /// - `hasSecret`: whether the content is one that must be private.
    static func read(_ path: String, limitBytes: Int, hasSecret: ([UInt8]) -> Bool = { _ in true })
        throws(SettingError) -> (bytes: [UInt8], access: FileAccess)
    {
        let file: (bytes: [UInt8], access: FileAccess)
        do {
            file = try InputFile.readWithAccess(path, limitBytes: limitBytes)
        } catch .unreadable(let errno) {
            throw SettingError(.unreadable(path, errno: errno), ofTarget: true)
        } catch {
            let problem: String = "\(path) is larger than \(limitBytes) bytes"
            throw SettingError(problem, nextStep: "use another file", ofTarget: true)
        }
        guard file.access.isPrivate || !hasSecret(file.bytes) else { throw exposure(of: path) }
        return file
    }

    static func text(_ path: String, limitBytes: Int, isSecret: Bool = false) throws(SettingError)
        -> (text: String, access: FileAccess)
    {
        let (bytes, access) = try read(path, limitBytes: limitBytes) { _ in isSecret }
        guard let text = InputFile.text(bytes) else {
            throw SettingError(.notUTF8(path, bytes), ofTarget: true)
        }
        return (text, access)
    }

    /// - `alternative`: another way to keep the secret.
    static func exposure(of path: String, or alternative: String? = nil) -> SettingError {
        var status = stat()
        // A service could not read another user's file with mode 600.
        let isForeign: Bool = stat(path, &status) == 0 && status.st_uid != geteuid()
        let step: String =
            isForeign && geteuid() != 0
            ? "give it a group that pingd is in (SupplementaryGroups= in a unit), and: chmod 640 "
            : "change that with: chmod 600 "
        return SettingError(
            "every user of this machine may use \(path)",
            nextStep: (alternative.map { $0 + ", or " } ?? "") + step + ShellWord.quoted(path),
            ofTarget: true
        )
    }

    /// The sorted paths in a directory, without hidden ones.
    static func entries(of path: String) throws(SettingError) -> [String] {
        guard access(path, R_OK | X_OK) == 0,
            let names = try? FileManager.default.contentsOfDirectory(atPath: path)
        else { throw SettingError(.unreadable(path, errno: errno), ofTarget: true) }
        guard names.count <= entryLimit else {
            throw SettingError(
                "\(path) has more than \(entryLimit) entries",
                nextStep: "use another directory",
                ofTarget: true
            )
        }
        return names.filter { !$0.hasPrefix(".") }.sorted().map { "\(path)/\($0)" }
    }

    static func isDirectory(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }
}
