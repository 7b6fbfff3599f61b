// SPDX-License-Identifier: Apache-2.0

import JSONText
import Serf

/// How a pingd node ends, which it announces in a tag (docs/internals/formats.md).
///
/// memberlist has one word, "left", for a node that restarts and for one that is gone for good. The
/// first must lose nothing: senders wait for it, and durable messages are kept. So this type alone
/// decides which of the two a member is, for messages, calls, requests, jobs and the verdict.
///
/// The tag can be missing: gossip may bring the leave first, or the operator's tags may fill the
/// room. A pingd node without the tag counts as stopped, and so
/// does a member with lanes whose metadata is too full to say what it is. That mistake costs a
/// sender some seconds, and the opposite one would lose messages.
package enum MemberEnding: String, Sendable {
    /// The process ends, and is expected back.
    case stop
    /// The operator has retired the member.
    case leave

    package static let tag: String = "pingd.end"
    /// Tags of the program pingd, which programs that embed the library do not have.
    private static let daemonTags: [String] = ["pingd.found", "pingd.jobs"]
    /// Above this size, metadata may lack the room for one of them: 512 bytes less the longest.
    private static let crowdedBytes: Int = 480
    /// Arrays and objects within each other; deeper metadata announces nothing.
    private static let maximumDepth: Int = 16

    /// What a member announces; `nil` if it does not end.
    package init?(announcedIn metadata: [UInt8]) { self.init(tags: Self.tags(in: metadata)) }

    package init?(tags: [String: String]) { self.init(rawValue: tags[Self.tag] ?? "") }

    /// True if a member that has left with this metadata has only stopped.
    ///
    /// False for a member of another program, whose leave means what memberlist says.
    package static func isStop(leavingWith metadata: [UInt8]) -> Bool {
        let tags: [String: String] = tags(in: metadata)
        if let ending = Self(tags: tags) { return ending == .stop }
        return daemonTags.contains { tags[$0] != nil }
            || metadata.count > crowdedBytes && LaneCapability(metadata: metadata) != nil
    }

    private static func tags(in metadata: [UInt8]) -> [String: String] {
        guard metadata.firstRange(of: "pingd.".utf8) != nil else { return [:] }
        return Tags.exact(metadata) ?? (try? texts(in: metadata)) ?? [:]
    }

    /// The members of a JSON object whose values are strings.
    private static func texts(in object: [UInt8]) throws(JSONError) -> [String: String] {
        var reader = JSONReader(object, maximumDepth: maximumDepth)
        var texts: [String: String] = [:]
        try reader.enterObject()
        while let key = try reader.nextKey() {
            if try reader.kind() == .string {
                texts[key] = try reader.string()
            } else {
                try reader.skip()
            }
        }
        return texts
    }
}
