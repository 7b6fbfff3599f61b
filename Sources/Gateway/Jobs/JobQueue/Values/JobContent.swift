// SPDX-License-Identifier: Apache-2.0

import Wire

/// The part of a job that never changes: its payload and attributes, with their checksum.
///
/// The node that accepts a job computes the checksum. Each call and each read of a disk checks it.
package struct JobContent: Equatable, Sendable {
    /// Bytes of the largest payload.
    package static let payloadLimit: Int = 1 << 20
    package static let attributeLimit: Int = 16
    /// Bytes of the names and values of a job's attributes together.
    package static let attributeBytes: Int = 64 << 10

    /// What a member stores of a job that has no good copy; it fails its check.
    static let lost = JobContent([], encodedAttributes: [], checksum: 1)

    package let payload: [UInt8]
    /// The attributes as they are stored and sent; empty without any.
    package let encodedAttributes: [UInt8]
    package let checksum: UInt32

    package init(_ payload: [UInt8], attributes: [String: String] = [:]) {
        var writer = JobWriter(capacity: 0)
        for (name, value) in attributes.sorted(by: <) {
            writer.add(name)
            writer.add(value)
        }
        self.init(payload, encodedAttributes: writer.bytes, checksum: nil)
    }

    /// - `checksum`: `nil` computes it, as for a job that is stored in format 6.
    package init(_ payload: [UInt8], encodedAttributes: [UInt8], checksum: UInt32?) {
        self.payload = payload
        self.encodedAttributes = encodedAttributes
        self.checksum = checksum ?? Self.sum(payload, encodedAttributes)
    }

    package var size: Int { payload.count + encodedAttributes.count }
    package var isIntact: Bool { checksum == Self.sum(payload, encodedAttributes) }

    package var attributes: [String: String] {
        let attributes: [String: String]? = JobReader.whole(encodedAttributes) { reader in
            var attributes: [String: String] = [:]
            while !reader.isAtEnd {
                let name: String = reader.text(atMost: Self.attributeBytes)
                attributes[name] = reader.text(atMost: Self.attributeBytes)
            }
            return attributes
        }
        return attributes ?? [:]
    }

    /// The CRC-32 of nothing is 0, so a job without attributes has that of its payload.
    private static func sum(_ payload: [UInt8], _ attributes: [UInt8]) -> UInt32 {
        payload.withUnsafeBytes(Checksum.of) ^ attributes.withUnsafeBytes(Checksum.of).byteSwapped
    }
}
