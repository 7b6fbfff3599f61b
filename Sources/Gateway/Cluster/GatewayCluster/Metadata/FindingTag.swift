// SPDX-License-Identifier: Apache-2.0

/// The tag `pingd.found`: which findings a member has, such as `e1x2y3z`, or `0` for none.
///
/// A letter gives the worst of them, and the rest is a digest of their causes in base 36
/// (docs/internals/formats.md).
package enum FindingTag: Hashable, Sendable {
    case nothing
    case found(Level, digest: UInt32)

    package enum Level: Character, Sendable {
        /// The member has found nothing, but could not check something.
        case unknown = "u"
        case warning = "w"
        case error = "e"
    }

    /// `nil` for a value of a later release, whose member is then asked like one without the tag.
    init?(_ value: String) {
        if value == "0" {
            self = .nothing
            return
        }
        guard let level = value.first.flatMap(Level.init),
            let digest = UInt32(value.dropFirst(), radix: 36)
        else { return nil }
        self = .found(level, digest: digest)
    }

    /// Higher for worse findings.
    package var rank: Int {
        switch self {
        case .nothing: 0
        case .found(.unknown, _): 1
        case .found(.warning, _): 2
        case .found(.error, _): 3
        }
    }

    package var value: String {
        guard case .found(let level, let digest) = self else { return "0" }
        return "\(level.rawValue)\(String(digest, radix: 36))"
    }
}
