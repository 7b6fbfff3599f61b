// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayJobs
import GatewayRequests
import HTTPServer
import JobQueue
import Reactor
import SQS
import TextForms
import WireSecurity

/// Sends, receives and deletes the messages of one queue, and changes their visibility.
struct MessageActions: Sendable {
    private static let results = SQSResults { ContentHash.md5($0).hexadecimal }
    /// A poll that fails at once waits this long, or its worker would ask without a pause.
    private static let failurePause: Duration = .seconds(1)

    let client: QueueClient
    let queue: String

    /// - `key`: the SDK's id of the request, which its retries repeat; so they add no job twice.
    func send(_ entries: SQSRequest.Entries<SQSMessage>, key: String?) -> Handling {
        .sqs(within: Deadline.holder(after: QueueBudget.copyLimit).time) {
            let jobs: [NewJob] = entries.items.map(\.job)
            // With the contents in the key, an SDK that reuses its id loses no message.
            let sums: String = jobs.map { " \($0.content.checksum)" }.joined()
            let ids: [Job.ID] =
                jobs.isEmpty
                ? [] : try await client.add(jobs, to: queue, key: key.map { .brief($0 + sums) }).ids
            return Response(sqs: try Self.results.sent(entries, as: ids))
        }
    }

    /// No failure that may pass becomes an error, since one error stops some workers for good.
    ///
    /// - `readmit`: throws if the client may no longer have the jobs.
    func receive(_ poll: SQSRequest.Poll, readmit: @escaping @Sendable () throws(SQSError) -> Void)
        -> Handling
    {
        // Celery gives up after 30 s.
        let time: Duration = (poll.wait ?? SQSRequest.longestWait) + QueueBudget.request
        let deadline = Deadline(time, cancelsWork: true) {
            Response(doubt: "holder-unavailable") { _ in }
        }
        return .task(deadline) {
            let jobs: [JobRequests.Leased]
            do throws(Problem) {
                jobs = try await lease(poll)
            } catch {
                try? await Task.sleep(for: min(poll.wait ?? .zero, Self.failurePause))
                return Response(doubt: error.body.code) { _ in }
            }
            let giveBack: @Sendable () -> Void = { client.giveBack(jobs.map(\.token), to: queue) }
            do throws(SQSError) {
                try readmit()
            } catch {
                giveBack()
                return error.response
            }
            let now: Int64 = UnixTime.now.milliseconds
            var response = Response(sqs: Self.results.received(jobs, by: poll, at: now))
            response.whenLost = giveBack
            return response
        }
    }

    private func lease(_ poll: SQSRequest.Poll) async throws(Problem) -> [JobRequests.Leased] {
        func lease(waiting wait: Duration) async throws(Problem) -> [JobRequests.Leased] {
            let wanted = JobDemand(
                limit: poll.limit,
                duration: poll.visibility,
                wait: wait,
                worker: client.localName
            )
            return try await client.lease(wanted, from: queue)
        }
        let jobs: [JobRequests.Leased] = try await lease(waiting: poll.wait ?? .zero)
        guard jobs.isEmpty, poll.wait == nil,
            let wait = try await client.settings(of: queue).values?.sqsWait, wait > .zero
        else { return jobs }
        return try await lease(waiting: wait)
    }

    /// As in SQS, a handle whose visibility has run out deletes its message too.
    func delete(_ entries: SQSRequest.Entries<LeaseToken>) -> Handling {
        .sqs(within: Deadline.holder(after: QueueBudget.search).time) {
            _ = try await client.change(.acknowledge(entries.items), in: queue)
            return Response(sqs: try Self.results.write(entries))
        }
    }

    func changeVisibility(_ entries: SQSRequest.Entries<SQSRequest.Visibility>) -> Handling {
        .sqs(within: Deadline.holder(after: QueueBudget.search).time) {
            var outdated: Set<LeaseToken> = []
            for (timeout, group) in Dictionary(grouping: entries.items, by: \.timeout) {
                let tokens: [LeaseToken] = group.map(\.token)
                let action: QueueRequest.Action =
                    timeout == .zero
                    ? .release(tokens, delay: .zero)
                    : .extend(tokens, by: timeout, worker: client.localName)
                outdated.formUnion(try await client.change(action, in: queue))
            }
            let error = SQSError(
                .messageNotInflight,
                "The message has been deleted, made visible or received again."
            )
            return Response(
                sqs: try Self.results.write(
                    entries,
                    failure: { outdated.contains($0.token) ? error : nil }
                )
            )
        }
    }
}
