// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The last entry of a tag that cannot say everything: it names the member's record.
///
/// It is as long as the shortest entry, so it fits wherever a service does.
package struct RecordStamp: Equatable, Sendable {
    static let bytes: Int = 1 + RecordVersion.bytes

    package let version: RecordVersion
    /// Whether each service of the member has an entry in the tag.
    package let listsAll: Bool

    var text: String { (listsAll ? "_" : "~") + version.text }
}

extension RecordStamp {
    /// `nil` for a tag without a stamp.
    package init?(in tag: String) {
        guard let entry = tag.parts(separatedBy: ";").last?.utf8, let mark = entry.first,
            "_~".utf8.contains(mark), let version = RecordVersion(entry.dropFirst())
        else { return nil }
        self.init(version: version, listsAll: mark == UInt8(ascii: "_"))
    }
}

/// This node's `ServiceTag`, for whatever room the operator's tags leave.
package struct ServiceSummary: Equatable, Sendable {
    private let offers: [ServiceOffer]
    private let version: RecordVersion
    /// The stamp of the tag from which `offers` were read.
    private var initial: RecordStamp?

    /// `nil` without instances.
    package init?(of offers: [ServiceOffer], version: RecordVersion = .pending) {
        guard !offers.isEmpty else { return nil }
        self.offers = offers
        self.version = version
    }

    /// Continues the tag with which the node has started.
    package init(initial tag: String) {
        (offers, version, initial) = (ServiceTag.offers(in: tag), .pending, RecordStamp(in: tag))
    }

    /// Names the limit that the instances exceed, whatever the room; `nil` if they keep all.
    package func excess(hasLanes: Bool) -> (reason: String, limit: Int)? {
        guard offers.count <= ServiceOffer.limit else {
            let limit: Int = ServiceOffer.limit
            return ("\(offers.count) instances are more than the \(limit) of one node", limit)
        }
        let size: Int = ServiceRecord.size(of: offers)
        let limit: Int = ServiceRecord.maximumBytes
        guard size <= limit else {
            return ("the instances need \(size) bytes, and a node has \(limit) for them", limit)
        }
        guard !hasLanes, !isPlain else { return nil }
        return (
            "with --no-lanes a service has 1 instance, without id, weight, tags or hostnames", 1
        )
    }

    /// The value of the tag; it is longer than `room` only if its shortest form is.
    ///
    /// The length of that form does not depend on health. Without lanes no member could fetch a
    /// record, so each service must have its entry.
    package func value(within room: Int, hasLanes: Bool) -> String {
        if initial == nil, offers.count <= ServiceTag.maximumServices, isPlain,
            let whole = ServiceTag.value(of: offers), whole.utf8.count <= room
        {
            return whole
        }
        guard hasLanes else { return offers.map(Self.entry).joined(separator: ";") }
        // A node with small packets has less room, and learns that only once it has started.
        let room: Int = version == .pending ? room / 2 : room
        guard room > RecordStamp.bytes else {
            return RecordStamp(version: version, listsAll: false).text
        }
        var services: [ServiceName: [ServiceOffer]] = Dictionary(grouping: offers, by: \.name)
        let count: Int = services.count
        var entries: [String] = []
        var left: Int = room - RecordStamp.bytes
        for offer in offers where left > RecordStamp.bytes {
            guard let instances = services.removeValue(forKey: offer.name) else { continue }
            // The longest entry counts, so that no change of health pushes another service out.
            let bytes: Int = 1 + instances.reduce(0) { max($0, Self.entry($1).utf8.count) }
            guard bytes <= left else { continue }
            left -= bytes
            entries.append(Self.entry(instances.min { Self.rank($0) < Self.rank($1) } ?? offer))
        }
        let listsAll: Bool = entries.count == count && initial?.listsAll != false
        entries.append(RecordStamp(version: version, listsAll: listsAll).text)
        return entries.joined(separator: ";")
    }

    /// Whether entries can say everything.
    private var isPlain: Bool {
        offers.allSatisfy {
            $0.id == nil && $0.weight == ServiceOffer.standardWeight && $0.tags.isEmpty
                && $0.hostnames.isEmpty
        }
    }

    private static func entry(_ offer: ServiceOffer) -> String {
        ServiceTag.entry(offer, withDetails: false)
    }

    /// The instance with the lowest rank stands for its service.
    private static func rank(_ offer: ServiceOffer) -> (Int, Int, Int) {
        let state: Int =
            switch offer.state {
            case .healthy: 0
            case .failing, .unknown: 1
            case .starting: 2
            case .draining: 3
            }
        return (state, offer.scheme == .tcp ? 1 : 0, offer.endpoint == nil ? 1 : 0)
    }
}

/// What a member's tag and the latest record that has arrived say together.
package struct KnownOffers: Sendable {
    /// The instances of each service, by their ids.
    package private(set) var services: [ServiceName: [ServiceOffer]]
    /// The services for whose instances the tag's one entry stands.
    package private(set) var summarised: Set<ServiceName> = []
    package let stamp: RecordStamp?
    /// Whether the tag names a record that has not arrived.
    package private(set) var isBehind: Bool = false
    /// The services in the tag, while `isBehind`.
    private var listed: Set<ServiceName> = []

    package init(_ offers: [ServiceOffer], stamp: RecordStamp? = nil) {
        self.stamp = stamp
        services = Dictionary(grouping: offers, by: \.name)
            .mapValues { $0.sorted { $0.id?.text ?? "" < $1.id?.text ?? "" } }
    }

    package init(tag: String, record: ServiceRecord?) {
        guard let stamp = RecordStamp(in: tag) else {
            self.init(ServiceTag.offers(in: tag))
            return
        }
        let isOfRun: Bool = record?.version.hasRun(of: stamp.version) == true
        self.init(isOfRun ? record?.offers ?? [] : [], stamp: stamp)
        guard record?.version.covers(stamp.version) != true else { return }
        let entries: [ServiceOffer] = ServiceTag.offers(in: tag)
        isBehind = true
        listed = Set(entries.map(\.name))
        if stamp.listsAll { services = services.filter { listed.contains($0.key) } }
        // The older record counts where the newer tag does not contradict it.
        for entry in entries {
            let wasHealthy: Bool? = services[entry.name]?.contains { $0.state == .healthy }
            guard wasHealthy != (entry.state == .healthy) else { continue }
            // Draining has the last rank, so all instances drain; sticky clients need their ids.
            if entry.state == .draining, let former = services[entry.name] {
                services[entry.name] = former.map { offer in
                    var offer: ServiceOffer = offer
                    (offer.state, offer.sinceUnixSeconds) = (.draining, entry.sinceUnixSeconds)
                    return offer
                }
                continue
            }
            services[entry.name] = [entry]
            summarised.insert(entry.name)
        }
    }

    /// Whether it is not known if the member has a healthy instance of the service.
    package func mayHide(_ name: ServiceName) -> Bool {
        isBehind && stamp?.listsAll == false && !listed.contains(name)
    }

    /// Whether the member may have other instances of the service than `services` shows.
    package func mayDiffer(in name: ServiceName) -> Bool { listed.contains(name) || mayHide(name) }
}
