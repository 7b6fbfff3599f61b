// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import HTTPClient
import Logging
import Reactor
import ServiceRouting

/// The log lines about this node's instances.
struct InstanceLog {
    let logger: Logger

    func logDenial(of member: String, at service: ServiceName) {
        logger.warning(
            "a member is not allowed to reach a service",
            metadata: ["member": "\(member)", "service": "\(service)"]
        )
    }

    func logMismatch(unusedRules: [String], openServices: [String]) {
        // The rule is mistyped, or its service has not registered yet.
        logger.warning(
            "a rule of --service-allow has no instance, and other services are open to all",
            metadata: [
                "rules": "\(unusedRules.joined(separator: ","))",
                "open": "\(openServices.joined(separator: ","))",
            ]
        )
    }

    func logChanges(from former: InstanceTable, to table: InstanceTable, at now: Instant) {
        for instance in table.all where instance.drain != .removed {
            logChange(from: former[instance.name], to: instance)
        }
        logReplicas(from: former, to: table)
        for instance in former.all where instance.drain != .removed {
            guard table[instance.name].map({ $0.drain == .removed }) ?? true else { continue }
            if let expiry = instance.expiry, expiry <= now {
                logger.warning("registration has expired", metadata: instance.name.metadata())
            } else {
                logger.info("instance is removed", metadata: instance.name.metadata())
            }
        }
    }

    /// Says what a check has changed for one of several replicas, which had the `former` states.
    func logHealth(ofReplicasIn instance: LocalInstance, after former: [ServiceState]) {
        for (replica, old) in zip(instance.serving.replicas, former)
        where former.count > 1 && replica.health.state.isNews(after: old) {
            let health: ServiceInstance.Health = .init(replica.health.state)
            logger.log(
                level: health == .failing ? .warning : .info,
                "address is \(health.rawValue)",
                metadata: instance.name.metadata(
                    address: replica.address?.host,
                    reason: replica.failure
                )
            )
        }
    }

    /// Says which addresses a host name has.
    private func logReplicas(from former: InstanceTable, to table: InstanceTable) {
        func named(_ table: InstanceTable) -> [AnnouncedInstance] {
            table.announced.joined().filter { $0.replica.address != nil }
        }
        var before: [ObjectIdentifier: AnnouncedInstance] = [:]
        for old in named(former) { before[ObjectIdentifier(old.replica.application)] = old }
        for new in named(table) {
            let old = before.removeValue(forKey: ObjectIdentifier(new.replica.application))
            if old?.replica.address != new.replica.address {
                log("service has a new address", of: new)
            }
        }
        for old in before.values where table[old.owner.name]?.drain != .removed {
            log("service has lost an address", of: old)
        }
    }

    private func log(_ message: Logger.Message, of instance: AnnouncedInstance) {
        let definition: InstanceDefinition = instance.owner.serving.definition
        // The names of public servers may have other addresses in each answer.
        let isNoise: Bool =
            definition.address.isSecure || instance.replica.application.place.isLocal
        logger.log(
            level: isNoise ? .debug : .info,
            message,
            metadata: instance.name.metadata(address: instance.replica.address?.host)
        )
    }

    private func logChange(from former: LocalInstance?, to instance: LocalInstance) {
        let name: InstanceName = instance.name
        let definition: InstanceDefinition = instance.serving.definition
        if former == nil, instance.isRegistered {
            logger.info("instance is registered", metadata: name.metadata(address: definition.url))
        } else if let former, former.serving.definition.address != definition.address {
            logger.info(
                "instance has a new address",
                metadata: name.metadata(address: definition.url)
            )
        }
        guard instance.shown != former?.shown ?? .starting, name != .upstream else { return }
        if case .failing = instance.shown {
            logger.warning(
                "service is failing",
                metadata: name.metadata(reason: instance.serving.failure ?? instance.shown.reason)
            )
        } else {
            let reason: String? = instance.replacedBy.map { "The instance \($0) has replaced it." }
            logger.info(
                "service is \(ServiceInstance.Health(instance.shown).rawValue)",
                metadata: name.metadata(reason: reason)
            )
        }
    }

    /// Says that a changed address does not serve.
    func logFailure(ofNext target: InstanceTarget) {
        guard let failure = target.failure else { return }
        logger.warning(
            "the former address serves until the new one passes its check",
            metadata: InstanceName(target.definition).metadata(
                address: target.definition.url,
                reason: failure
            )
        )
    }
}

extension InstanceName {
    func metadata(address: String? = nil, reason: String? = nil) -> Logger.Metadata {
        let values: [String: String?] = [
            "name": service.text, "instance": id == .standard ? nil : id.text, "address": address,
            "reason": reason,
        ]
        return values.compactMapValues { $0.map(Logger.MetadataValue.string) }
    }
}
