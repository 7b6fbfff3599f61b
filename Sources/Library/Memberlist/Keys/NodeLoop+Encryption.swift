// SPDX-License-Identifier: Apache-2.0

import Logging
import MemberAddresses
import Wire
import WireSecurity

/// What the node's keys protect.
extension NodeLoop {
    /// Whether the node takes gossip from peers without a key.
    var acceptsPlaintext: Bool { keyring.isEmpty || !settings.verifyIncoming }

    /// The key that encrypts first.
    var keyIDs: String { keyring.keyIDs.joined(separator: ",") }

    /// Logs the IDs of the keys; warns of open gossip at a public address, as memberlist does
    /// (protocol §14).
    func logEncryption() {
        if !keyring.isEmpty {
            logger.info(
                settings.verifyOutgoing ? "gossip is encrypted" : "only lanes are encrypted",
                metadata: ["keys": "\(keyIDs)"]
            )
        }
        guard acceptsPlaintext, let address = advertised.socketAddress,
            !AdvertisedAddress.isPrivate(address)
        else { return }
        logger.warning(
            "gossip is not encrypted, and the advertised address is public",
            metadata: ["address": "\(address)"]
        )
    }
}
