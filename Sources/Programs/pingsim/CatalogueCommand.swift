// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Determinism
import ServiceRouting
import Simulation

/// `pingsim catalogue`: how fast the records of instances spread, and what that costs.
struct CatalogueCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "catalogue",
        abstract: "Change instances, and measure how long it takes until the members know.",
        discussion: "Fails if a record does not reach all nodes, or if a node calls at rest."
    )

    @Option(help: "The size of the cluster.")
    var nodes: Int = 1_000

    @Option(help: "Instances of each node.")
    var instances: Int = 20

    @Option(help: "How many of the nodes are of a release without records.")
    var earlier: Int = 0

    @Option(help: "How many changes.")
    var samples: Int = 20

    @Option(help: "The seed.")
    var seed: UInt64 = 1

    func validate() throws {
        guard (2...3_000).contains(nodes), (0...nodes - 2).contains(earlier) else {
            throw ValidationError("--nodes must be from 2 to 3,000, and 2 more than --earlier")
        }
        guard [instances, samples].allSatisfy((1...1_000).contains) else {
            throw ValidationError("--instances and --samples must be from 1 to 1,000")
        }
    }

    func run() throws {
        var scenario = CatalogueScenario(nodes, instances: instances, earlier: earlier, seed: seed)
        let changes: [CatalogueScenario.Change] = (0..<samples).compactMap { _ in scenario.change()
        }
        let callsAtRest: UInt64 = scenario.rest()
        let join: Duration? = scenario.join()
        func text(_ times: [Duration]) -> String {
            let quantiles = Quantiles(times)
            return "median \(Figure.text(quantiles.median, decimals: 2)) s, "
                + "worst \(Figure.text(quantiles.worst, decimals: 2)) s"
        }
        let joinSeconds: Double = join.map { $0 / .seconds(1) } ?? .nan
        let rows: [(name: String, value: String)] = [
            ("changes that reached all", "\(changes.count) of \(samples)"),
            ("99 % have the tag", text(changes.map(\.tag))),
            ("99 % have the record", text(changes.map(\.record))),
            ("nodes that ask the owner", "at most \(changes.map(\.callers).max() ?? 0)"),
            ("lanes of a node", "at most \(scenario.network.lanes.map(\.count).max() ?? 0)"),
            ("calls in an hour at rest", "\(callsAtRest)"),
            ("a new node has all records", "after \(Figure.text(joinSeconds, decimals: 2)) s"),
        ]
        print(Figure.table(rows, width: 28, []))
        if changes.count < samples || callsAtRest > 0 || join == nil { throw ExitCode.failure }
    }
}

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

    init(_ nodes: Int, instances: Int, earlier: Int = 0, seed: UInt64) {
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
        owners = Array(numbers.dropFirst(earlier))
        self.random = random
        network = RecordNetwork(records, seed: seed)
        cluster = Cluster(.atRest(nodes: nodes), seed: seed)
        network.earlier = Set(numbers.prefix(earlier))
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
