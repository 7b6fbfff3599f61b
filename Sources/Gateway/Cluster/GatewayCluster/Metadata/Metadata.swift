// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
package import JSONText
package import MemberTraits
import Messaging
import Reactor
import Serf
package import ServiceRouting
import TextForms

/// A member's metadata, when it is a JSON object, or the tags of a member of a Serf cluster.
struct MemberMetadata {
    /// Deeper metadata is shown as bytes only.
    static let maximumDepth = 16
    /// The longest `host:port` that is shown.
    private static let maximumAddressBytes = 262

    /// The object without white space; Serf's tags become an object of strings.
    let compact: [UInt8]
    /// The members of that object, in their order.
    fileprivate let members: [JSONTree.Member]
    /// The address of the member's HTTP API (`"pingd":{"http":"host:port"}`, or `PingdTag`).
    let http: String?
    /// Whether that API speaks TLS (`"pingd":{"tls":true}`).
    let speaksTLS: Bool

    /// `nil` unless the bytes are one strict JSON object, or nothing but Serf's tags.
    init?(_ bytes: [UInt8]) {
        if let tags = Tags.exact(bytes) {
            self.init(tags)
            return
        }
        guard bytes.contains(UInt8(ascii: "{")),
            let metadata = try? Self(reading: bytes)
        else { return nil }
        self = metadata
    }

    private init(_ tags: [String: String]) {
        members = tags.sorted { $0.key < $1.key }
            .map { JSONTree.Member(key: $0.key, value: .string($0.value)) }
        compact = JSONTree.object(members).bytes
        let tag = tags[PingdTag.name].flatMap { PingdTag($0) }
        http = Self.plausible(tag?.http)
        speaksTLS = http != nil && tag?.speaksTLS == true
    }

    private init?(reading bytes: [UInt8]) throws(JSONError) {
        var reader = JSONReader(bytes, maximumDepth: Self.maximumDepth)
        let tree = try JSONTree(in: &reader)
        try reader.finish()
        guard case .object(let members) = tree else { return nil }
        self.members = members
        // Unlike `tree.bytes`, this keeps the escapes in keys as the member wrote them.
        compact = reader.compact(bytes.indices)
        let announced = tree[NodeAdvertisement.key]
        http = Self.plausible(announced?["http"]?.string)
        speaksTLS = announced?["tls"] == .true
    }

    /// Returns the address if it is short, visible ASCII.
    private static func plausible(_ address: String?) -> String? {
        guard let address, (1...maximumAddressBytes).contains(address.utf8.count),
            address.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { return nil }
        return address
    }

    /// Whether all tag filters match; a filter has the bytes of a key, and the required values.
    func hasTags(_ wanted: [[UInt8]: Set<String>]) -> Bool {
        // Walks the tags, not the filters: a query can name a thousand.
        let matches = members.count { member in
            guard let values = wanted[Array(member.key.utf8)], let text = member.value.text else {
                return false
            }
            return values == [text]
        }
        return matches == wanted.count
    }

    /// The value of the tag with the member's services.
    var services: String? { self[.services] }

    var jobs: JobTag? { self[.jobs].flatMap { JobTag($0) } }
    var findings: FindingTag? { self[.findings].flatMap { FindingTag($0) } }

    subscript(tag: ReservedTag) -> String? {
        members.first { $0.isCalled(tag.rawValue) }?.value.string
    }

    /// The tags that have a text, in their order; nested ones have none.
    var tags: [(key: String, text: String)] {
        members.compactMap { member in member.value.text.map { (member.key, $0) } }
    }
}

