// SPDX-License-Identifier: Apache-2.0

import JSONText
import TextForms

/// The line that adds a host to a cluster: `KEY@ADDRESS`, with the key in base64.
///
/// `pingctl invite` writes it, and `pingctl join -` and pingd's setting `join` read it.
package struct Invitation: Equatable, Sendable {
    package let key: [UInt8]
    /// The gossip address of a member.
    package let address: String

    package init(key: [UInt8], address: String) {
        self.key = key
        self.address = address
    }

    /// Whether the text is meant as an invitation, also a damaged one, and so must not be shown.
    ///
    /// In an address, `@` and `=` can only be part of the node's name before a slash.
    package static func resembles(_ text: String) -> Bool {
        let host: Substring = text.lastIndex(of: "/").map { text[$0...] } ?? text[...]
        return host.contains("@") || host.contains("=") || text.contains("=@")
    }

    /// Reads the line; an error never repeats it.
    package init(_ text: String) throws(KeyringText.Flaw) {
        let parts: [String] = text[...].trimmed.parts(separatedBy: "@")
        func damaged(_ reason: String) -> KeyringText.Flaw {
            KeyringText.Flaw(
                sentence: "the invitation is damaged: \(reason); copy the whole line of pingctl "
                    + "invite, and nothing else"
            )
        }
        guard parts.count == 2, !parts[1].isEmpty else { throw damaged("it is not KEY@ADDRESS") }
        guard let key = try? KeyringText.key(parts[0]) else {
            throw damaged("its key is not 16, 24 or 32 bytes in base64")
        }
        guard !Self.resembles(parts[1]), !parts[1].contains(where: \.isWhitespace) else {
            throw damaged("other text follows its address")
        }
        self.init(key: key, address: parts[1])
    }

    package var text: String { "\(Base64.encode(key))@\(address)" }
}
