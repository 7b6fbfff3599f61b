// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayRequests
import HTTP1
import ServiceRouting

/// Tells the node of an instance what the gateways' lists say about a hostname that it announces.
struct HostnameReview: Sendable {
    /// The list of each gateway, this node's too; `nil` for one that is not known.
    let lists: [SiteList?]

    /// Whether all gateways are known, and none would serve the hostname.
    func isOutside(_ claim: HostnameClaims.Claim) -> Bool {
        lists.allSatisfy { $0?.takes(claim) == false }
    }

    /// Returns a sentence for each new hostname that will not be served, as far as that is known.
    ///
    /// - Throws: if there are gateways, and none allows the domain.
    func notes(on claims: [HostnameClaims.Claim]) throws(Problem) -> [String] {
        var known = HostnameClaims()
        for case let list? in lists { known.merge(list.claims) }
        let owners: [HostnameClaims.Claim] = known.owners
        var notes: [String] = []
        for claim in claims {
            let step: String = SiteFacts.Unserved.stepToAllow(claim.host)
            if lists.isEmpty {
                notes.append("No gateway is known that serves \(claim.host); \(step).")
            } else if isOutside(claim) {
                let detail: String = "No gateway allows the hostname \(claim.host); \(step)."
                throw Problem(.forbidden, "hostname-not-allowed", detail)
            } else if let owner = owners.first(where: { $0.host == claim.host }), owner != claim {
                notes.append(
                    "\(claim.host) stays with the service \(owner.service), which has announced it "
                        + "first, until that is retired."
                )
            }
        }
        return notes
    }
}
