// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
import TextForms

/// What is known of job queues, and of the members that store them.
package struct QueueFacts: Sendable {
    /// A member that stores jobs, and has lately gone or come.
    package typealias Change = (member: String, isAway: Bool, age: Duration)

    /// How long a holder may be away before its jobs get another second disk.
    package static let restartTime: Duration = .seconds(60)
    /// The same, with time for making the copies.
    package static let repairTime: Duration = restartTime + .seconds(30)
    /// How long a due job may lie while none runs: a worker needs a moment between two leases.
    private static let handOutSeconds: Int = 2

    /// A queue without `limitBytes` lacks the answer of its first holder, which knows the workers.
    package var queues: [QueueBody] = []
    /// The members that hold queues.
    package var holding: [String] = []
    /// The queues whose first holder is so new that their workers may not have reached it.
    package var moved: Set<String> = []
    /// The living members that would hold queues, but are drained.
    package var drained: [String] = []
    /// The living members that were asked for their jobs in vain.
    package var silent: [String] = []
    /// The members that have stopped with jobs on their disks; dead members have their own finding.
    package var stopped: [(member: String, age: Duration)] = []
    /// The members that are dead or have stopped, and may have jobs on their disks.
    package var absent: [String] = []
    package var changes: [Change] = []
    /// Whether the cluster has no second disk for jobs, not even a stopped or a drained one.
    package var hasOneDisk: Bool = false
    /// Whether only this node has counted, and so leaves each queue to its first holder.
    package var isOwnPart: Bool = false
    /// How old the counts are.
    package var age: Duration = .zero

    package init() {}

    var promises: [PromiseCheck] {
        var all: [PromiseCheck] = uncounted
        for queue in queues {
            let (observation, seen) = observe(queue)
            if isOwnPart, queue.limitBytes == nil, observation == .unknown { continue }
            let members: [String] = observation == .holds ? [] : queue.holders + absent
            all.append(PromiseCheck(.queue, queue.name, observation, seen).depending(on: members))
        }
        return all.map { $0.aged(age) }
    }

    /// `nil` if that is not known.
    func hasWorkers(_ queue: QueueBody) -> Bool? {
        guard queue.limitBytes != nil else { return nil }
        // After a takeover, the new holder knows a lease before it knows the worker.
        if queue.workers > 0 || queue.running > 0 { return true }
        return moved.contains(queue.name) ? nil : false
    }

    private var uncounted: [PromiseCheck] {
        var all: [PromiseCheck] = []
        if !absent.isEmpty {
            let seen: String = "The jobs at \(absent.sorted().inWords) cannot be counted."
            all.append(PromiseCheck(.queue, nil, .fails, seen).depending(on: absent))
        }
        if !silent.isEmpty {
            let seen: String = "The jobs at \(silent.sorted().inWords) could not be counted."
            all.append(PromiseCheck(.queue, nil, .unknown, seen))
        }
        return all
    }

    private func observe(_ queue: QueueBody) -> (PromiseCheck.Observation, String) {
        let name: String = queue.name
        if queue.onOneDisk > 0, !hasOneDisk {
            return (.fails, "Jobs of the queue \(name) are on only one disk.")
        }
        if queue.damaged != nil {
            return (.fails, "Copies of jobs of the queue \(name) are damaged.")
        }
        if let gap = uncounted.first { return (.unknown, gap.seen) }
        guard queue.limitBytes != nil else {
            return (.unknown, "The first holder of the queue \(name) has not counted its jobs.")
        }
        if queue.waiting > 0, queue.running == 0, !queue.isPaused,
            queue.oldestSeconds ?? 0 >= queue.maxWaitSeconds ?? Self.handOutSeconds
        {
            return (.fails, "Jobs of the queue \(name) are due, and no worker takes them.")
        }
        let jobs: Int = queue.waiting + queue.running + queue.delayed
        let disks: String = hasOneDisk ? " on the only disk" : " on two disks"
        return (
            .holds,
            "\(name) \(queue.isPaused ? "is paused, and " : "")has \(counted(jobs, "job", "jobs"))"
                + "\(jobs == 0 ? "" : disks), and \(counted(queue.workers, "worker", "workers"))."
        )
    }
}
