// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayJobs
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import JobQueue
import Reactor
import SQS

/// Creates, finds, lists, purges and deletes queues, and reads and sets their attributes.
///
/// Every name works for messages. A queue is found if it has any setting, but listed only if it has
/// a lease: Celery creates a queue that is not listed, and tells its visibility timeout only then.
/// Frameworks do that before their first send, so it works without the holders, as the send does.
struct QueueActions: Sendable {
    private static let account: String = "000000000000"
    private static let unknownSettings: String = "settings-not-known"
    private static let time: Duration = Deadline.holder(after: QueueBudget.copyLimit).time
    /// Each takes `QueuePurge.workTime`, and SDKs wait for a minute.
    private static let purgeRounds: Int = 3

    let client: QueueClient
    let queue: String
    let request: Request
    let signer: SigningClient

    /// Only the client that has sent `X-Forwarded-Proto` gets the URL, so a false one does no harm.
    private var scheme: String {
        let first = request.fields["X-Forwarded-Proto"]?.prefix { $0 != "," }.lowercased()
        return ["http", "https"].first { $0 == first } ?? "\(request.scheme)"
    }

    private func url(of name: String) -> String {
        "\(scheme)://\(request.fields["Host"] ?? "localhost")/\(Self.account)/\(name)"
    }

    private func located(doubt: String? = nil) -> Response {
        Response(doubt: doubt) { $0.member("QueueUrl", url(of: queue)) }
    }

    /// For a client that could not create the queue, any setting counts as its creation.
    private func isCreated(_ name: String, hasSettings: Bool, hasLease: Bool) -> Bool {
        hasLease || hasSettings && signer.refusal(of: .operate, at: name) != nil
    }

    private var missing: SQSError {
        let message =
            "The queue \(queue) has no settings; CreateQueue makes them, and keeps its jobs."
        return SQSError(.queueDoesNotExist, message)
    }

    private static func doubt(about members: [String]) -> String? {
        members.isEmpty ? nil : "members-not-known"
    }

    func create(_ wanted: QueueAttributes) -> Handling {
        .sqs(within: Self.time) {
            let (former, isKnown) = try await client.settingsIfKnown(of: queue)
            // A change would replace settings that this node cannot see, such as a pause.
            guard isKnown else { return located(doubt: Self.unknownSettings) }
            let isNew: Bool =
                !isCreated(queue, hasSettings: former != nil, hasLease: former?.lease != nil)
            if !isNew, let attribute = wanted.conflict(with: former) {
                let message: String =
                    "The queue \(queue) exists with another \(attribute); change it with "
                    + "SetQueueAttributes."
                throw SQSError(.queueNameExists, message)
            }
            let values: QueueAttributes = wanted.missing(in: former, isNew: isNew)
            guard !values.isEmpty else { return located() }
            try signer.require([.operate], at: queue)
            try await check(values.redrive?.target)
            var doubt: String?
            // During an upgrade, an earlier holder may be able to store all but the target.
            for values in [values, values.withoutTarget] {
                do throws(Problem) {
                    try await store(values)
                    break
                } catch {
                    guard error.body.code == "holder-outdated" else { throw error }
                    doubt = error.body.code
                }
            }
            return located(doubt: doubt)
        }
    }

    func set(_ values: QueueAttributes) -> Handling {
        .sqs(within: Self.time) {
            try await check(values.redrive?.target)
            try await store(values)
            return Response { _ in }
        }
    }

    /// Throws unless this client may send the queue's dead letters to the target.
    private func check(_ target: String?) async throws {
        guard let target else { return }
        // A token for this queue must not add jobs to another.
        try signer.require([.operate], at: target)
        switch try await client.check(target, asTargetOf: queue) {
        // Each move checks the target again.
        case .usable, .notKnown: break
        case .missing: throw RedrivePolicy.refusal(of: target, "Dead letter target does not exist")
        case .circular:
            throw RedrivePolicy.refusal(of: target, "Dead letters would return to \(queue)")
        }
    }

    private func store(_ values: QueueAttributes) async throws(Problem) {
        let change = values.change(revision: QueueClient.nextRevision)
        _ = try await client.settings(of: queue, after: change)
    }

