// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// What is wrong with a gateway's rules, and how its sites differ from those of other gateways.
package struct SiteFacts: Sendable {
    /// What another gateway does for the visitors of a site, and this one does not.
    package struct Difference: Sendable {
        package enum Kind: Sendable {
            case certificate
            /// The other gateway's sticky service.
            case service(String)
            case stickiness(String)
            /// The keys of the setting `site` that differ, and whether one keeps visitors out.
            case policy([String], isGuard: Bool)
        }

        fileprivate let site: String
        fileprivate let member: String
        fileprivate let kind: Kind

        package init(_ site: String, _ member: String, _ kind: Kind) {
            self.site = site
            self.member = member
            self.kind = kind
        }
    }

    /// A rule that does not do what it says.
    package struct Flaw: Sendable {
        package enum Kind: Sendable {
            /// A guard covers nothing, or the gateway has closed a way around it.
            case openGuard
            /// A login server admits no visitor.
            case lockout
            case other
        }

        private let kind: Kind
        private let site: String
        /// Both are parts of a sentence.
        private let problem: String
        private let remedy: String

        package init(_ kind: Kind, at site: String, _ problem: String, remedy: String) {
            self.kind = kind
            self.site = site
            self.problem = problem
            self.remedy = remedy
        }

        fileprivate func finding(at name: String) -> FindingBody {
            FindingBody(
                kind == .lockout ? .visitorsUnserved : .ruleIneffective,
                as: kind == .openGuard ? .error : .warning,
                of: name,
                about: site,
                "At \(name), \(problem).",
                advice: "On \(name), \(remedy). Then reload."
            )
        }
    }

    package var flaws: [Flaw] = []
    package var differences: [Difference] = []
    /// This node's services that a gateway shows only after a login, and any member may reach.
    package var unguarded: [String] = []
    /// The gateways that have not told their sites.
    package var silent: [String] = []

    package init() {}

    var unchecked: [String] {
        silent.isEmpty ? [] : ["The sites of \(silent.inWords) could not be compared."]
    }

    func findings(at name: String) -> [FindingBody] {
        flaws.map { $0.finding(at: name) } + differences(at: name)
            + unguarded.map { service in
                FindingBody(
                    .serviceUnguarded,
                    of: name,
                    about: service,
                    "Visitors of the service \(service) must log in, but any member can reach it "
                        + "at \(name) by the API's proxy, and name any user.",
                    advice: "On \(name), let service-allow admit only the gateways, and reload. "
                        + "Protect the gateways' own API with tokens."
                )
            }
    }

    private func differences(at name: String) -> [FindingBody] {
        differences.map { difference in
            let lost = "Visitors of \(difference.site) change their instance"
            let other: String = difference.member
            let (summary, setting): (String, String) =
                switch difference.kind {
                case .certificate:
                    (
                        "HTTPS to \(difference.site) fails at \(name), which has no certificate "
                            + "for it; \(other) has one.",
                        "public-acme or public-cert"
                    )
                case .service(let service):
                    ("\(lost): \(other) sends them to \(service), and \(name) does not.", "publish")
                case .stickiness(let kind):
                    (
                        "\(lost): \(other) keeps them by \(kind), and \(name) does not.",
                        "service-sticky"
                    )
                case .policy(let keys, _):
                    (
                        "\([name, other].sorted().inWords) differ in \(keys.inWords) for "
                            + "\(difference.site).",
                        "site"
                    )
                }
            // Both gateways find a difference of rules, which must be one finding.
            let member: String =
                if case .policy = difference.kind { min(name, other) } else { name }
            let isGuard: Bool = if case .policy(_, true) = difference.kind { true } else { false }
            return FindingBody(
                .sitesDiffer,
                as: isGuard ? .error : nil,
                of: member,
                about: difference.site,
                summary,
                advice: "Give both gateways the same setting \(setting), and reload them."
            )
        }
    }
}
