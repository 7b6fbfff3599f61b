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

    /// A hostname that an instance announces in vain.
    package struct Unserved: Sendable {
        package enum Cause: Sendable {
            case noGateway
            case taken(by: String)
            /// The gateway's settings are against it; both are parts of a sentence.
            case refused(String, remedy: String)
            case limit(each: Int, all: Int)
        }

        private let host: String
        private let service: String
        private let cause: Cause

        package init(_ host: String, of service: String, _ cause: Cause) {
            (self.host, self.service, self.cause) = (host, service, cause)
        }

        /// A part of a sentence; it names the host's parent domain, unless that is a top-level one.
        package static func stepToAllow(_ host: String) -> String {
            let labels: [String] = host.parts(separatedBy: ".")
            let domain: String = labels.dropFirst(labels.count > 2 ? 1 : 0).joined(separator: ".")
            return "add \(domain) to the setting public-domain of each gateway, and reload it"
        }

        fileprivate func finding(at name: String) -> FindingBody {
            let (problem, advice): (String, String) =
                switch cause {
                case .noGateway:
                    ("no gateway allows it", "To serve it, \(Self.stepToAllow(host)).")
                case .taken(let owner):
                    (
                        "\(name) serves it for \(owner), which has announced it first",
                        "Announce another name. Or stop announcing it for \(owner), and type: "
                            + "pingctl services retire \(owner)"
                    )
                case .refused(let problem, let remedy):
                    ("\(name) does not serve it: \(problem)", "On \(name), \(remedy). Then reload.")
                case .limit(let each, let all):
                    (
                        "\(name) takes only \(each) hostnames of a service and \(all) in all, with "
                            + "those that were retired within a week",
                        "On \(name), add it to publish, and reload."
                    )
                }
            let summary: String = "The service \(service) announces \(host), but \(problem)."
            return FindingBody(.hostnameUnserved, of: name, about: host, summary, advice: advice)
        }
    }

    package var flaws: [Flaw] = []
    package var unserved: [Unserved] = []
    /// The sites for which clients have asked in vain, each with a gateway that has it.
    package var missing: [String: String] = [:]
    package var differences: [Difference] = []
    /// This node's services that a gateway shows only after a login, and any member may reach.
    package var unguarded: [String] = []
    /// The gateways that have not told their sites.
    package var silent: [String] = []

    /// Findings of each kind about hostnames.
    private static let reportedLimit: Int = 10

    package init() {}

    var unchecked: [String] {
        silent.isEmpty ? [] : ["The sites of \(silent.inWords) could not be compared."]
    }

    /// The findings of each kind.
    func kinds(at name: String) -> [[FindingBody]] {
        [
            ofRules(at: name), unserved.prefix(Self.reportedLimit).map { $0.finding(at: name) },
            missing(at: name),
        ]
    }

    private func ofRules(at name: String) -> [FindingBody] {
        flaws.map { $0.finding(at: name) } + differences(at: name)
            + unguarded.map { service in
                FindingBody(
                    .serviceUnguarded,
                    of: name,
                    about: service,
                    "Clients of the service \(service) must log in, but any member can reach it "
                        + "at \(name) by the API's proxy, and name any user.",
                    advice: "On \(name), let service-allow admit only the gateways, and reload. "
                        + "Protect the gateways' own API with tokens."
                )
            }
    }

    private func missing(at name: String) -> [FindingBody] {
        missing.sorted { $0.key < $1.key }.prefix(Self.reportedLimit).map { site, other in
            FindingBody(
                .siteMissing,
                of: name,
                about: site,
                "Clients ask \(name) for \(site), which it does not serve; \(other) does.",
                advice: "On \(name), add it to publish, or allow it with public-domain, and "
                    + "reload. Or take \(name) out of its DNS records."
            )
        }
    }

    private func differences(at name: String) -> [FindingBody] {
        differences.map { difference in
            let lost = "Clients of \(difference.site) change their instance"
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
