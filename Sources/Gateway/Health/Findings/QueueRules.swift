// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import MemberTraits
import TextForms

/// Finds the queues whose jobs are not getting done, or are not safe.
struct QueueRules {
    /// Seconds for which a job may wait while its queue has no worker.
    private static let workerTime: Int = 60
    /// The same with workers; a shorter backlog is what a queue is for.
    private static let backlogTime: Int = 15 * 60

    let facts: QueueFacts

    var findings: [FindingBody] {
        let ofQueues = [
            withoutWorker, behind, paused, failing, damaged, filling, onOneDisk, deadLetters,
        ]
        return withoutHolder + stoppedHolders + ofQueues.flatMap { $0 }
    }

    /// The finding of a node that would hold queues, if other members knew of its disk.
    static func unannounced(_ node: NodeFacts) -> [FindingBody] {
        guard node.lacksRoomForJobTag else { return [] }
        return [
            FindingBody(
                .holderUnannounced,
                of: node.name,
                "\(node.name) holds no job queues, because its tags leave no room for pingd.jobs.",
                advice: "Shorten its tags, or start it with --no-jobs."
            )
        ]
    }

    /// The findings of a holder about its own disk.
    static func ofDisk(_ node: NodeFacts) -> [FindingBody] {
        var findings: [FindingBody] = []
        if let trouble = node.jobDiskTrouble {
            findings.append(
                FindingBody(
                    .holderSick,
                    of: node.name,
                    "\(node.name) has left its job queues to other members, because its disk "
                        + "\(trouble).",
                    advice:
                        "Check the disk of its --data-dir, or make room there. It then takes the "
                        + "queues back within ten minutes."
                )
            )
        }
        if node.damagedJobs > 0 {
            findings.append(
                FindingBody(
                    .jobsDamaged,
                    of: node.name,
                    "The disk of \(node.name) has damaged "
                        + "\(counted(node.damagedJobs, "job", "jobs")).",
                    advice:
                        "Check that disk and the host's memory; the log names the jobs. Those "
                        + "that have another copy are repaired from it."
                )
            )
        }
        return findings
    }

    static func overdueJobs(_ node: NodeFacts) -> [FindingBody] {
        firstFindings(of: node.overdueJobs) { queue, id, worker, time in
            FindingBody(
                .jobOverdue,
                about: queue,
                "A job of the queue \(queue) has run for \(roughly(time)), and may hang.",
                advice: "If it hangs, restart its worker, and limit the time of a job, as pingctl "
                    + "consume --kill-after does. If jobs take that long, allow it: pingctl queues "
                    + "settings \(queue) --max-wait DURATION.",
                evidence: ["The job is \(id)\(worker.map { ", at the worker \($0)" } ?? "")."]
            )
        }
    }

    static func shortLeases(_ node: NodeFacts) -> [FindingBody] {
        firstFindings(of: node.lateAcknowledgements) { queue, late, all in
            FindingBody(
                .leaseTooShort,
                about: queue,
                "Jobs of the queue \(queue) often outlast their lease, so they may run twice.",
                advice: "Have the workers extend their leases, or set a longer one: pingctl queues "
                    + "settings \(queue) --lease DURATION.",
                evidence: [
                    "At \(node.name), \(late) of the latest \(all) acknowledgements came too late."
                ]
            )
        }
    }

    /// A holder cannot tell a worker that hangs from a job that is longer than all before.
    static func standstills(_ node: NodeFacts) -> [String] {
        let named = Set<String>(node.overdueJobs.map(\.queue))
        return node.standstills.filter { !named.contains($0.queue) }.prefix(3).map { queue, time in
            "The workers of the queue \(queue) may hang: jobs wait, and none has begun or ended "
                + "for \(roughly(time))."
        }
    }

    // MARK: Work

    /// The queues whose first job has waited for that long or for `maxWait`, the longest first.
    private func waiting(for seconds: Int, hasWorkers: Bool) -> [QueueBody] {
        facts.queues.filter { queue in
            facts.hasWorkers(queue) == hasWorkers && !queue.isPaused
                && queue.oldestSeconds ?? 0 >= queue.maxWaitSeconds ?? seconds
        }
        .sorted { $0.oldestSeconds ?? 0 > $1.oldestSeconds ?? 0 }
    }

