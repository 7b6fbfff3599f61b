// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import ServiceRouting

/// The services that have lost a registered instance, because it crashed, was not renewed, or was
/// stopped by its supervisor.
///
/// Such an instance is in no list any more, so its loss would otherwise look like health. Losses
/// count by service, because each start has a new id.
struct ExpiredInstances: Sendable {
    private static let memory: Duration = .seconds(600)
    private static let limit: Int = 64
    /// Stops that are kept, the newest ones; they must fit into the node's tags.
    private static let stopLimit: Int = 4

    struct Loss: Equatable, Sendable {
        let id: InstanceID
        let at: Instant
        /// The same time in seconds since 1970, for the journal.
        var unixSeconds: Int64 = WallClock.microseconds / 1_000_000
    }

    /// The last loss of each service that has had no new instance here since.
    private(set) var latest: [ServiceName: Loss] = [:]
    /// When each service was stopped that has had no instance here since, in seconds since 1970.
    private(set) var stops: [ServiceName: Int64] = [:]
    private var times: [ServiceName: [Instant]] = [:]

    /// Ignores a drained instance, and one whose successor has come since its last renewal.
    mutating func note(_ instance: LocalInstance, among others: [LocalInstance], at now: Instant) {
        guard instance.drain == nil, let renewal = instance.registered?.last,
            !others.contains(where: { ($0.registered?.first ?? renewal) > renewal })
        else { return }
        let service = instance.name.service
        latest[service] = Loss(id: instance.name.id, at: now)
        if latest.count > Self.limit, let oldest = latest.min(by: { $0.value.at < $1.value.at }) {
            latest[oldest.key] = nil
        }
        times = recent(at: now)
        guard times[service] != nil || times.count < Self.limit else { return }
        times[service] = (times[service, default: []] + [now]).suffix(Self.limit)
    }

    mutating func noteStop(of service: ServiceName, at seconds: Int64) {
        stops[service] = seconds
        guard stops.count > Self.stopLimit, let oldest = stops.min(by: { $0.value < $1.value })
        else { return }
        stops[oldest.key] = nil
    }

    /// Takes a loss from before the node's start.
    mutating func restore(_ name: InstanceName, lostAt seconds: Int64, at now: Instant) {
        let age = Duration.seconds(max(0, WallClock.microseconds / 1_000_000 - seconds))
        let time = now + (.zero - min(age, Self.memory))
        latest[name.service] = Loss(id: name.id, at: time, unixSeconds: seconds)
    }

    /// A new instance has come; the service's losses still count.
    mutating func forget(_ service: ServiceName) {
        latest[service] = nil
        stops[service] = nil
    }

    /// Returns whether there was a loss or a stop to forget.
    mutating func retire(_ service: ServiceName) -> Bool {
        times[service] = nil
        defer { forget(service) }
        return latest[service] != nil || stops[service] != nil
    }

    /// Forgets the old losses, except those of services that are still without an instance.
    mutating func age(to now: Instant, isEmpty: (ServiceName) -> Bool) {
        latest = latest.filter { now < $1.at + Self.memory || isEmpty($0) }
    }

    /// The id of the last lost instance of each service.
    var ids: [ServiceName: InstanceID] { latest.mapValues(\.id) }

    /// The times of the losses in the last ten minutes.
    func recent(at now: Instant) -> [ServiceName: [Instant]] {
        times.mapValues { $0.filter { now < $0 + Self.memory } }.filter { !$1.isEmpty }
    }
}
