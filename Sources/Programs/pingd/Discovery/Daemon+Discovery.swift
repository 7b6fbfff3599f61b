// SPDX-License-Identifier: Apache-2.0

import DNS
import Logging
import Memberlist
import Reactor

/// Joins members that a `NeighbourSearch` finds on the local network (`--discover`).
extension Daemon {
    /// Members that have answered and wait to be joined.
    private static let waitingNeighbours = 64

    /// Joins members that are found on the local network, for as long as the task runs; `nil`
    /// without `--discover`.
    func discover(for node: Node) -> Task<Void, Never>? {
        guard let cluster = configuration.discover, let subject = subject(cluster, node) else {
            return nil
        }
        let (news, listener) = AsyncStream<NeighbourSearch.News>.makeStream(
            bufferingPolicy: .bufferingOldest(Self.waitingNeighbours)
        )
        let search: NeighbourSearch
        do throws(Errno) {
            search = try NeighbourSearch(for: subject) { listener.yield($0) }
        } catch {
            warn(of: error)
            return nil
        }
        logger.info("searching the local network for nodes", metadata: ["cluster": "\(cluster)"])
        return Task {
            defer { search.stop() }
            // What fails is tried again each time that it is found, and told once.
            var failures: Set<String> = []
            for await event in news {
                switch event {
                case .failed(let error):
                    if failures.insert("\(error)").inserted { warn(of: error) }
                case .found(let address) where !node.snapshot.hasLiveMember(at: "\(address)"):
                    await join("\(address)", node, &failures)
                case .found: break
                }
            }
        }
    }

    private func subject(_ cluster: String, _ node: Node) -> NeighbourSearch.Subject? {
        guard let service = ClusterService(cluster: cluster),
            let advertised = try? AddressText(node.advertisedAddress, standard: .gossip),
            let address = SocketAddress(literal: advertised.address, port: advertised.port),
            let member = ClusterService.Member(address),
            let bound = SocketAddress(literal: configuration.bind.address, port: 0)
        else { return nil }
        return NeighbourSearch.Subject(
            service: service,
            name: configuration.node.name,
            member: member,
            bound: bound
        )
    }

    private func join(_ address: String, _ node: Node, _ failures: inout Set<String>) async {
        let report = await node.join([address])
        guard report.contacted == 0 else {
            failures.remove(address)
            logger.info("joined a node of the local network", metadata: ["address": "\(address)"])
            return
        }
        guard failures.count < Self.waitingNeighbours, failures.insert(address).inserted else {
            return
        }
        let reason = report.failures.first.map { "\($0.reason)" } ?? "it did not answer"
        // It probably has another key or label. Retries are not logged.
        logger.warning(
            "a node of the local network could not be joined",
            metadata: ["address": "\(address)", "reason": "\(reason)"]
        )
    }

    private func warn(of error: Errno) {
        logger.warning(
            "cannot search an interface for nodes; trying again",
            metadata: ["reason": "\(error)"]
        )
    }
}

extension MemberSnapshot {
    fileprivate func hasLiveMember(at address: String) -> Bool {
        members.contains {
            $0.address == address && ($0.state == .alive || $0.state == .suspect)
        }
    }
}
