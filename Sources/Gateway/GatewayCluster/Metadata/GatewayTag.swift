// SPDX-License-Identifier: Apache-2.0

/// A tag that only other gateways read, and only to see whether it has changed.
package enum GatewayTag: String {
    /// Of a gateway that orders certificates; changes at each start.
    case certificates = "pingd.acme"
    /// Of a gateway with TLS or sticky sites: a digest of how it serves them.
    case sites = "pingd.sites"

    package func value(inMetadata bytes: [UInt8]) -> String? {
        bytes.firstRange(of: rawValue.utf8) == nil ? nil : MemberMetadata(bytes)?[self]
    }
}
