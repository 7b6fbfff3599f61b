// SPDX-License-Identifier: Apache-2.0

package import Findings
import GatewayACME
package import GatewayAPI
package import GatewayCluster
package import MemberTraits
import Reactor
package import ServiceRouting

/// What the traffic tells the self-check and the metrics.
extension TrafficFeature {
    /// Whether this node has sites or forwards.
    package var hasUsers: Bool { expected.hasUsers }
    package var lacksSites: Bool { gateways.lacksSites }
    /// `nil` for a node without sites.
    package var sitesTag: String? { sites.siteList.tag }
    package var expectations: [ServiceExpectation] { expected.all }
    /// All losses of this node; its tag has only the newest.
    package var losses: [String: ServiceLoss] { services.table.losses.facts }
    package var visitorTotals: VisitorTotals { requests.monitor.visitorTotals }
    /// Has an element when requests have begun to fail or to hang, or an instance flaps.
    package var onsets: AsyncStream<Void> { requests.monitor.onsets }

    /// Sets the function that runs when the sites change, or clients ask for one that is missing.
    package func whenSitesChange(_ body: @escaping @Sendable () -> Void) {
        announced.whenChanged.set { body() }
        sites.missing.whenAsked.set { body() }
    }

    package func noteChange(from former: ServiceInstance?, to instance: ServiceInstance?) {
        requests.monitor.noteChange(from: former, to: instance)
    }

    /// Takes the services that this node had before it lost its disk.
    package func miss(_ former: [ServiceName]) {
        try? services.change { table, _ in
            for name in former { table.miss(InstanceName(name, .standard), by: .lostDisk) }
        }
    }

    package func snapshot(beside catalog: ServiceCatalog) -> TrafficSnapshot {
        requests.monitor.snapshot(beside: catalog)
    }

    /// Adds what is known without a call; `now` is in milliseconds since 1970.
    package func add(to facts: inout NodeFacts, beside catalog: ServiceCatalog, at now: Int64) {
        facts.certificates = certificates.facts
        facts.traffic = TrafficFacts(snapshot(beside: catalog), clock: now) { [sites] in
            sites.hasTrustedCertificate(for: $0)
        }
        facts.traffic.standbys = services.table.failingStandbys
        facts.traffic.places = services.table.failingPlaces
        facts.traffic.deniedFiles = services.table.deniedFiles
        facts.expectations = expectations
        facts.isBufferHanging = requests.disk.isHanging
    }

    /// Judges this node's own sites, and which gateways the rules of its services would refuse.
    package func ownSites() async
        -> (sites: SiteFacts, gateways: GatewayFacts, refused: [String: [String]])
    {
        var (sites, found) = await gateways.ownFacts()
        sites.unserved += announced.unserved
        sites.unguarded = services.open(among: found.guarded)
        return (sites, found, services.refused(among: found.publishers))
    }

    /// The requests of the last minute at all gateways, or at this node alone.
    package func siteFigures(isLocal: Bool) async
        -> (worst: StatusBody.Traffic?, unsuccessful: [UnsuccessfulRequests])
    {
        let sum: TrafficSum = await figures.sumOfGateways(isLocal: isLocal)
        return (sum.worstSites, sum.unsuccessful)
    }

    /// Has every living gateway check its sites.
    package func surveyGateways() async -> GatewayFacts { await gateways.clusterFacts() }
}
