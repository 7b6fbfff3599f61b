// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Says that nearly none of the last minute's requests of several addresses has succeeded.
///
/// That is only a note: a status code does not say whether it was meant.
package struct UnsuccessfulRequests: Sendable {
    package enum Place: Sendable {
        /// A host, perhaps with a prefix.
        case site(String)
        /// `web1/blue`.
        case instance(String)
    }

    package let service: String
    private let place: Place
    private let successful: Int
    /// Without the redirected ones.
    private let requests: Int

    package init(_ place: Place, of service: String, successful: Int, requests: Int) {
        self.place = place
        self.service = service
        self.successful = successful
        self.requests = requests
    }

    /// The site, or the service of the instance.
    fileprivate var subject: String { if case .site(let site) = place { site } else { service } }

    fileprivate var note: FindingBody {
        let target: String =
            switch place {
            case .site(let site): "for \(site)"
            case .instance(let instance): "to the service \(service) at \(instance)"
            }
        return FindingBody(
            .requestsUnsuccessful,
            about: subject,
            "\(successful == 0 ? "None" : "Only \(successful)") of \(requests) requests \(target) "
                + "succeeded in the last minute.",
            advice: "To see what they got: pingctl requests --failed."
        )
    }
}

extension [UnsuccessfulRequests] {
    /// The notes for what no error or warning about requests explains.
    func notes(beside findings: [FindingBody]) -> [FindingBody] {
        let causes: [FindingCode?] = [
            .serviceDown, .serviceMissing, .serviceHanging, .requestsFailing, .visitorsUnserved,
        ]
        let explained = Set<String?>(
            findings.filter { !$0.isNote && causes.contains($0.kind) }.map(\.subject)
        )
        let rest: Self = filter { explained.isDisjoint(with: [$0.subject, $0.service]) }
        return firstFindings(of: rest, limit: 5, \.note)
    }
}
