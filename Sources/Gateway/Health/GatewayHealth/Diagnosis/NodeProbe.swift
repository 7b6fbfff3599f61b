// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import GatewayRequests
import Memberlist
import Reactor
import Synchronization
import TextForms

/// Asks the node's gossip thread for its report, and keeps the latest for a time when it is late.
final class NodeProbe: Sendable {
    /// A report, and its age if the thread has not made a new one in time.
    typealias Answer = (report: NodeReport, age: Duration?)

    private let access: NodeAccess
    private let latest = Mutex<(report: NodeReport, at: Instant)?>(nil)
    /// Whether the machine has ever had the advertised address; behind NAT it never has.
    private let hasHadAdvertised = Atomic<Bool>(false)

    init(_ access: NodeAccess) { self.access = access }

    /// Gets a first report, while the machine still has the address with which the node started.
    func start() {
        access.report { [self] report in
            guard let report else { return }
            keep(report)
            _ = lostAddress(in: report)
        }
    }

    func ask() async throws(Problem) -> Answer {
        let start: Instant = MonotonicClock.now
        let isRunning: Bool? = await Waiter.value(within: Deadline.nodeTimeout) { finish in
            access.report { [self] report in
                if let report { keep(report) }
                finish(report != nil)
            }
        }
        if isRunning == false { throw .nodeStopped }
        // On a busy host, this task may wake up late although the report came in time.
        guard let (report, time) = latest.withLock({ $0 }) else { throw .nodeNotReached }
        return (report, time >= start ? nil : MonotonicClock.now - time)
    }

    private func keep(_ report: NodeReport) {
        latest.withLock { $0 = (report, MonotonicClock.now) }
    }

    /// The host at which the node listens or which it announces, if the machine has lost it.
    func lostAddress(in report: NodeReport) -> String? {
        if Self.isOfThisMachine(report.boundAddress) == false {
            return HostPort(authority: report.boundAddress).host
        }
        guard Self.isOfThisMachine(report.advertisedAddress) == false else {
            hasHadAdvertised.store(true, ordering: .relaxed)
            return nil
        }
        guard hasHadAdvertised.load(ordering: .relaxed) else { return nil }
        return HostPort(authority: report.advertisedAddress).host
    }

    /// `nil` for a wildcard.
    private static func isOfThisMachine(_ authority: String) -> Bool? {
        let host: String = HostPort(authority: authority).host.filter { $0 != "[" && $0 != "]" }
        guard let address = SocketAddress(literal: host, port: 0), !address.isWildcard else {
            return nil
        }
        return address.isOfThisMachine
    }
}