/// The metadata of this node: the operator's tags and the reserved tags of pingd.
package struct OwnMetadata: Equatable, Sendable {
    /// memberlist's `MetaMaxSize` (protocol §16).
    static let limitBytes = 512
    /// The depth that other nodes read (`MemberMetadata`).
    static let maximumDepth: Int = MemberMetadata.maximumDepth

    /// Whether the metadata is written as Serf's tags, which are texts
    /// (docs/internals/serf-protocol.md §5).
    private let isForSerf: Bool
    package private(set) var tags: [JSONTree.Member] = []
    /// The value of the reserved tag.
    private(set) var announced: JSONTree?
    /// Fills the room that the other tags leave; `nil` without services.
    package var services: ServiceSummary?
    /// The other reserved tags, as far as they are set.
    private var reserved: [ReservedTag: String] = [:]
    /// Less than `limitBytes` once the node has said that its packets are too small for that.
    var roomBytes: Int = Self.limitBytes

    /// Separates the reserved tags from the others; metadata of another form has no tags.
    package init(_ bytes: [UInt8]) {
        isForSerf = Tags.exact(bytes) != nil
        let metadata = MemberMetadata(bytes)
        let members = metadata?.members ?? []
        tags = members.filter { !ReservedTag.contains($0.key) }
        services = metadata?.services.map { ServiceSummary(initial: $0) }
        for tag in ReservedTag.dispensable { reserved[tag] = metadata?[tag] }
        announced = members.first { $0.isCalled(NodeAdvertisement.key) }?.value
    }

    /// The metadata of a node that starts with these tags: a JSON object of strings, or nothing.
    fileprivate init(startingWith tags: [UInt8], forSerf: Bool) {
        isForSerf = forSerf
        self.tags = OwnMetadata(tags).tags
    }

    /// The value of a tag in `ReservedTag.dispensable`, which can always be set.
    package subscript(tag: ReservedTag) -> String? {
        get { reserved[tag] }
        set { reserved[tag] = newValue }
    }

    package var findings: FindingTag? { self[.findings].flatMap { FindingTag($0) } }

    mutating func announce(_ announcement: NodeAdvertisement?) {
        announced = isForSerf ? announcement?.textValue : announcement?.value
    }

    /// Whether other members can fetch a record from this node.
    var hasLanes: Bool {
        announced?["v"] != nil || announced?.string.flatMap { PingdTag($0) }?.lanes ?? 0 > 0
    }

    /// The bytes to gossip; none without tags, except in a Serf cluster.
    var bytes: [UInt8] { announceable.fittedBytes }

    private var fittedBytes: [UInt8] {
        guard let services else { return bytes(services: nil) }
        let room: Int = roomBytes - bytes(services: "").count
        let value: String = services.value(within: room, hasLanes: hasLanes)
        let whole: [UInt8] = bytes(services: value)
        // In Serf's tags, a longer text has a longer header too.
        guard case let excess = whole.count - roomBytes, excess > 0 else { return whole }
        return bytes(services: services.value(within: value.count - excess, hasLanes: hasLanes))
    }

    /// Whether other members learn that this node has a disk for jobs.
    package var announcesJobs: Bool { announceable[.jobs] != nil }

    /// Those of `tags` that are set, and have no room.
    package func dropped(of tags: [ReservedTag]) -> [ReservedTag] {
        let announced: OwnMetadata = announceable
        return tags.filter { self[$0] != nil && announced[$0] == nil }
    }

    /// The bytes by which the operator's tags can grow; the services give way to them.
    var leftBytes: Int { max(0, Self.limitBytes - announceable.leastBytes) }

    private var leastBytes: Int {
        bytes(services: services?.value(within: 0, hasLanes: hasLanes)).count
    }

    /// The same without the tags that have no room.
    private var announceable: OwnMetadata {
        var metadata = self
        for tag in ReservedTag.dispensable where metadata.leastBytes > roomBytes {
            metadata[tag] = nil
        }
        return metadata
    }

    private func bytes(services: String?) -> [UInt8] {
        var members = tags
        if let announced {
            members.append(JSONTree.Member(key: NodeAdvertisement.key, value: announced))
        }
        for tag in ReservedTag.allCases {
            guard let value = tag == .services ? services : reserved[tag] else { continue }
            members.append(JSONTree.Member(key: tag.rawValue, value: .string(value)))
        }
        guard !isForSerf else {
            let texts = members.map { ($0.key, $0.value.text ?? "") }
            return Tags.encoded(Dictionary(texts, uniquingKeysWith: { $1 }))
        }
        return members.isEmpty ? [] : JSONTree.object(members).bytes
    }

    /// The same metadata with other tags.
    package func replacingTags(with tags: JSONTree) throws(Problem) -> OwnMetadata {
        try changed { _ in tags }
    }

    /// The same metadata with the tags that a merge patch makes of the present ones.
    func patchingTags(with patch: JSONTree) throws(Problem) -> OwnMetadata {
        try changed { $0.merged(with: patch) }
    }

    private func changed(_ change: (JSONTree) -> JSONTree) throws(Problem) -> OwnMetadata {
        guard case .object(let tags) = change(.object(tags)) else { return self }
        var changed = self
        changed.tags = try isForSerf ? tags.map(Self.asText) : tags
        return try fitting(changed)
    }

    /// The same metadata with another value of `ServiceTag`.
    package func replacingServices(with services: ServiceSummary?) throws(Problem) -> OwnMetadata {
        var changed = self
        changed.services = services
        return try fitting(changed)
    }

    package func replacingCertificateTag(with value: String?) throws(Problem) -> OwnMetadata {
        var changed = self
        changed[.certificates] = value
        return try fitting(changed)
    }

    private func fitting(_ changed: OwnMetadata) throws(Problem) -> OwnMetadata {
        let count = changed.bytes.count
        guard count <= Self.limitBytes else {
            throw .metadataTooLarge(
                bytes: count,
                reserved: count - changed.bytesOfTagsAlone,
                left: leftBytes
            )
        }
        return changed
    }

    /// The same tag with a string as its value, which is all that Serf's tags can have.
    private static func asText(_ tag: JSONTree.Member) throws(Problem) -> JSONTree.Member {
        guard let text = tag.value.text else {
            throw .invalidRequest(
                field: tag.key,
                reason: "\"\(tag.key)\" must be a string, a number, true or false, because the "
                    + "tags of a Serf cluster are text. Use one tag for each part."
            )
        }
        return JSONTree.Member(key: tag.key, value: .string(text))
    }

    private var bytesOfTagsAlone: Int {
        var alone = OwnMetadata(startingWith: [], forSerf: isForSerf)
        alone.tags = tags
        return alone.bytes.count
    }

    var reservedBytes: Int { bytes.count - bytesOfTagsAlone }
}

