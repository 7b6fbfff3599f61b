// SPDX-License-Identifier: Apache-2.0

import Terminal
import TextForms

/// The value of `join`: gossip addresses, each of which may be an invitation.
struct JoinList: Equatable, Sendable {
    private(set) var addresses: [String] = []
    /// The key of the invitations; `nil` without one.
    private(set) var key: [UInt8]?

    init() {}

    init(_ texts: [String]) throws(SettingError) {
        for text in Self.items(texts) {
            guard Self.isSecret(text) else {
                addresses += try JoinText.addresses([text])
                continue
            }
            let invitation: Invitation
            do { invitation = try Invitation(text) } catch {
                throw SettingError(quoting: error.sentence)
            }
            guard key ?? invitation.key == invitation.key else {
                throw SettingError(
                    "the invitations have different keys",
                    nextStep: "keep the newest"
                )
            }
            key = invitation.key
            addresses += try JoinText.addresses([invitation.address])
        }
    }

    /// The items that have a key, or a part of one.
    static func secrets(in texts: [String]) -> [String] { items(texts).filter(isSecret) }

    static func hasSecret(_ texts: [String]) -> Bool { !secrets(in: texts).isEmpty }

    private static func isSecret(_ text: String) -> Bool {
        Invitation.resembles(text) && !text.hasPrefix("http://") && !text.hasPrefix("https://")
    }

    private static func items(_ texts: [String]) -> [String] {
        texts.flatMap { $0.parts(separatedBy: ",") }.map(\.trimmed)
    }
}
