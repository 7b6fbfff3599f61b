// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
package import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import JobQueue
import TextForms

/// `POST /queues/{name}/jobs` adds one job or one for each line; `/batch` those of a JSON array.
///
/// All of them are stored, or none.
struct JobsRoute: Sendable {
    let client: QueueClient

    func add(to router: inout Router) {
        router.on(.post, "/queues/{name}/jobs", for: .send, handle: addJobs)
        router.on(.post, "/queues/{name}/batch", for: .send, handle: addJobs)
    }

    private func addJobs(_ request: Request) throws(Problem) -> Handling {
        let isBatch: Bool = request.path.hasSuffix("/batch")
        let queue = try request.queueName()
        let minCopies = try Self.minCopies(in: request.query)
        let key = try IdempotencyKey(request.fields)
        let jobs: [NewJob] = try JobsRequest(request, isBatch: isBatch).jobs
        let deadline = Deadline.holder(after: QueueBudget.copyLimit, isSafe: key != nil)
        return .shortTask(deadline, bytes: request.body.count + JobTally.bytesOfJob * jobs.count) {
            () async throws(Problem) in
            let lasting: QueueClient.Key? = key.map { .lasting($0.text) }
            let added = try await client.add(jobs, to: queue, key: lasting, minCopies: minCopies)
            let body = AddedJobsBody(
                queue: queue,
                ids: added.ids.map(\.jobText),
                copies: added.copies
            )
            var response = Response(json: body, capacity: 128 + 36 * jobs.count)
            if added.isRepeated { response.fields.append(IdempotencyKey.replayedField, "true") }
            return response
        }
    }

    private static func minCopies(in query: Query) throws(Problem) -> Int {
        switch try query.single("minCopies") {
        case nil, "1": 1
        case "2": 2
        default: throw .invalidRequest(field: "minCopies", reason: "minCopies must be 1 or 2.")
        }
    }
}

extension Deadline {
    /// For work that looks for a holder for the last time after `wait`.
    package static func holder(
        after wait: Duration = .zero,
        cancelsWork: Bool = false,
        isSafe: Bool = true
    )
        -> Deadline
    {
        let time = wait + QueueBudget.search + QueueBudget.request + .seconds(1)
        return Deadline(time, or: .holderUnavailable([], isSafe: isSafe), cancelsWork: cancelsWork)
    }
}

/// The jobs in a request's body, without their ids.
private struct JobsRequest {
    private static let optionNames: [String] = ["delay", "ttl", "attempts", "backoff"]
    private static let optionalFields: [String] =
        PayloadFields.optionalNames + ["attributes"] + optionNames

    private(set) var jobs: [NewJob] = []
    private var bytes: Int = 0

    init(_ request: Request, isBatch: Bool) throws(Problem) {
        try request.query.allow("delay", "ttl", "attempts", "backoff", "minCopies")
        var shared = JobChoices()
        for name in Self.optionNames {
            if let text = try request.query.single(name) { try shared.set(name, to: text) }
        }
        try request.requireNoCoding()
        let type = request.fields["Content-Type"]?.part(before: ";").withoutOuterSpace.lowercased()
        if isBatch {
            try request.requireJSON()
            try read(batch: request.body, shared)
        } else if type.map(BodyType.ofLines.contains) == true {
            try read(lines: request.body, shared)
        } else if try BodyType(request, accepted: Self.accepted) == .bytes {
            try append(JobContent(request.body), shared)
        } else if Self.hasLines(request.body) {
            try read(lines: request.body, shared)
        } else {
            var reader = try JSONBodyReader(request.body)
            try read(from: &reader, shared)
        }
    }

    private static let accepted: [String] = [
        "application/json", BodyType.ofLines[0], "application/octet-stream",
    ]

    /// Whether a second object begins a line, as when curl sends lines without their type.
    private static func hasLines(_ body: [UInt8]) -> Bool {
        var lines = JSONLines(body)
        guard let first = lines.next(), let second = lines.next() else { return false }
        return body[first.range].last { $0 > UInt8(ascii: " ") } == UInt8(ascii: "}")
            && body[second.range].first { $0 > UInt8(ascii: " ") } == UInt8(ascii: "{")
    }

    private mutating func read(lines body: [UInt8], _ shared: JobChoices) throws(Problem) {
        var reader = JSONBodyReader(lines: body)
        for (number, range) in JSONLines(body) {
            do throws(Problem) {
                try reader.enterObject(in: range)
                try read(from: &reader, shared)
            } catch {
                throw error.inLine(number).adding("No line was stored.")
            }
        }
        guard !jobs.isEmpty else {
            throw .invalidRequest(
                field: nil,
                reason: "The body is empty; send a line for each job."
            )
        }
    }

