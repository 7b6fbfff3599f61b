// SPDX-License-Identifier: Apache-2.0

import Glibc
import JSONText
import Terminal
import TextForms
import WireSecurity

/// The keys of gossip in a file, as Serf keeps them: a JSON array of keys in base64.
///
/// The first key encrypts. The file is for its owner and its group alone.
enum KeyringFile {
    /// Whether a file is at `path`, readable or not.
    static func exists(_ path: String) -> Bool {
        var facts = stat()
        return lstat(path, &facts) == 0 || (errno != ENOENT && errno != ENOTDIR)
    }

    /// Reads at least one key.
    static func read(path: String) throws(SettingError) -> [[UInt8]] {
        let bytes: [UInt8] = try SettingFile.read(path, limitBytes: KeyringText.limitBytes).bytes
        do {
            return try KeyringText.keys(bytes, in: path)
        } catch {
            throw SettingError(quoting: error.sentence, ofTarget: true)
        }
    }

    /// Replaces the file at `path` by one with `keys`, the primary first.
    ///
    /// A symbolic link stays one.
    static func write(_ keys: [[UInt8]], path: String) throws(SettingError) {
        do throws(OutputFile.Failure) {
            try OutputFile.replace(InputFile.resolved(path) ?? path, with: text(keys))
        } catch {
            throw SettingError(.unwritable(path, errno: error.errno), ofTarget: true)
        }
    }

    /// Writes one key a line, as `read(path:)` accepts it.
    static func text(_ keys: [[UInt8]]) -> [UInt8] {
        let lines = keys.map { "  \"\(Base64.encode($0))\"" }
        return Array("[\n\(lines.joined(separator: ",\n"))\n]\n".utf8)
    }
}

/// The ids of all keys that a keyring has had, one a line, in `KEYRING.ids`.
///
/// They tell a setting `key` that a rotation has outdated from one that the operator has changed.
struct FormerKeys {
    private static let limitBytes: Int = 16 << 20

    private let path: String
    /// `nil` beside a keyring that was copied or written by hand, and in a read-only folder.
    private let ids: [String]?

    /// - `isNew`: the keyring is about to be made, so the ids of a deleted one do not count.
    init(of keyring: String, isNew: Bool = false) {
        path = keyring + ".ids"
        let bytes: [UInt8]? = isNew ? nil : try? InputFile.read(path, limitBytes: Self.limitBytes)
        ids = bytes.map {
            String(decoding: $0, as: UTF8.self).split(separator: "\n").map(String.init)
        }
    }

    /// Whether the keyring is known never to have had the key.
    func lack(_ key: [UInt8]) -> Bool { ids?.contains(KeyID.of(key)) == false }

    func add(_ keys: [[UInt8]]) {
        let added = Set<String>(keys.map(KeyID.of)).subtracting(ids ?? [])
        guard !added.isEmpty else { return }
        let text: String = ((ids ?? []) + added.sorted()).map { $0 + "\n" }.joined()
        try? OutputFile.replace(path, with: Array(text.utf8))
    }
}
