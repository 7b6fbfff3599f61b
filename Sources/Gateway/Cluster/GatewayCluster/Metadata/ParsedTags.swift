// SPDX-License-Identifier: Apache-2.0

package import MemberTraits
package import Memberlist
import Messaging

/// What pingd reads from a member's metadata; each announcement is parsed once.
package final class ParsedTags: Sendable {
    package let duties: MemberTags
    package let hasLanes: Bool
    private let reserved: [(tag: ReservedTag, value: String)]

    fileprivate init(_ bytes: [UInt8]) {
        let metadata = MemberMetadata(bytes)
        duties = MemberTags(metadata)
        hasLanes = LaneCapability(metadata: bytes) != nil
        reserved = ReservedTag.allCases.compactMap { tag in metadata?[tag].map { (tag, $0) } }
    }

    package subscript(tag: ReservedTag) -> String? { reserved.first { $0.tag == tag }?.value }

    package var jobs: JobTag? { self[.jobs].flatMap { JobTag($0) } }
    package var findings: FindingTag? { self[.findings].flatMap { FindingTag($0) } }
}

extension Member {
    package var parsedTags: ParsedTags {
        reading { ParsedTags(metadata) } as? ParsedTags ?? ParsedTags(metadata)
    }

    /// Whether the member announces lanes.
    package var hasLanes: Bool { parsedTags.hasLanes }
}

extension MemberTags {
    fileprivate init(_ metadata: MemberMetadata?) {
        self.init(Dictionary(metadata?.tags ?? []) { first, _ in first })
    }
}
