// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Says that most of the latest visitors of a site, or clients of a service, were not served.
package struct UnservedVisitors: Sendable {
    /// The most frequent reason.
    package enum Reason: Equatable, Sendable {
        case badRequest
        case loop
        case gaveUp
        case certificate
        case proxyHeader
    }

    let reason: Reason
    /// A host, perhaps with a prefix; `nil` for clients of the API, and if no site was named.
    let site: String?
    let service: String?
    /// Milliseconds since 1970.
    package var since: Int64 = 0
    /// The requests that were not served.
    package var requests: Int = 0
    /// The latest client addresses, and those of them that were not served.
    package var visitors: Int = 0
    package var unserved: Int = 0
    /// True if they are all of one address, which may be at fault itself.
    package var isOfOneClient: Bool = false
    /// True if no request was served after `since`.
    package var isTotal: Bool = false

    package init(_ reason: Reason, at site: String?, of service: String?) {
        self.reason = reason
        self.site = site
        self.service = service
    }
}

/// Words the findings about visitors who are not served, although no request may have an error.
struct VisitorRules {
    /// The number of unserved requests from which a total outage is an error.
    private static let outageRequests: Int = 10

    private let name: String
    private let all: [UnservedVisitors]

    init(_ node: NodeFacts) {
        name = node.name
        // A service whose requests fail has the same problem at a later time.
        let failing: [String: [TrafficFacts.Failures]] = node.traffic.failures
        all = node.traffic.unserved.filter {
            $0.reason != .gaveUp
                || failing[$0.service ?? "", default: []].allSatisfy(\.isOfOneClient)
        }
    }

    var hanging: [FindingBody] {
        first(ofEach: \.service, all.filter { $0.reason == .gaveUp }).map { found in
            let service: String = found.service ?? ""
            let clients: String = found.site.map { "clients of \($0)" } ?? "clients"
            return FindingBody(
                .serviceHanging,
                as: found.isOfOneClient ? .note : nil,
                of: name,
                about: service,
                since: found.since,
                found.isOfOneClient
                    ? "One of the \(clients) at \(name) keeps giving up waiting for \(service)."
                    : "The service \(service) hangs: most \(clients) at \(name) give up waiting.",
                advice: "Find out what the application waits for, or restart it. To see which "
                    + "requests wait: pingctl requests --slower 3s.",
                evidence: evidence(found)
            )
        }
    }

    var refused: [FindingBody] {
        first(ofEach: \.site, all.filter { $0.reason != .gaveUp }).map { found in
            let (cause, advice): (String, String) = words(found)
            let isOutage: Bool = found.isTotal && found.requests >= Self.outageRequests
            let place: String = "\(found.site.map { "of \($0) " } ?? "")at \(name)"
            return FindingBody(
                .visitorsUnserved,
                as: found.isOfOneClient ? .note : isOutage ? .error : .warning,
                of: name,
                about: found.site,
                since: found.since,
                found.isOfOneClient
                    ? "One client \(place) is redirected in a loop."
                    : "Most clients \(place) are not served: \(cause).",
                advice: advice,
                evidence: evidence(found)
            )
        }
    }

    private func words(_ found: UnservedVisitors) -> (cause: String, advice: String) {
        let service: String = "the service \(found.service ?? "")"
        return switch found.reason {
        case .badRequest:
            (
                "\(service) returns 400",
                "Check that the application accepts the site's name, or take its last release back."
            )
        case .loop:
            (
                "they are redirected in a loop",
                "If a CDN or proxy is in front, list it in public-trusted-proxy. Check that the "
                    + "application trusts X-Forwarded-Proto, and that a login page has auth: off."
            )
        case .certificate:
            (
                "they reject its certificate",
                "Give public-cert on \(name) a file with the intermediate certificates, and "
                    + "reload. For a CA of your own, add its root to that machine's roots."
            )
        case .proxyHeader:
            (
                "the balancer sends no valid PROXY header",
                "Have the balancer send the header, or remove it from public-proxy-protocol on "
                    + "\(name)."
            )
        case .gaveUp: ("they wait for \(service)", "Find out what it waits for.")
        }
    }

    private func evidence(_ found: UnservedVisitors) -> [String] {
        let addresses: String = ", from \(found.unserved) of the latest \(found.visitors) addresses"
        return ["\(found.requests) requests were not served\(found.visitors > 1 ? addresses : "")."]
    }

    private func first(ofEach key: (UnservedVisitors) -> String?, _ some: [UnservedVisitors])
        -> [UnservedVisitors]
    {
        var seen: Set<String?> = []
        let ordered = some.filter { !$0.isOfOneClient } + some.filter(\.isOfOneClient)
        return ordered.filter { seen.insert(key($0)).inserted }
    }
}
