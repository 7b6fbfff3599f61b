// SPDX-License-Identifier: Apache-2.0

import Terminal

/// The value of `join`: gossip addresses, each of which may be an invitation.
struct JoinList: Equatable, Sendable {
    private(set) var addresses: [String] = []
    /// The key of the invitations; `nil` without one.
    private(set) var key: [UInt8]?

    init() {}

    init(_ texts: [String]) throws(SettingError) {
        for text in texts {
            guard Self.isSecret(text) else {
                addresses.append(try JoinText.address(text))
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
            addresses.append(try JoinText.address(invitation.address))
        }
    }

    /// The strongest of these nodes; its addresses do not drop the invitation of a weaker one.
    static func node(of all: [SettingNode]) throws(StartFailure) -> SettingNode? {
        guard var node = all.first, let invited = all.first(where: hasSecret) else {
            return all.first
        }
        guard case .flag = invited.origin else {
            if !hasSecret(node) { node.items += invited.items.filter { isSecret($0.text) } }
            return node
        }
        let error = SettingError(
            "every user of this machine can see flags, and an invitation has the key",
            nextStep: "put it into PINGD_JOIN, or pass it to pingctl join -"
        )
        throw StartFailure(error, at: invited.origin)
    }

    /// Whether an item has a key, or a part of one.
    static func hasSecret(_ node: SettingNode) -> Bool { node.texts.contains(where: isSecret) }

    private static func isSecret(_ text: String) -> Bool {
        Invitation.resembles(text) && !text.hasPrefix("http://") && !text.hasPrefix("https://")
    }
}
