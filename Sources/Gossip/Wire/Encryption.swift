// SPDX-License-Identifier: Apache-2.0

/// The encryption of packets and streams; a node without keys does not have one.
///
/// The two switches serve to introduce encryption in a running cluster (protocol §5.2).
package struct Encryption: Sendable {
    package var cipher: any EnvelopeCipher
    /// Refuses unencrypted packets and streams (memberlist's `GossipVerifyIncoming`).
    package var verifyIncoming: Bool
    /// Encrypts packets and streams that are sent (memberlist's `GossipVerifyOutgoing`).
    package var verifyOutgoing: Bool

    package init(
        _ cipher: any EnvelopeCipher,
        verifyIncoming: Bool = true,
        verifyOutgoing: Bool = true
    ) {
        self.cipher = cipher
        self.verifyIncoming = verifyIncoming
        self.verifyOutgoing = verifyOutgoing
    }

    /// The cipher for sending; `nil`: packets and streams are sent unencrypted.
    var sealer: (any EnvelopeCipher)? { verifyOutgoing ? cipher : nil }
}

/// Seals and opens encryption envelopes (protocol §5.2), for packets and streams.
///
/// A protocol, so that this target does not depend on cryptography.
package protocol EnvelopeCipher: Sendable {
    /// The number of bytes that sealing adds at most.
    var overhead: Int { get }

    /// The length of the envelope around this number of bytes.
    func sealedLength(_ plaintextBytes: Int) -> Int

    /// Returns the envelope around `plaintext`, bound to `associatedData`.
    func seal(_ plaintext: [UInt8], associatedData: [UInt8]) -> [UInt8]

    /// Returns the plaintext; throws unless one of the keys opens the envelope and `associatedData`
    /// is the same as for sealing.
    func open(
        _ envelope: UnsafeRawBufferPointer,
        associatedData: [UInt8]
    ) throws(EnvelopeError) -> [UInt8]
}

/// Why an envelope was not opened (protocol §5.2).
package enum EnvelopeError: Error, Hashable, Sendable {
    case tooShort(bytes: Int)
    case unknownVersion(UInt8)
    /// No key of this node fits, the label differs, or the bytes were changed on the way.
    case noKeyFits
    /// The padding is not that of the version.
    case paddingMalformed

    /// The name of the error's counter; it never changes.
    package var reason: String {
        switch self {
        case .tooShort: "envelope-too-short"
        case .unknownVersion: "envelope-version"
        case .noKeyFits: "no-key-fits"
        case .paddingMalformed: "envelope-padding"
        }
    }
}

extension EnvelopeError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .tooShort(let bytes): "\(bytes) bytes are too short to be encrypted"
        case .unknownVersion(let version): "encryption version \(version) is unknown"
        case .noKeyFits: "none of the keys here opens it: the key or the label differs"
        case .paddingMalformed: "what was encrypted is padded wrongly"
        }
    }
}
