// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
package import ServiceRouting
import TextForms

/// Requests that name a service.
extension Problem {
    /// `known` are the names of all services; the sentence names the nearest.
    static func noSuchService(_ name: String, among known: [String]) -> Problem {
        let nearest = NearestName.find(name, among: known.sorted())
        let hint = nearest.map { "; the nearest name is \"\($0)\"" } ?? ""
        return Problem(
            .notFound,
            .unknownService,
            "No member has the service \"\(name)\"\(hint)."
        )
    }

    /// The records of these members have not arrived.
    static func instancesNotKnown(_ service: ServiceName, at members: [String]) -> Problem {
        let named: [String] = Array(members.prefix(Service.namedInstances))
        let detail: String =
            "It is not known which instances the service \"\(service)\" has at "
            + "\(members.inWords); nothing was done."
        return Problem(.serviceUnavailable, .instancesNotKnown, detail, retry: .afterOneSecond)
            .with(\.members, named)
    }

    /// This node's instances exceed a limit, which `reason` names.
    static func notAnnounced(_ reason: String, limit: Int) -> Problem {
        Problem(.conflict, .tooManyInstances, "The node cannot announce that: \(reason).")
            .with(\.limit, limit)
    }

    /// The sentence has the reason of each instance.
    package static func noHealthyInstance(_ service: Service) -> Problem {
        let named = service.instances.prefix(Service.namedInstances)
        let more = service.instances.count - named.count
        let reasons =
            named.map { InstanceBody($0).sentence } + (more > 0 ? ["And \(more) more."] : [])
        let summary = "The service \"\(service.name)\" has no healthy instance; nothing was done."
        let detail = ([summary] + reasons).joined(separator: " ")
        return Problem(.serviceUnavailable, .noHealthyInstance, detail, retry: .afterOneSecond)
            .with(\.members, Array(named).memberNames)
    }

    package static func notProxied(_ service: ServiceName) -> Problem {
        let detail =
            "The service \"\(service)\" does not speak HTTP; use --forward, or an address that "
            + "GET /services/\(service) lists."
        return Problem(.conflict, .serviceNotHttp, detail)
    }

    /// Only other members have the service.
    package static func notOwnService(_ service: Service) -> Problem {
        let members = Array(service.instances.memberNames.prefix(Service.namedInstances))
        let detail =
            "This node has no instance of \"\(service.name)\"; ask the node of the instance: "
            + "\(members.inWords)."
        return Problem(.notFound, .unknownService, detail)
    }

    package static func serviceNotStarted(_ service: ServiceName) -> Problem {
        let detail = "The system gives no thread for the service \(service)."
        return Problem(.serviceUnavailable, .overloaded, detail)
    }
}