    private var withoutWorker: [FindingBody] {
        firstFindings(of: waiting(for: Self.workerTime, hasWorkers: false)) { queue in
            FindingBody(
                .queueWithoutWorker,
                about: queue.name,
                "The queue \(queue.name) has no worker, and \(Self.backlog(of: queue)).",
                advice: "Start a worker: pingctl consume --queue \(queue.name) -- COMMAND. If a "
                    + "timer starts one, allow a longer wait: pingctl queues settings "
                    + "\(queue.name) --max-wait DURATION. If the jobs are no longer needed, delete "
                    + "them: pingctl queues purge \(queue.name).",
                evidence: queue.settings?.maxWait.map { ["Its setting maxWait is \($0)."] } ?? []
            )
        }
    }

    private var behind: [FindingBody] {
        firstFindings(of: waiting(for: Self.backlogTime, hasWorkers: true)) { queue in
            FindingBody(
                .queueBehind,
                about: queue.name,
                "The workers of the queue \(queue.name) are behind: \(Self.backlog(of: queue)).",
                advice: "See whether the jobs get fewer: pingctl queues \(queue.name). If not, "
                    + "look for workers that hang, or start more: pingctl consume --queue "
                    + "\(queue.name) -- COMMAND.",
                evidence: [
                    "It has \(counted(queue.workers, "worker", "workers")) and "
                        + "\(counted(queue.running, "running job", "running jobs"))."
                ]
            )
        }
    }

    /// A reminder, until a job has waited for longer than the queue allows.
    private var paused: [FindingBody] {
        let all: [FindingBody] = facts.queues.filter(\.isPaused).map { queue in
            let isLate: Bool =
                queue.waiting > 0 && queue.oldestSeconds ?? 0 >= queue.maxWaitSeconds ?? .max
            return FindingBody(
                .queuePaused,
                as: isLate ? .warning : nil,
                about: queue.name,
                "The queue \(queue.name) is paused"
                    + (queue.waiting > 0 ? ", and \(Self.backlog(of: queue))." : "."),
                advice: "To end the pause: pingctl queues unpause \(queue.name).",
                evidence: queue.settings?.maxWait.map { ["Its setting maxWait is \($0)."] } ?? []
            )
        }
        return firstFindings(of: all.bySeverity) { $0 }
    }

    private var failing: [FindingBody] {
        firstFindings(of: facts.queues.filter { $0.failing > 0 }) { queue in
            FindingBody(
                .jobsFailing,
                about: queue.name,
                "In the queue \(queue.name), \(counted(queue.failing, "job has", "jobs have")) "
                    + "failed three times or more.",
                advice:
                    "Fix the cause; the jobs are tried again until they become dead letters. To "
                    + "see their errors: pingctl queues jobs \(queue.name)."
            )
        }
    }

    private var damaged: [FindingBody] {
        firstFindings(of: facts.queues.filter { $0.damaged != nil }) { queue in
            FindingBody(
                .jobsDamaged,
                about: queue.name,
                "The queue \(queue.name) has "
                    + "\(counted(queue.damaged ?? 0, "damaged copy", "damaged copies")) of jobs.",
                advice:
                    "Start holders that are away. A job without a good copy never runs; to find "
                    + "it: pingctl queues jobs \(queue.name) --state damaged."
            )
        }
    }

    private var deadLetters: [FindingBody] {
        firstFindings(of: facts.queues.filter { $0.dead > 0 }) { queue in
            FindingBody(
                .jobsDead,
                about: queue.name,
                "The queue \(queue.name) has \(counted(queue.dead, "dead letter", "dead letters"))"
                    + ": jobs that have been given up.",
                advice: "See pingctl queues dead \(queue.name). Give them back with pingctl queues "
                    + "retry \(queue.name) --all, or delete them with pingctl queues discard "
                    + "\(queue.name) --all."
            )
        }
    }

