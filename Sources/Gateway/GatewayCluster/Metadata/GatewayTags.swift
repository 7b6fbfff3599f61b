// SPDX-License-Identifier: Apache-2.0

/// The tag `pingd.acme` of a gateway that orders certificates; its value changes at each start.
package enum CertificateTag {
    static let name: String = "pingd.acme"

    package static func value(inMetadata bytes: [UInt8]) -> String? {
        bytes.firstRange(of: name.utf8) == nil ? nil : MemberMetadata(bytes)?.certificates
    }
}

/// The tag `pingd.sites` of a gateway with TLS or sticky sites: a digest of how it serves them.
package enum SiteTag {
    static let name: String = "pingd.sites"

    package static func value(inMetadata bytes: [UInt8]) -> String? {
        bytes.firstRange(of: name.utf8) == nil ? nil : MemberMetadata(bytes)?.sites
    }
}
