// SPDX-License-Identifier: Apache-2.0

import Determinism
import ServiceRouting

/// The services that have lost an registered instance, because it crashed or was not renewed.
///
/// Such an instance is in no list any more, so its loss would otherwise look like health.
struct ExpiredInstances: Sendable {
    private static let memory: Duration = .seconds(600)
    private static let limit: Int = 64

    private var latest: [ServiceName: (id: InstanceID, at: Instant)] = [:]

    /// Ignores a drained instance, and one whose successor has come since its last renewal.
    mutating func note(_ instance: LocalInstance, among others: [LocalInstance], at now: Instant) {
        guard instance.drain == nil, let renewal = instance.registered?.last,
            !others.contains(where: { ($0.registered?.first ?? renewal) > renewal })
        else { return }
        latest = latest.filter { now < $0.value.at + Self.memory }
        if latest.count < Self.limit { latest[instance.name.service] = (instance.name.id, now) }
    }

    mutating func forget(_ service: ServiceName) { latest[service] = nil }

    /// The id of the last such instance, by the name of its service.
    func recent(at now: Instant) -> [String: String] {
        var ids: [String: String] = [:]
        for (service, loss) in latest where now < loss.at + Self.memory {
            ids[service.text] = loss.id.text
        }
        return ids
    }
}