    private static func backlog(of queue: QueueBody) -> String {
        let time = roughly(.seconds(queue.oldestSeconds ?? 0))
        return queue.waiting == 1
            ? "1 job has waited for \(time)"
            : "\(queue.waiting) jobs have waited for up to \(time)"
    }

    // MARK: Storage

    private var filling: [FindingBody] {
        let shares: [(queue: QueueBody, share: Double)] = facts.queues.compactMap { queue in
            queue.limitBytes.map { (queue, Double(queue.bytes) / Double(max(1, $0))) }
        }
        return firstFindings(of: shares.filter { $0.share > 0.8 }) { queue, share in
            let first =
                queue.dead > queue.waiting
                ? "Retry or discard its dead letters: pingctl queues dead \(queue.name)."
                : "Start more workers: pingctl consume --queue \(queue.name) -- COMMAND."
            return FindingBody(
                .queueFilling,
                about: queue.name,
                "The queue \(queue.name) is \(Int(min(share, 1) * 100)) % full; a full queue "
                    + "rejects jobs.",
                advice: "\(first) Or raise --queue-bytes at \(queue.holders.inWords)."
            )
        }
    }

    /// The members whose restart or arrival explains that copies are missing for the moment.
    private var restarting: [String] {
        let hasTwo: Bool = facts.holding.count > 1
        let changes = facts.changes.filter { change in
            hasTwo
                ? change.age < QueueFacts.repairTime
                : change.isAway && change.age < QueueFacts.restartTime
        }
        // Members that have merely started lately are not what is missing then.
        let away = changes.filter(\.isAway)
        return (away.isEmpty ? changes : away).map(\.member).sorted()
    }

    private var onOneDisk: [FindingBody] {
        let restarting: [String] = restarting
        return firstFindings(of: facts.queues.filter { $0.onOneDisk > 0 }) { queue in
            let advice =
                if !restarting.isEmpty {
                    "Wait for \(restarting.inWords). To see when the copies are made: "
                        + "pingctl queues."
                } else if facts.holding.count > 1 {
                    "See whether they get fewer: pingctl queues. If not, check the disks and links "
                        + "of \(queue.holders.inWords): pingctl doctor."
                } else {
                    addingHolder
                }
            return FindingBody(
                .jobsOnOneDisk,
                as: restarting.isEmpty && !facts.hasOneDisk ? nil : .note,
                about: queue.name,
                "The queue \(queue.name) has \(counted(queue.onOneDisk, "job", "jobs")) on only "
                    + "one disk.",
                advice: advice,
                evidence: facts.holding.count == 1 ? ["Only \(facts.holding[0]) holds queues."] : []
            )
        }
    }

    // MARK: Holders

    private var addingHolder: String {
        guard let drained = facts.drained.first else {
            return "Start another node with --data-dir."
        }
        return
            "On \(drained), run pingctl queues resume, or make room if its disk is full; or start "
            + "another node with --data-dir."
    }

    private var withoutHolder: [FindingBody] {
        guard facts.holding.isEmpty, !facts.queues.isEmpty else { return [] }
        return [
            FindingBody(
                .noHolder,
                "No member holds queues, so new jobs for \(facts.queues.map(\.name).inWords) are "
                    + "refused.",
                advice: addingHolder
            )
        ]
    }

    private var stoppedHolders: [FindingBody] {
        firstFindings(of: facts.stopped) { member, age in
            let mayBeRestarting: Bool = age < QueueFacts.restartTime && !facts.holding.isEmpty
            return FindingBody(
                .holderAway,
                as: mayBeRestarting ? .note : nil,
                of: member,
                "\(member) has stopped serving the jobs on its disk. Those without another copy "
                    + "cannot run or be counted.",
                advice: "Start it again; if it runs, check its disk: pingctl doctor. If it is gone "
                    + "permanently, \(forgetting(member)).",
                evidence: facts.holding.isEmpty ? ["No other member holds queues."] : []
            )
        }
    }
}
