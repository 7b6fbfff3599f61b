// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
package import GatewayRequests
import JobQueue
import JobStorage
import Journal
import Logging
import Reactor
import Synchronization

/// Moves the dead letters on this node's disk to the queue that their settings name.
///
/// The two queues may have other holders, so no transaction can move a letter. The mover adds it
/// to the target as a sender does, and only then discards it as an operator does. For example, if
/// the node dies in between, the second holder still has the letter and adds it again. The
/// idempotency key then makes the target store nothing.
final class DeadLetterMover: Sendable {
    private struct State: Sendable {
        /// See `JobTally.redirected`.
        var wanted: Set<String> = []
        var running: Set<String> = []
        /// Why the letters of a queue stay, so that each reason is logged once.
        var reasons: [String: String] = [:]
        var isStopped: Bool = false
    }

    /// The queues whose letters move at the same time; each holds one page in memory.
    private static let queueLimit: Int = 16
    /// The time between two passes through a queue's letters, and the same after a failure.
    private static let pause: Duration = .milliseconds(250)
    private static let failurePause: Duration = QueueBudget.step

    private let driver: JobDriver
    private let client: QueueClient
    private let logger: Logger
    private let state = Mutex(State())

    init(_ driver: JobDriver, _ client: QueueClient, logger: Logger) {
        self.driver = driver
        self.client = client
        self.logger = logger
        driver.whenRedirected.set { [weak self] in self?.follow($0) }
    }

    /// Begins no further page.
    func stop() { state.withLock { $0.isStopped = true } }

    private func follow(_ queues: Set<String>) {
        let isNews = state.withLock { exchange(&$0.wanted, with: queues) != queues }
        if isNews { beginPasses() }
    }

    private func beginPasses() {
        let queues: [String] = state.withLock { state in
            guard !state.isStopped else { return [] }
            state.reasons = state.reasons.filter { [wanted = state.wanted] in
                wanted.contains($0.key)
            }
            // In a fixed order, queues whose letters cannot move would keep the others waiting.
            let next = state.wanted.subtracting(state.running).shuffled()
                .prefix(Self.queueLimit - state.running.count)
            state.running.formUnion(next)
            return Array(next)
        }
        for queue in queues {
            Task { [weak self] in
                guard let pause = await self?.pass(through: queue) else { return }
                try? await Task.sleep(for: pause)
                _ = self?.state.withLock { $0.running.remove(queue) }
                self?.beginPasses()
            }
        }
    }

    /// Returns the time to wait before the next pass.
    private func pass(through queue: String) async -> Duration {
        var last: Job.ID?
        var hasMoved = false
        repeat {
            guard !state.withLock(\.isStopped), let page = await page(of: queue, after: last) else {
                break
            }
            last = page.last
            guard !page.letters.isEmpty else { continue }
            let reason = await move(page.letters, of: queue)
            let former = state.withLock { exchange(&$0.reasons[queue], with: reason) }
            if let reason {
                if reason != former { warn(of: queue, reason) }
                return Self.failurePause
            }
            hasMoved = true
        } while last != nil
        return hasMoved ? Self.pause : QueueBudget.probePause
    }

    private func warn(of queue: String, _ reason: String) {
        logger.warning(
            "dead letters cannot move to their target, and stay in their queue",
            metadata: ["queue": "\(queue)", "reason": "\(reason)"]
        )
    }

    private func page(of queue: String, after id: Job.ID?) async -> MovableLetters? {
        guard let view = client.directory.view else { return nil }
        return await driver.read(view) { holder, rows, now throws(JobRows.Failure) in
            try holder.requests.movableLetters(in: queue, after: id, &rows, at: now)
        }
    }

    /// Returns why some of the letters stay; `nil` if the target has all, or none is named.
    private func move(_ letters: [MovableLetters.Letter], of queue: String) async -> String? {
        let time = UnixTime.now.milliseconds
        do throws(Problem) {
            // This disk may have missed a change of the settings.
            guard let target = try await client.settings(of: queue).values?.deadLetterQueue else {
                return nil
            }
            switch try await client.check(target, asTargetOf: queue) {
            case .usable: break
            case .missing: return "the queue \(target) does not exist"
            case .notKnown: return "the holders of \(target) are away"
            case .circular: return "the dead letters of \(target) would come back"
            }
            // The discard deletes two copies, so one disk must not be all that is left.
            let copies = try client.view().members.holding.count > 1 ? 2 : 1
            var stored: [Job.ID] = []
            var reason: String?
            await FanOut.ask(letters) { [client] letter -> String? in
                do throws(Problem) {
                    let key = QueueClient.Key.lasting(letter.key(at: time))
                    let added =
                        try await client.add([letter.job], to: target, key: key, minCopies: copies)
                    return added.copies >= copies ? nil : "only one disk has the job"
                } catch {
                    return error.body.detail
                }
            } take: { letter, failure in
                if let failure { reason = failure } else { stored.append(letter.id) }
            }
            let discard = QueueRequest(.endDead(stored, isDiscarded: true), in: queue)
            guard case .outcomes = await driver.ask(discard) else {
                return reason ?? "this node cannot write its disk"
            }
            return reason
        } catch {
            return error.body.detail
        }
    }
}

/// Whether a queue can take the dead letters of another.
package enum DeadLetterTarget: Sendable {
    case usable
    /// The queue has no settings.
    case missing
    /// Its holders are away.
    case notKnown
    /// Its dead letters lead back to the other queue, so a job could go round for ever.
    case circular
}

extension QueueClient {
    /// Follows the settings from `target` on, until they end or repeat.
    package func check(_ target: String, asTargetOf queue: String) async throws(Problem)
        -> DeadLetterTarget
    {
        var seen: Set<String> = []
        var next: String? = target
        while let name = next, seen.insert(name).inserted {
            guard name != queue else { return .circular }
            let (settings, isKnown) = try await settingsIfKnown(of: name)
            if name == target, settings == nil { return isKnown ? .missing : .notKnown }
            next = settings?.deadLetterQueue
        }
        return .usable
    }
}
