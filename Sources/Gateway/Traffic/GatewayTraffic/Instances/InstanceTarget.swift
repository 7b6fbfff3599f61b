// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTPClient
import Reactor
import ServiceRouting

/// One server of an instance's address: its application, its check, and what the check has found.
///
/// An IP address has one. A host name has one for each slot of its `AddressSlots`.
struct InstanceReplica: Sendable {
    let slot: Int
    /// The first has its instance's id, and the others have this number behind that id.
    var number: Int
    /// `nil` unless the address is a host name that has resolved.
    var address: SocketAddress?
    var application: Application
    /// `nil` for `--upstream` while it serves.
    var check: (any InstanceCheck)?
    var health = CheckedHealth()
    /// The last result of `check`.
    var result: CheckResult?
    /// When `health` began, in seconds since 1970.
    var since: Int64 = UnixTime.now.seconds

    /// Whether the application is healthy by the present check, and not only by an earlier one.
    var isConfirmed: Bool { health.state == .healthy && result != nil && failure == nil }

    /// Why the last check has failed, as a sentence.
    var failure: String? {
        switch result {
        case .failed(_, let sentence), .turnedAway(let sentence): sentence
        case .passed, nil: nil
        }
    }

    /// Takes a result; returns whether anything is different now.
    fileprivate mutating func note(_ result: CheckResult, isStartup: Bool, at now: Instant) -> Bool
    {
        let former: (result: CheckResult?, state: ServiceState) = (self.result, health.state)
        self.result = result
        switch result {
        case .passed:
            application.responded(at: now)
            health.add(nil)
        case _ where health.state == .starting && isStartup: break
        case .turnedAway: health.add(.refused, wasConnected: true)
        case .failed(.timeout, _) where application.isBusy: health.add(.busy)
        case .failed(let failure, _): health.add(failure)
        }
        if health.state.isNews(after: former.state) { since = UnixTime.now.seconds }
        return former != (result, health.state)
    }
}

/// One address of an instance, as the settings or a registration have it, with its servers.
struct InstanceTarget: Sendable {
    var definition: InstanceDefinition
    /// `nil` for an instance of the settings.
    var registration: Registration?
    /// Never empty: a name without an address keeps one, whose check says so.
    var replicas: [InstanceReplica]
    var nameTrouble: ServiceOffer.NameTrouble?
    /// Failed checks before this time only mean that the application is still starting.
    var startupEnd: Instant = .origin
    /// Whether the node has restarted since the registration, so that the application may be old.
    ///
    /// Such an application is starting only while it takes no connections, as after a reboot.
    /// Otherwise each restart of the node would hide for a minute that the application hangs.
    var isRestored: Bool = false

    /// The replica that is nearest to serving, which stands for all.
    var best: InstanceReplica {
        let states: [ServiceState] = [.healthy, .failing(.busy), .starting]
        return replicas.first(where: \.isConfirmed)
            ?? states.lazy.compactMap { state in replicas.first { $0.health.state == state } }.first
            ?? replicas[0]
    }

    var state: ServiceState { best.health.state }
    var isConfirmed: Bool { best.isConfirmed }
    var failure: String? { best.failure }
    var applications: [Application] { replicas.map(\.application) }

    /// Gives a result to the replica that `matches`; returns whether anything is different now.
    mutating func note(
        _ result: CheckResult,
        at now: Instant,
        where matches: (InstanceReplica) -> Bool
    )
        -> Bool
    {
        guard let index = replicas.firstIndex(where: matches) else { return false }
        let mayBeStarting: Bool =
            switch result {
            case .failed(.refused, _), .turnedAway: true
            case .failed, .passed: !isRestored
            }
        return replicas[index].note(result, isStartup: now < startupEnd && mayBeStarting, at: now)
    }

    mutating func endChecks() { for index in replicas.indices { replicas[index].check = nil } }

    /// Has only a later check make the replicas healthy.
    mutating func forgetHealth() {
        for index in replicas.indices {
            replicas[index].health = CheckedHealth()
            replicas[index].since = UnixTime.now.seconds
        }
    }
}

extension ServiceState {
    /// Whether `since` begins anew; another reason of a failure is the same failure.
    func isNews(after former: ServiceState) -> Bool {
        switch (former, self) {
        case (self, _), (.failing, .failing): false
        default: true
        }
    }
}
