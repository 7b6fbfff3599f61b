// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting
import Simulation

/// A simulated cluster gossips the tags, and a `RecordNetwork` fetches the records that they name.
struct CatalogueScenario {
    struct Change {
        /// The times until 99 of 100 nodes had the tag, and the record.
        let tag: Duration
        let record: Duration
        /// The nodes that have asked the owner itself.
        let callers: Int
    }

    /// Bytes that a node without tags of its own has for services.
    private static let room: Int = 450

    private(set) var network: RecordNetwork
    private var cluster: Cluster
    private var random: SplitMix64
    /// The nodes that have records.
    private let owners: [Int]

    init(_ nodes: Int, instances: Int, others: Int = 0, seed: UInt64) {
        var random = SplitMix64(seed: ~seed)
        let offers: [ServiceOffer] = (0..<instances).compactMap { number in
            guard let name = ServiceName("service-\(number)") else { return nil }
            let endpoint: ServiceOffer.Endpoint = .init(port: UInt16(3_000 + number))
            var offer = ServiceOffer(name, endpoint: endpoint, state: .healthy, sinceUnixSeconds: 0)
            offer.id = InstanceID("blue")
            return offer
        }
        let records: [ServiceRecord] = (0..<nodes).map { _ in
            ServiceRecord(offers, version: RecordVersion(chance: random.next()).next)
        }
        let numbers: [Int] = Array(0..<nodes).shuffled(using: &random)
        owners = Array(numbers.dropFirst(others))
        self.random = random
        network = RecordNetwork(records, seed: seed)
        cluster = Cluster(.atRest(nodes: nodes), seed: seed)
        network.others = Set(numbers.prefix(others))
        cluster.keepsChanges = true
        cluster.run(to: .origin + .seconds(2))
        network.run(to: cluster.now)
    }

    /// Changes the health of one instance; `nil` if a node has not heard of it after 3 s.
    mutating func change() -> Change? {
        let owner: Int = owners[random.index(below: owners.count)]
        var offers: [ServiceOffer] = network.records[owner].offers
        let index: Int = random.index(below: offers.count)
        offers[index].state = offers[index].state == .healthy ? .draining : .healthy
        let version: RecordVersion = network.records[owner].version.next
        let tag: String? = ServiceSummary(of: offers, version: version)?
            .value(within: Self.room, hasLanes: true)
        let start: Instant = cluster.now
        let known: Int = cluster.changes.count
        network.publish(ServiceRecord(offers, version: version), at: owner)
        cluster.updateMetadata(owner, to: Array((tag ?? "").utf8))
        cluster.run(to: start + .seconds(3) + random.part(of: .seconds(1)))
        let heard: [ObservedChange] = cluster.changes[known...]
            .filter { $0.subject == owner && $0.kind == .updated }
        for change in heard { network.tell(change.node, of: owner, at: change.at) }
        network.run(to: cluster.now)
        guard let arrivals = network.arrivals[owner], arrivals.count == owners.count else {
            return nil
        }
        func most(_ times: [Instant]) -> Duration {
            times.sorted()[(times.count * 99 + 99) / 100 - 1] - start
        }
        let callers: Int = network.callers[owner]?.count ?? 0
        return Change(
            tag: most(heard.map(\.at)),
            record: most(Array(arrivals.values)),
            callers: callers
        )
    }

    /// Counts the calls of an hour without changes; no change may follow.
    mutating func rest() -> UInt64 {
        let before: UInt64 = network.calls
        network.run(to: network.now + .seconds(3_600))
        return network.calls - before
    }

    /// The time in which a node that joins gets all records; `nil` if a minute is not enough.
    mutating func join() -> Duration? {
        let node: Int = owners[0]
        let start: Instant = network.now
        network.rejoin(node)
        network.run(to: start + .seconds(60))
        let times: [Instant] = owners.dropFirst().compactMap { network.arrivals[$0]?[node] }
        return times.count == owners.count - 1 ? times.max().map { $0 - start } : nil
    }
}