    func find() -> Handling {
        .sqs(within: Self.time) {
            let (settings, isKnown) = try await client.settingsIfKnown(of: queue)
            guard !isKnown || settings != nil else { throw missing }
            return located(doubt: isKnown ? nil : Self.unknownSettings)
        }
    }

    func list(prefix: String, limit: Int?, after: String?) -> Handling {
        .sqs(within: Self.time) {
            let all: QueuesBody = try await client.count()
            let names: [String] = all.queues.filter {
                isCreated(
                    $0.name,
                    hasSettings: $0.settings != nil,
                    hasLease: $0.settings?.lease != nil
                )
            }.map(\.name).filter {
                $0.hasPrefix(prefix) && $0 > after ?? "" && signer.sees(queue: $0)
            }
            let page: ArraySlice<String> = names.prefix(limit ?? 1_000)
            return Response(doubt: Self.doubt(about: all.notKnown)) { json in
                json.member("QueueUrls", page.isEmpty ? nil : page.map(url))
                json.member("NextToken", page.count < names.count ? page.last : nil)
            }
        }
    }

    func attributes(_ names: Set<String>) -> Handling {
        .sqs(within: Self.time) {
            let wantsAll: Bool = names.contains("All")
            let (settings, isKnown) = try await client.settingsIfKnown(of: queue)
            // An empty response would say "no policy", and Celery would delete rejected tasks.
            guard isKnown || names != [RedrivePolicy.name] else {
                let message: String =
                    "The settings of the queue \(queue) are not known while its holders are away; "
                    + "repeat the request."
                throw SQSError(.serviceUnavailable, message)
            }
            let region: String = (try? RequestSignature(in: request.fields))?.region ?? "us-east-1"
            var values: [String: String] = QueueAttribute.constants
            let arnPrefix: String = "arn:aws:sqs:\(region):\(Self.account):"
            values["QueueArn"] = arnPrefix + queue
            if isKnown {
                let attempts: Int = settings?.defaults.attemptLimit ?? QueueOption.attempts.standard
                values[RedrivePolicy.name] = RedrivePolicy.text(
                    attempts: attempts,
                    target: settings?.deadLetterQueue,
                    of: queue,
                    arnPrefix: arnPrefix
                )
            }
            for attribute in QueueAttribute.allCases where isKnown {
                values[attribute.rawValue] = "\(attribute.value(in: settings).components.seconds)"
            }
            var notKnown: [String] = []
            if wantsAll || !names.isDisjoint(with: QueueAttribute.counts) {
                let body: QueueBody = try await client.count(queue)
                notKnown = body.notKnown ?? []
                for (name, count) in zip(
                    QueueAttribute.counts,
                    [body.waiting, body.running, body.delayed]
                ) {
                    values[name] = "\(count)"
                }
            }
            let shown = values.filter { wantsAll || names.contains($0.key) }.sorted(by: <)
            let doubt: String? = isKnown ? Self.doubt(about: notKnown) : Self.unknownSettings
            return Response(doubt: doubt) { json in
                guard !shown.isEmpty else { return }
                json.key("Attributes")
                json.openObject()
                for (name, value) in shown {
                    json.key(name)
                    json.string(value)
                }
                json.closeObject()
            }
        }
    }

    /// Dead letters stay, as they would in a queue of their own.
    func purge(deletes: Bool) -> Handling {
        .sqs(within: Self.time + QueuePurge.workTime * Self.purgeRounds) {
            let cutoff: Int64 = UnixTime.now.milliseconds
            var deleted: Int = 0
            for _ in 1...Self.purgeRounds {
                let result: PurgedJobsBody = try await client.purge(queue, by: cutoff)
                deleted += result.deleted
                if result.more { continue }
                // Also fails if no holder answers, so that none can have purged.
                let exists: Bool = try await client.settings(of: queue).values != nil
                if deletes {
                    guard exists || deleted > 0 else { throw missing }
                    let change = SettingsChange(nil, revision: QueueClient.nextRevision)
                    _ = try await client.settings(of: queue, after: change)
                }
                return Response(doubt: Self.doubt(about: result.notKnown)) { _ in }
            }
            throw SQSError(
                .serviceUnavailable,
                "\(deleted) messages are deleted; repeat the request."
            )
        }
    }
}