/// The reserved tag, with which pingd announces itself: `"pingd":{"v":1,"http":"host:port"}`, or in
/// a Serf cluster `PingdTag`.
///
/// `v` means that the node has lanes (docs/internals/lane-protocol.md §1). `"tls":true` behind the
/// address means https.
package struct NodeAdvertisement: Equatable, Sendable {
    /// The name of the reserved tag.
    package static let key = PingdTag.name

    let hasLanes: Bool
    /// The address of the HTTP API for other machines.
    ///
    /// `nil` when they cannot reach the API: on a unix socket, on loopback while the gossip is not,
    /// or at an address that is not known yet.
    let http: String?
    let speaksTLS: Bool

    /// `nil` when there is nothing to announce.
    ///
    /// - Parameters:
    ///   - hasLanes: whether the node keeps lanes.
    ///   - listener: where the API listens: `host:port`, or `unix:/path`.
    ///   - advertised: the node's gossip address as `ip:port`; `nil` while that is not known.
    ///   - speaksTLS: whether the API speaks TLS.
    package init?(
        hasLanes: Bool,
        listener: String,
        advertised: String?,
        speaksTLS: Bool = false
    ) {
        self.hasLanes = hasLanes
        self.speaksTLS = speaksTLS
        http = Self.reachable(listener, advertised)
        guard hasLanes || http != nil else { return nil }
    }

    private static func reachable(_ listener: String, _ advertised: String?) -> String? {
        guard !listener.hasPrefix("unix:") else { return nil }
        let parts = HostPort(authority: listener)
        guard let port = parts.port, port != "0", let address = address(of: parts.host) else {
            return nil
        }
        let gossip = advertised.map { HostPort(authority: $0).host }
        if address.isWildcard { return gossip.map { "\($0):\(port)" } }
        guard address.isLoopback else { return listener }
        guard let gossip, self.address(of: gossip)?.isLoopback == true else { return nil }
        return listener
    }

    private static func address(of host: String) -> SocketAddress? {
        let literal = host.hasPrefix("[") ? String(host.dropFirst().dropLast()) : host
        return SocketAddress(literal: literal, port: 0)
    }

    /// The value of the reserved tag.
    var value: JSONTree {
        var members: [JSONTree.Member] = []
        if hasLanes { members.append(JSONTree.Member(key: "v", value: .other(Array("1".utf8)))) }
        if let http {
            members.append(JSONTree.Member(key: "http", value: .string(http)))
            if speaksTLS {
                members.append(JSONTree.Member(key: "tls", value: .true))
            }
        }
        return .object(members)
    }

    /// The value of the reserved tag in a Serf cluster.
    fileprivate var textValue: JSONTree {
        .string(PingdTag(lanes: hasLanes ? 1 : 0, http: http, speaksTLS: speaksTLS).value)
    }

    /// The metadata of a node with these tags (a JSON object of strings, or nothing) that announces
    /// itself.
    package static func metadata(
        tags: [UInt8],
        _ announcement: NodeAdvertisement?,
        services: ServiceSummary? = nil,
        jobs: JobTag? = nil,
        findings: FindingTag? = nil,
        sites: String? = nil,
        forSerf: Bool = false
    ) -> [UInt8] {
        var metadata = OwnMetadata(startingWith: tags, forSerf: forSerf)
        metadata.announce(announcement)
        metadata.services = services
        metadata[.jobs] = jobs?.value
        metadata[.findings] = findings?.value
        metadata[.sites] = sites
        return metadata.bytes
    }
}