    private mutating func read(batch body: [UInt8], _ shared: JobChoices) throws(Problem) {
        var reader = try JSONBodyReader(body)
        var ranges: [Range<Int>] = []
        while let name = try reader.nextName() {
            guard name == "jobs" else { throw .unknownField(name, known: ["jobs"]) }
            // One more is refused below, as too large.
            ranges = try reader.objects(name, readingAtMost: QueueRequest.addLimit + 1)
        }
        guard !ranges.isEmpty else {
            let reason: String = "The batch has no job; write {\"jobs\":[{\"text\":\"a\"}]}."
            throw .invalidRequest(field: "jobs", reason: reason)
        }
        for (index, range) in ranges.enumerated() {
            do throws(Problem) {
                try reader.enterObject(in: range)
                try read(from: &reader, shared)
            } catch {
                throw error.inElement(index, of: "jobs").adding("No job was stored.")
            }
        }
    }

    private mutating func read(from reader: inout JSONBodyReader, _ shared: JobChoices)
        throws(Problem)
    {
        var options = shared
        var (fields, payload): (PayloadFields, [UInt8]) = (PayloadFields(), [])
        var attributes: [String: String] = [:]
        while let field = try reader.nextField(optional: Self.optionalFields) {
            if try fields.read(field, from: &reader, into: &payload) { continue }
            let name = reader.name(of: field)
            if name == "attributes" {
                attributes = try Self.attributes(from: &reader)
                continue
            }
            guard name != "jobs" else {
                let step: String = "post {\"jobs\":[...]} to /queues/{name}/batch."
                throw .unknownField(name, known: [], otherwise: step)
            }
            guard Self.optionNames.contains(name) else {
                let known: [String] = ["text", "json", "base64", "attributes"] + Self.optionNames
                throw .unknownField(name, known: known)
            }
            let text =
                name == "attempts"
                ? String(decoding: try reader.compactValue(), as: UTF8.self)
                : try reader.string(name)
            try options.set(name, to: text)
        }
        try fields.complete(&payload, of: reader)
        try append(JobContent(payload, attributes: attributes), options)
    }

    private static func attributes(from reader: inout JSONBodyReader) throws(Problem) -> [String:
        String]
    {
        func refusal(_ reason: String) -> Problem {
            .invalidRequest(field: "attributes", reason: reason)
        }
        guard try reader.enterInnerObject() else {
            throw refusal("attributes must be an object of strings, such as {\"trace\":\"a1\"}.")
        }
        var attributes: [String: String] = [:]
        var bytes = 0
        while let name = try reader.nextInnerName() {
            guard QueueName.isValidAttribute(name) else {
                throw refusal(
                    "The name of an attribute must be 1 to 256 letters, digits, dots, hyphens "
                        + "or underscores."
                )
            }
            let value: String = try reader.string("attributes.\(name)")
            attributes[name] = value
            bytes += name.utf8.count + value.utf8.count
            guard attributes.count <= JobContent.attributeLimit, bytes <= JobContent.attributeBytes
            else {
                throw refusal(
                    "A job has \(JobContent.attributeLimit) attributes with "
                        + "\(JobContent.attributeBytes) bytes at most; put the rest into its "
                        + "payload."
                )
            }
        }
        return attributes
    }

    private mutating func append(_ content: JobContent, _ options: JobChoices) throws(Problem) {
        func tooLarge(_ detail: String, limit: Int) -> Problem {
            Problem(.contentTooLarge, .payloadTooLarge, detail).with(\.limit, limit)
        }
        guard content.payload.count <= JobContent.payloadLimit else {
            let limit = JobContent.payloadLimit
            throw tooLarge("A job has \(limit) bytes at most; send a reference.", limit: limit)
        }
        bytes += content.size
        guard jobs.count < QueueRequest.addLimit, bytes <= QueueRequest.addBytes else {
            let detail =
                "A request adds \(QueueRequest.addLimit) jobs with \(QueueRequest.addBytes) bytes "
                + "at most; send several."
            throw tooLarge(detail, limit: QueueRequest.addBytes)
        }
        jobs.append(NewJob(id: 0, options, content))
    }
}

extension JobChoices {
    fileprivate mutating func set(_ name: String, to text: String) throws(Problem) {
        switch name {
        case "delay": delay = try QueueOption.delay.read(text)
        case "ttl": ttl = try QueueOption.ttl.read(text)
        case "backoff": backoff = try QueueOption.backoff.read(text)
        default: attemptLimit = try QueueOption.attempts.read(text)
        }
    }
}
