// SPDX-License-Identifier: Apache-2.0

package import Determinism
import JSONText
import Serf
package import Wire

/// Chooses the members to which messages go over a lane (docs/internals/lane-protocol.md §1).
///
/// After a refusal, messages to the member go over streams for a while. A hang-up is no refusal: a
/// TCP forwarder hangs up while its member is away, and would accept and lose every stream. Only a
/// member that answers pings between its hang-ups is taken for a program without lanes.
///
/// `LanePool` in `Memberlist` asks it for each message.
package struct LaneChoice: Equatable, Sendable {
    /// The pause after a sign that the member has no lanes.
    private static let longPause = Duration.seconds(600)
    /// The pause after a refusal that may be temporary, or after a violation of the protocol.
    private static let shortPause = Duration.seconds(60)
    /// Members with a pause; beyond, the pause that is over first is dropped.
    private static let pauseLimit = 4_096

    /// Answered pings that show a program without lanes.
    ///
    /// With one, the end of a dial that began just before the member's return would count.
    private static let answersNeeded: Int = 2
    /// How long an answered ping counts; longer than the pause between two dials.
    private static let answerLifetime: Duration = .seconds(30)

    /// What follows the end of a connection.
    package enum Step: Equatable, Sendable {
        /// Messages wait for the next connection.
        case keepLane
        /// The same; ping the member over a stream, and call `checked`.
        case check
        /// Messages go over streams for a while.
        case useStreams
    }

    /// The pings that a member has answered in a row, each after an opening that failed.
    private struct Doubt: Equatable, Sendable {
        var answers: Int = 0
        var end: Instant
    }

    private struct Pause: Equatable, Sendable {
        let end: Instant
        /// The member's incarnation at the refusal; a higher one ends the pause.
        let incarnation: Incarnation
    }

    private let isOn: Bool
    private var pauses: [MemberName: Pause] = [:]
    private var doubts: [MemberName: Doubt] = [:]
    /// Members with which a lane has been open.
    private var proven: Set<MemberName> = []

    package init(isOn: Bool) { self.isOn = isOn }

    /// Whether messages to a member go over a lane.
    package func usesLane(
        to member: MemberName,
        _ capability: LaneCapability?,
        _ incarnation: Incarnation,
        at now: Instant
    ) -> Bool {
        guard isOn, capability != nil else { return false }
        guard let pause = pauses[member] else { return true }
        return pause.end <= now || pause.incarnation < incarnation
    }

    /// Notes why a connection to a member has ended.
    ///
    /// - `wasOpen`: whether the connection had completed its opening.
    package mutating func ended(
        _ member: MemberName,
        _ end: LaneEnd,
        wasOpen: Bool,
        _ incarnation: Incarnation,
        at now: Instant
    ) -> Step {
        guard let duration = Self.pause(after: end) else { return .keepLane }
        let isRefusal: Bool = if case .refused = end { true } else { false }
        if !isRefusal, !wasOpen {
            guard !proven.contains(member) else { return .keepLane }
            let doubt: Doubt =
                doubts[member].flatMap { $0.end > now ? $0 : nil }
                ?? Doubt(end: now + Self.answerLifetime)
            doubts[member] = doubt
            guard doubt.answers >= Self.answersNeeded else { return .check }
        }
        doubts[member] = nil
        if pauses.count >= Self.pauseLimit { pauses = pauses.filter { $0.value.end > now } }
        if pauses.count >= Self.pauseLimit,
            let first = pauses.min(by: { ($0.value.end, $0.key) < ($1.value.end, $1.key) })
        {
            pauses[first.key] = nil
        }
        pauses[member] = Pause(end: now + duration, incarnation: incarnation)
        return .useStreams
    }

    /// Notes the result of the ping that `Step.check` has asked for.
    package mutating func checked(_ member: MemberName, isAnswered: Bool, at now: Instant) {
        guard let doubt = doubts[member] else { return }
        doubts[member] =
            isAnswered ? Doubt(answers: doubt.answers + 1, end: now + Self.answerLifetime) : nil
    }

    /// Notes that a member has lanes, whatever it has refused before.
    package mutating func opened(_ member: MemberName) {
        forget(member)
        proven.insert(member)
    }

    /// Ends a member's pause, because it has changed its metadata or come back.
    package mutating func forget(_ member: MemberName) {
        (pauses[member], doubts[member]) = (nil, nil)
    }

    /// Drops all that is known of a member, because it is in the table no more.
    package mutating func remove(_ member: MemberName) {
        forget(member)
        proven.remove(member)
    }

    private static func pause(after end: LaneEnd) -> Duration? {
        switch end {
        case .notUnderstood, .refused(.off), .refused(.version), .refused(.grants): longPause
        // The member's own dial is under way, or it has not heard yet that this node is back.
        case .refused(.crossed), .refused(.wrongName): nil
        case .refused, .fault: shortPause
        // These ends say nothing about lanes: a stream would have failed too.
        case .closed, .closedByPeer, .lost, .openingTimedOut, .silent: nil
        }
    }
}

/// A member's announcement in its metadata that it has lanes: `"pingd":{"v":1}`, or in a Serf
/// cluster the tag `pingd=1` (docs/internals/lane-protocol.md §1).
package struct LaneCapability: Equatable, Sendable {
    /// Arrays and objects within each other; deeper metadata announces nothing.
    package static let maximumDepth = 16

    /// At least 1; the hellos settle which protocol version is used.
    package let version: UInt64

    /// Returns `nil` if the metadata announces no lanes.
    package init?(metadata: [UInt8]) {
        let announced: UInt64? =
            if let tags = Tags.exact(metadata) {
                tags[PingdTag.name].flatMap { PingdTag($0) }?.lanes
            } else if metadata.first == UInt8(ascii: "{") {
                try? Self.version(in: metadata)
            } else {
                nil
            }
        guard let announced, announced > 0 else { return nil }
        version = announced
    }

    private static func version(in metadata: [UInt8]) throws(JSONError) -> UInt64? {
        var reader = JSONReader(metadata, maximumDepth: maximumDepth)
        var version: UInt64?
        try reader.enterObject()
        while let key = try reader.nextKey() {
            guard key == "pingd", try reader.kind() == .object else {
                try reader.skip()
                continue
            }
            try reader.enterObject()
            while let key = try reader.nextKey() {
                guard key == "v", try reader.kind() == .number else {
                    try reader.skip()
                    continue
                }
                version = try reader.number().unsigned
            }
        }
        try reader.finish()
        return version
    }

    /// Adds the announcement to metadata that is empty, or a JSON object without a member `pingd`.
    ///
    /// Returns other metadata unchanged, and metadata that would become larger than `limit` bytes.
    package static func adding(to metadata: [UInt8], limit: Int) -> [UInt8] {
        let object = metadata.isEmpty ? Array("{}".utf8) : metadata
        guard let keys = try? keys(of: object), !keys.contains("pingd"),
            let end = object.lastIndex(of: UInt8(ascii: "}"))
        else { return metadata }
        var announced = Array(object[..<end])
        if !keys.isEmpty { announced.append(UInt8(ascii: ",")) }
        announced += Array(#""pingd":{"v":1}"#.utf8) + object[end...]
        return announced.count <= limit ? announced : metadata
    }

    private static func keys(of object: [UInt8]) throws(JSONError) -> [String] {
        var reader = JSONReader(object, maximumDepth: maximumDepth)
        var keys: [String] = []
        try reader.enterObject()
        while let key = try reader.nextKey() {
            keys.append(key)
            try reader.skip()
        }
        try reader.finish()
        return keys
    }
}
