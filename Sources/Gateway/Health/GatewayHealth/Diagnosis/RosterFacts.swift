// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import GatewayCluster
import Memberlist
import ServiceRouting
import TextForms

/// Turns the roster and its services into facts, for a node and for an observer.
extension MemberSnapshot {
    func facts(ownLosses: [String: ServiceLoss] = [:]) -> [MemberFacts] {
        members.map { member in
            var facts = MemberFacts(member, isLocal: isLocal(member))
            if isLocal(member) { facts.tags.lostServices = ownLosses }
            return facts
        }
    }
}

extension MemberFacts {
    /// A member that has crashed is dead, whatever Serf calls it.
    init(_ member: Member, isLocal: Bool = false) {
        let state: State =
            switch member.state {
            case .alive: .alive
            case .suspect: .suspect
            case .dead: .dead
            case .left: member.hasCrashed ? .dead : .left
            }
        self.init(member.name, at: member.address, state, since: member.sinceUnixMilliseconds)
        isCalledLeft = member.hasCrashed
        if !isLocal { program = { member.program } }
        tags = member.parsedTags.duties
    }
}

extension RefusedReturns {
    /// Finds the members that had left before the latest unreadable stream from their machine.
    init(_ hosts: [MismatchedHost], _ roster: MemberSnapshot, at now: Int64) {
        self.init()
        guard !hosts.isEmpty else { return }
        let byHost: [String: [MismatchedHost]] = Dictionary(grouping: hosts) {
            HostPort(authority: $0.source).host
        }
        for member in roster.members where member.state == .left {
            guard otherKey.count + otherLabel.count < Self.limit,
                let host = byHost[HostPort(authority: member.address).host]?.first,
                host.age < .milliseconds(now - member.sinceUnixMilliseconds)
            else { continue }
            if host.isLabel { otherLabel.append(member.name) } else { otherKey.append(member.name) }
        }
    }
}

extension ServiceCatalog {
    var facts: Collected<[ServiceFacts]> {
        guard isComplete else {
            return .unknown("Services are not judged while members may be missing.")
        }
        return .known(
            services.map { service in
                var facts = ServiceFacts(service.name.text, service.instances.map(\.facts))
                facts.mayHaveMore = mayHide(service.name)
                return facts
            }
        )
    }

    var missingRecords: MissingRecords {
        var missing = MissingRecords()
        for services in behind {
            let name: String = services.member.name
            switch services.held.fault {
            case .malformed: missing.malformed.append(name)
            case .noRoom: missing.withoutRoom.append(name)
            case nil where !fetchesRecords: missing.notFetched.append(name)
            case nil, .late: missing.awaited.append(name)
            }
        }
        return missing
    }
}

extension ServiceInstance {
    fileprivate var facts: ServiceFacts.Instance {
        let judged: ServiceFacts.Health =
            switch health {
            case .healthy: .healthy
            case .failing: .failing
            case .starting, .draining: .paused
            case .suspect, .dead: .absent
            case .left: .left
            case .unknown: .unknown
            }
        var facts = ServiceFacts.Instance(
            at: member.name,
            judged,
            since: sinceUnixMilliseconds,
            evidence: judged == .healthy ? "" : InstanceBody(self).sentence
        )
        facts.id = offer.id?.text
        facts.isRedirected = offer.isRedirected
        facts.isOutdated = offer.isOutdated
        facts.isStarting = health == .starting
        return facts
    }
}
