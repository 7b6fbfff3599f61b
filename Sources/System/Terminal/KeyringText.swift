// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import JSONText
import TextForms

/// Keys of gossip as people write them: in base64 (RFC 4648 §4), as Serf has them.
///
/// pingd and `pingctl inspect` read `--key` and `--keyring` through this.
package enum KeyringText {
    /// What is wrong and what to do; it never repeats a key, because it ends up in logs.
    package struct Flaw: Error, Equatable {
        package let sentence: String
    }

    /// Room for hundreds of keys; a cluster has two at most times.
    package static let limitBytes: Int = 65_536
    /// Bytes for AES-128, AES-192 and AES-256.
    private static let sizes: [Int] = [16, 24, 32]

    /// Reads a key; files and variables often have a line end behind it.
    package static func key(_ text: String) throws(Flaw) -> [UInt8] {
        guard let key = decoded(text) else {
            throw Flaw(
                sentence: "is not base64; make a key with: head -c 32 /dev/urandom | base64"
            )
        }
        guard sizes.contains(key.count) else {
            throw Flaw(sentence: "the key has \(key.count) bytes; use 16, 24 or 32")
        }
        return key
    }

    /// Reads the bytes of a file with one key, or with a JSON array of at least one key.
    package static func keys(_ saved: [UInt8], in path: String) throws(Flaw) -> [[UInt8]] {
        guard let whole = InputFile.text(saved) else {
            throw Flaw(sentence: FailureText.notUTF8(path, saved).sentence)
        }
        let texts: [String] =
            decoded(whole)?.isEmpty == false ? [whole] : try strings(Array(whole.utf8), path)
        guard !texts.isEmpty else {
            throw Flaw(
                sentence: "\(path) has no key; add the key of the cluster"
            )
        }
        return try texts.enumerated().map { index, text throws(Flaw) in
            do throws(Flaw) {
                return try key(text)
            } catch {
                throw Flaw(sentence: "\(path), key \(index + 1): \(error.sentence)")
            }
        }
    }

    /// A new key, from the system's source of randomness (getrandom(2)).
    package static func generated(bytes count: Int = 32) -> [UInt8] {
        (0..<count).map { _ in UInt8.random(in: .min ... .max) }
    }

    private static func decoded(_ text: String) -> [UInt8]? {
        // `Base64` would refuse a key whose last digit has spare bits set, which Serf accepts.
        Data(base64Encoded: text[...].trimmed).map { Array($0) }
    }

    private static func strings(_ bytes: [UInt8], _ path: String) throws(Flaw) -> [String] {
        var reader = JSONReader(bytes, maximumDepth: 1)
        var strings: [String] = []
        do throws(JSONError) {
            try reader.enterArray()
            while try reader.nextElement() { strings.append(try reader.string()) }
            try reader.finish()
            return strings
        } catch {
            let line = 1 + bytes.prefix(reader.offset).count { $0 == 0x0A }
            throw Flaw(
                sentence: "\(path)\(line == 1 ? "" : ":\(line)") is not a keyring; "
                    + "write one key in base64, or a JSON array like [\"…\"]"
            )
        }
    }
}
