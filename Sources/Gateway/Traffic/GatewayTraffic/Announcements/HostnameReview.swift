// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayRequests
import HTTP1
import ServiceRouting
import TextForms

/// Tells the node of an instance what the gateways' lists say about a hostname that it announces.
struct HostnameReview: Sendable {
    /// The list of each gateway, this node's too; `nil` for one that is not known.
    let lists: [SiteList?]
    /// The replies to `request(about:)`, which may have lines like `objection HOST WORDS`.
    var opinions: [String] = []

    /// The body of `pingd.sites` that asks about the claims of one service.
    static func request(about claims: [HostnameClaims.Claim]) -> String {
        (["review"] + claims.prefix(1).map(\.service.text) + claims.map(\.host))
            .joined(separator: " ")
    }

    static func claims(in request: String) -> [HostnameClaims.Claim]? {
        let words: [String] = request.parts(
            separatedBy: " ",
            atMost: 2 + ServiceOffer.hostnameLimit
        )
        guard words.count > 2, words[0] == "review", let service = ServiceName(words[1]) else {
            return nil
        }
        return words.dropFirst(2).filter(ServiceOffer.isHostname).map { .init($0, by: service) }
    }

    static func lines(of objections: [String: String]) -> String {
        objections.map { "objection \($0) \($1)\n" }.joined()
    }

    private func objection(to host: String) -> String? {
        let start: String = "objection \(host) "
        return opinions.flatMap(\.textLines).first { $0.hasPrefix(start) }
            .map { String($0.dropFirst(start.count)) }
    }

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
            if lists.isEmpty {
                let step: String = SiteFacts.Unserved.stepToAllow(claim.host)
                notes.append("No gateway is known that serves \(claim.host); \(step).")
            } else if isOutside(claim) {
                throw .hostnameNotAllowed(claim.host)
            } else if let owner = owners.first(where: { $0.host == claim.host }), owner != claim {
                notes.append(
                    "\(claim.host) stays with the service \(owner.service), which has announced it "
                        + "first, until that is retired."
                )
            } else if let objection = objection(to: claim.host) {
                notes.append("\(claim.host) is not served for \(claim.service): \(objection).")
            }
        }
        return notes
    }
}

extension Problem {
    static func hostnameNotAllowed(_ host: String) -> Problem {
        let step: String = SiteFacts.Unserved.stepToAllow(host)
        let detail: String = "No gateway allows the hostname \(host); \(step)."
        return Problem(.forbidden, .hostnameNotAllowed, detail)
    }
}
