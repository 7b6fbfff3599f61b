// SPDX-License-Identifier: Apache-2.0

import Determinism
import Findings
import MemberTraits
import ServiceRouting

/// The ways in which an instance goes; `InstanceTable` removes none without one.
enum InstanceExit: Equatable, Sendable {
    /// An operator, a deploy or the settings have removed it. Only this is no loss.
    case removal
    /// Its supervisor has stopped it, and it is expected back.
    case stop(hasServed: Bool)
    case crash(hasServed: Bool)
    /// Its registration was not renewed.
    case expiry
    /// The settings of a reload or a restart no longer allow its registration.
    case refusal
    /// The node has returned with an empty disk; only other members remember the instance.
    case lostDisk

    /// Whether it is a warning at once, since no one has planned it.
    var isCrash: Bool {
        switch self {
        case .crash, .expiry, .refusal: true
        case .removal, .stop, .lostDisk: false
        }
    }

    /// Whether it is a loss even if this node has never seen the instance healthy.
    var hasServed: Bool {
        switch self {
        case .stop(let hasServed), .crash(let hasServed): hasServed
        case .removal, .expiry, .refusal, .lostDisk: true
        }
    }
}

/// The services that have lost an instance at this node, by a crash or by a stop.
///
/// A lost instance is in no list any more, so its loss would look like health. Only two things end
/// a loss: an instance of the service becomes healthy here, or the operator retires the service.
/// Time does not, and neither does a new registration. For example, a supervisor starts a broken
/// shop every two seconds. If each start ended the loss, all would be well between the starts, and
/// a rolling update would go on to the last healthy host.
///
/// Losses count by service, because each start has a new id.
struct InstanceLosses: Sendable {
    /// How an instance has ended without being removed on purpose.
    enum Ending: Equatable, Sendable {
        /// Its supervisor has stopped it, and it is expected back.
        case stop
        /// Its command has failed, or its registration has expired.
        case crash(InstanceID)
    }

    struct Loss: Equatable, Sendable {
        let ending: Ending
        /// Seconds since 1970.
        let time: Int64
    }

    /// How long a crash counts towards `service-crashing`.
    private static let crashMemory: Duration = .seconds(600)
    /// Services with a loss, and with crashes; above it the oldest loss goes.
    private static let serviceLimit: Int = 1_000
    /// Crashes that are counted for one service.
    private static let crashLimit: Int = 64

    private(set) var byService: [ServiceName: Loss] = [:]
    private var crashes: [ServiceName: [(at: Instant, hadServed: Bool)]] = [:]

    /// The losses as the findings and the node's tag have them.
    var facts: [String: ServiceLoss] {
        byService.reduce(into: [:]) {
            $0[$1.key.text] = ServiceLoss(at: $1.value.time, isCrash: $1.value.ending != .stop)
        }
    }

    /// The id of the crashed instance of each service.
    var crashed: [ServiceName: InstanceID] {
        byService.compactMapValues { if case .crash(let id) = $0.ending { id } else { nil } }
    }

    /// Notes a loss; a later stop does not make a crash harmless.
    mutating func add(_ loss: Loss, of service: ServiceName) {
        guard loss.ending != .stop || byService[service] == nil else { return }
        byService[service] = loss
        guard byService.count > Self.serviceLimit,
            let oldest = byService.min(by: { $0.value.time < $1.value.time })
        else { return }
        byService[oldest.key] = nil
    }

    /// Counts a crash, or without `hadServed` a start that has failed.
    mutating func countCrash(of service: ServiceName, hadServed: Bool, at now: Instant) {
        crashes = crashes.mapValues { $0.filter { now < $0.at + Self.crashMemory } }
            .filter { !$1.isEmpty }
        guard crashes[service] != nil || crashes.count < Self.serviceLimit else { return }
        crashes[service] =
            (crashes[service, default: []] + [(now, hadServed)]).suffix(Self.crashLimit)
    }

    /// An instance has become healthy; the crashes of earlier ones that had served still count.
    mutating func noteHealth(of service: ServiceName) {
        byService[service] = nil
        crashes[service]?.removeAll { !$0.hadServed }
    }

    /// Returns whether there was anything to forget.
    mutating func retire(_ service: ServiceName) -> Bool {
        let hasFailedToStart: Bool =
            crashes.removeValue(forKey: service)?.contains { !$0.hadServed } == true
        return byService.removeValue(forKey: service) != nil || hasFailedToStart
    }

    /// The times of the crashes and failed starts in the last ten minutes.
    func recentCrashes(at now: Instant) -> [ServiceName: [Instant]] {
        crashes.mapValues { $0.map(\.at).filter { now < $0 + Self.crashMemory } }
            .filter { !$1.isEmpty }
    }
}
