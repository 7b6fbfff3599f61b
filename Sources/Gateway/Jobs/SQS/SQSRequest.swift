// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import JobQueue
import TextForms

/// A request in the JSON protocol of Amazon SQS, within all of SQS's limits.
package struct SQSRequest: Equatable, Sendable {
    package enum Action: Equatable, Sendable {
        case send(Entries<SQSMessage>)
        case receive(Poll)
        case delete(Entries<LeaseToken>)
        case changeVisibility(Entries<Visibility>)
        case createQueue(QueueAttributes)
        case getQueueURL
        case listQueues(prefix: String, limit: Int?, after: String?)
        case getAttributes(Set<String>)
        case setAttributes(QueueAttributes)
        case purgeQueue
        case deleteQueue
    }

    /// The entries of a batch, which are refused one by one; any other action has one entry.
    package struct Entries<Item: Equatable & Sendable>: Equatable, Sendable {
        /// `nil` without a batch.
        package let ids: [String]?
        package let results: [Result<Item, SQSError>]

        package var items: [Item] { results.compactMap { try? $0.get() } }
    }

    package struct Visibility: Equatable, Sendable {
        package let token: LeaseToken
        package let timeout: Duration
    }

    package struct Poll: Equatable, Sendable {
        package let limit: Int
        /// `nil` leaves it to the queue, like `wait`.
        package let visibility: Duration?
        package let wait: Duration?
        let systemAttributes: [String]
        let messageAttributes: [String]
    }

    package static let longestWait: Duration = .seconds(QueueAttribute.wait.range.upperBound)

    /// The actions of SQS that pingd lacks, by the advice for them.
    private static let lacking: [String: [String]] = [
        "has no tags of queues": ["TagQueue", "UntagQueue", "ListQueueTags"],
        "has no policies; use tokens with queue=NAME": ["AddPermission", "RemovePermission"],
        "does not move dead letters back; see \"Dead-letter queues\" in docs/jobs/sqs.md": [
            "ListDeadLetterSourceQueues", "StartMessageMoveTask", "CancelMessageMoveTask",
            "ListMessageMoveTasks",
        ],
    ]

    /// Empty for `ListQueues`.
    package let queue: String
    package let action: Action

    /// - `target`: the value of `X-Amz-Target`.
    package init(target: String, body: [UInt8]) throws(SQSError) {
        let name = String(target.hasPrefix("AmazonSQS.") ? target.dropFirst(10) : "")
        var fields = try SQSParameters(parsing: body)
        switch name {
        case "ListQueues":
            queue = ""
            action = .listQueues(
                prefix: try fields.text("QueueNamePrefix") ?? "",
                limit: try fields.number("MaxResults", in: 1...1_000),
                after: try fields.text("NextToken")
            )
        case "GetQueueUrl":
            queue = try Self.queue(named: fields.requiredText("QueueName"))
            // A cluster is one account.
            _ = try fields.text("QueueOwnerAWSAccountId")
            action = .getQueueURL
        case "CreateQueue":
            queue = try Self.queue(named: fields.requiredText("QueueName"))
            guard try fields.object("tags").members.isEmpty else {
                throw SQSError(
                    .unsupportedOperation,
                    "pingd has no tags of queues; leave them out."
                )
            }
            action = .createQueue(try QueueAttributes(fields.object("Attributes")))
        default:
            guard let read = Self.reader(of: name) else { throw Self.refusal(of: name, in: target) }
            let url: String = try fields.requiredText("QueueUrl")
            queue = try Self.queue(named: url.parts(separatedBy: "/").last { !$0.isEmpty } ?? "")
            action = try read(&fields, queue)
        }
        try fields.finish()
    }

    private static func refusal(of action: String, in target: String) -> SQSError {
        guard let advice = lacking.first(where: { $1.contains(action) })?.key else {
            return SQSError(.invalidAction, "\(target.excerpt) is not an action of SQS.")
        }
        return SQSError(.unsupportedOperation, "Do without \(action): pingd \(advice).")
    }

    private static func queue(named name: String) throws(SQSError) -> String {
        guard !name.hasSuffix(".fifo") else { throw .fifo }
        guard QueueName.isValid(name) else {
            throw .invalid(
                "The name of a queue must be \(QueueName.rule), and begin with a letter or a digit."
            )
        }
        return name
    }

    private typealias Reader<Item> = (inout SQSParameters, _ queue: String) throws(SQSError) -> Item

    /// For the actions that have a `QueueUrl`.
    private static func reader(of action: String) -> Reader<Action>? {
        let isBatch: Bool = action.hasSuffix("Batch")
        switch action {
        case "SendMessage", "SendMessageBatch":
            return { fields, queue throws(SQSError) in try send(&fields, queue, isBatch) }
        case "DeleteMessage", "DeleteMessageBatch":
            return { fields, queue throws(SQSError) in
                .delete(try entries(&fields, queue, isBatch, token))
            }
        case "ChangeMessageVisibility", "ChangeMessageVisibilityBatch":
            return { fields, queue throws(SQSError) in
                .changeVisibility(try entries(&fields, queue, isBatch, visibility))
            }
        case "ReceiveMessage": return receive
        case "GetQueueAttributes": return getAttributes
        case "SetQueueAttributes":
            return { fields, _ throws(SQSError) in
                let object: SQSParameters = try fields.object("Attributes")
                guard !object.members.isEmpty else { throw SQSParameters.missing("Attributes") }
                return .setAttributes(try QueueAttributes(object))
            }
        case "PurgeQueue": return { _, _ in .purgeQueue }
        case "DeleteQueue": return { _, _ in .deleteQueue }
        default: return nil
        }
    }

    private static func send(_ fields: inout SQSParameters, _ queue: String, _ isBatch: Bool)
        throws(SQSError) -> Action
    {
        let entries = try entries(&fields, queue, isBatch) { fields, _ throws(SQSError) in
            try SQSMessage(from: &fields)
        }
        guard entries.items.reduce(0, { $0 + $1.size }) <= SQSMessage.sizeLimit else {
            let message = "The messages of a batch must not exceed \(SQSMessage.sizeLimit) bytes."
            throw SQSError(.batchRequestTooLong, message)
        }
        return .send(entries)
    }

    private static func receive(_ fields: inout SQSParameters, _: String) throws(SQSError) -> Action
    {
        // SQS defines it for FIFO queues alone, and some frameworks always send it.
        _ = try fields.text("ReceiveRequestAttemptId")
        let poll = Poll(
            limit: try fields.number("MaxNumberOfMessages", in: 1...10) ?? 1,
            visibility: try timeout(&fields),
            wait: try fields.seconds(
                "WaitTimeSeconds",
                atMost: QueueAttribute.wait.range.upperBound
            ),
            systemAttributes: try fields.texts("AttributeNames")
                + fields.texts("MessageSystemAttributeNames"),
            messageAttributes: try fields.texts("MessageAttributeNames")
        )
        return .receive(poll)
    }

    private static func getAttributes(_ fields: inout SQSParameters, _: String) throws(SQSError)
        -> Action
    {
        let names: [String] = try fields.texts("AttributeNames")
        if let unknown = names.first(where: { !QueueAttribute.readable.contains($0) }) {
            throw SQSError(.invalidAttributeName, "No queue has the attribute \(unknown.excerpt).")
        }
        return .getAttributes(Set(names))
    }

    private static func timeout(_ fields: inout SQSParameters) throws(SQSError) -> Duration? {
        try fields.seconds("VisibilityTimeout", atMost: QueueAttribute.visibility.range.upperBound)
    }

    private static func token(_ fields: inout SQSParameters, _ queue: String) throws(SQSError)
        -> LeaseToken
    {
        let handle: String = try fields.requiredText("ReceiptHandle")
        guard let token = LeaseToken(text: handle), token.job.isOf(queue: queue) else {
            let message: String = "\(handle.excerpt) is not a receipt handle of the queue \(queue)."
            throw SQSError(.receiptHandleIsInvalid, message)
        }
        return token
    }

    private static func visibility(_ fields: inout SQSParameters, _ queue: String) throws(SQSError)
        -> Visibility
    {
        guard let timeout = try timeout(&fields) else {
            throw SQSParameters.missing("VisibilityTimeout")
        }
        return Visibility(token: try token(&fields, queue), timeout: timeout)
    }

    private static func entries<Item>(
        _ fields: inout SQSParameters,
        _ queue: String,
        _ isBatch: Bool,
        _ read: Reader<Item>
    ) throws(SQSError) -> Entries<Item> {
        guard isBatch else {
            return Entries(ids: nil, results: [.success(try read(&fields, queue))])
        }
        let objects: [SQSParameters] = try fields.objects("Entries")
        guard !objects.isEmpty else {
            throw SQSError(.emptyBatchRequest, "The batch has no entry.")
        }
        guard objects.count <= 10 else {
            let message: String =
                "A batch is limited to 10 entries, but this one has \(objects.count)."
            throw SQSError(.tooManyEntriesInBatchRequest, message)
        }
        var ids: [String] = []
        var results: [Result<Item, SQSError>] = []
        for var entry in objects {
            let id: String = try entry.text("Id") ?? ""
            guard QueueName.isValidAttribute(id), id.utf8.count <= 80, !id.utf8.contains(0x2E)
            else {
                let message = "The Id of an entry must be 1 to 80 letters, digits, - or _."
                throw SQSError(.invalidBatchEntryId, message)
            }
            guard !ids.contains(id) else {
                throw SQSError(.batchEntryIdsNotDistinct, "Two entries have the Id \(id).")
            }
            ids.append(id)
            do throws(SQSError) {
                let item: Item = try read(&entry, queue)
                try entry.finish()
                results.append(.success(item))
            } catch {
                results.append(.failure(error))
            }
        }
        return Entries(ids: ids, results: results)
    }
}
