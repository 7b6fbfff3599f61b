// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import JobQueue
import Journal
import Logging
import Reactor
import Synchronization

/// Tells the cluster, the log and the findings what a `JobDriver` has found out about its disk.
final class HolderReporter: Sendable {
    private struct State: Sendable {
        var trouble: String?
        var damage = RecentDamage()
    }

    let whenTroubled = Hook<Void>()
    private let tag: OwnJobTag
    private let directory: HolderDirectory
    private let logger: Logger
    private let state = Mutex(State())
    private let refusals = RepeatedWarning()

    init(_ tag: OwnJobTag, _ directory: HolderDirectory, logger: Logger) {
        self.tag = tag
        self.directory = directory
        self.logger = logger
    }

    var trouble: String? { state.withLock(\.trouble) }

    var recentDamage: Int { state.withLock { $0.damage.count(at: MonotonicClock.now) } }

    @Sendable func tell(_ news: JobDriver.News) {
        switch news {
        case .health(let trouble, let run, let hasJobs, let error):
            // Nobody could take over from the only holder.
            guard trouble == nil || directory.otherHolders > 0 else { return }
            announce(trouble, run: run, hasJobs: hasJobs, error: error)
        case .damage(let id, let queue):
            guard state.withLock({ $0.damage.note(at: MonotonicClock.now) }) else { return }
            logger.warning(
                "a job is damaged on this disk, and is fetched from another holder if one has it",
                metadata: ["queue": "\(queue)", "id": "\(id.jobText)"]
            )
        case .diskIsFull:
            guard refusals.isDue("disk") else { break }
            logger.warning("jobs are refused, because the disk is full")
        }
        whenTroubled(())
    }

    private func announce(
        _ trouble: DiskHealth.Trouble?,
        run: UInt64,
        hasJobs: Bool,
        error: JournalError?
    ) {
        let words: String? =
            switch trouble {
            case .hangs: "hangs"
            case .slow: "is very slow"
            case .fails: "cannot be written"
            case .full: "is full"
            case nil: nil
            }
        let former: String? = state.withLock { exchange(&$0.trouble, with: words) }
        if let words {
            logger.warning(
                "jobs cannot be stored, so other members hold the queues",
                metadata: ["reason": "\(error.map { "\($0)" } ?? "the disk \(words)")"]
            )
        } else if former != nil {
            logger.info("jobs can be stored again")
        }
        // A node that has left refuses the change, and needs none.
        try? tag.change { state in
            state.run = run
            state.failing = trouble.map {
                $0 == .full || $0 == .fails && !hasJobs ? .draining : .stopped
            }
        }
    }
}

extension JobDriver {
    /// What the node must tell the cluster, or its operator.
    enum News: Sendable {
        /// The node has another trouble or run; `error` is why its disk fails.
        case health(DiskHealth.Trouble?, run: UInt64, hasJobs: Bool, error: JournalError?)
        case damage(Job.ID, queue: String)
        /// A job was refused for lack of room.
        case diskIsFull
    }
}
