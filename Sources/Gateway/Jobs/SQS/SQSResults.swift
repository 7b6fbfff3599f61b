// SPDX-License-Identifier: Apache-2.0

package import JSONText
package import JobQueue

/// Writes the bodies of the responses about messages.
package struct SQSResults: Sendable {
    /// Says that a body is in Base64, because its job has bytes that are no text.
    private static let encoding = MessageAttribute(
        name: "pingd.encoding",
        value: Array("base64".utf8)
    )

    private let md5: @Sendable ([UInt8]) -> String

    /// - `md5`: returns the sum in hexadecimal.
    package init(md5: @escaping @Sendable ([UInt8]) -> String) { self.md5 = md5 }

    /// - `ids`: one for each of the entries' `items`.
    package func sent(_ entries: SQSRequest.Entries<SQSMessage>, as ids: [Job.ID]) throws(SQSError)
        -> JSONWriter
    {
        var rest: ArraySlice<Job.ID> = ids[...]
        func members(of message: SQSMessage, to json: inout JSONWriter) {
            json.member("MessageId", rest.popFirst()?.uuid)
            json.member("MD5OfMessageBody", md5(message.job.content.payload))
            json.member("MD5OfMessageAttributes", sum(of: message.attributes))
            json.member("MD5OfMessageSystemAttributes", sum(of: message.trace))
        }
        return try write(entries, members: members)
    }

    /// Writes the result of each entry; without a batch, throws the error of the only one.
    ///
    /// - `failure`: why a valid item was not carried out.
    package func write<Item>(
        _ entries: SQSRequest.Entries<Item>,
        failure: (Item) -> SQSError? = { _ in nil },
        members: (Item, inout JSONWriter) -> Void = { _, _ in }
    ) throws(SQSError) -> JSONWriter {
        let results: [Result<Item, SQSError>] = entries.results.map { result in
            result.flatMap { failure($0).map(Result.failure) ?? result }
        }
        var json = JSONWriter(capacity: 160 * results.count)
        json.openObject()
        guard let ids = entries.ids else {
            for result in results { members(try result.get(), &json) }
            json.closeObject()
            return json
        }
        json.key("Successful")
        json.openArray()
        for case (let id, .success(let item)) in zip(ids, results) {
            json.openObject()
            json.member("Id", id)
            members(item, &json)
            json.closeObject()
        }
        json.closeArray()
        json.key("Failed")
        json.openArray()
        for case (let id, .failure(let error)) in zip(ids, results) {
            json.openObject()
            json.member("Id", id)
            json.member("SenderFault", error.isSendersFault)
            json.member("Code", error.code.queryName)
            json.member("Message", error.message)
            json.closeObject()
        }
        json.closeArray()
        json.closeObject()
        return json
    }

    /// - `now`: the time of day in milliseconds.
    package func received(_ jobs: [JobRequests.Leased], by poll: SQSRequest.Poll, at now: Int64)
        -> JSONWriter
    {
        var json = JSONWriter(capacity: jobs.reduce(16) { $0 + 320 + 2 * $1.content.size })
        json.openObject()
        if !jobs.isEmpty {
            json.key("Messages")
            json.openArray()
            for job in jobs { write(job, for: poll, at: now, to: &json) }
            json.closeArray()
        }
        json.closeObject()
        return json
    }

    private func write(
        _ job: JobRequests.Leased,
        for poll: SQSRequest.Poll,
        at now: Int64,
        to json: inout JSONWriter
    ) {
        let texts: [String: String] =
            job.content.encodedAttributes.isEmpty ? [:] : job.content.attributes
        var attributes = texts.isEmpty ? [] : [MessageAttribute](ofJob: texts)
        attributes.removeAll { !poll.messageAttributes.contains(where: $0.isNamed) }
        var body: [UInt8] = job.content.payload
        if String(validating: body, as: UTF8.self) == nil {
            body = Array(Base64.encode(body).utf8)
            attributes = attributes.filter { $0.name != Self.encoding.name } + [Self.encoding]
        }
        json.openObject()
        json.member("MessageId", job.token.job.uuid)
        json.member("ReceiptHandle", job.token.text)
        json.member("MD5OfBody", md5(body))
        json.member("Body", ifUTF8: body[...])
        if !poll.systemAttributes.isEmpty {
            let known: KeyValuePairs<String, String?> = [
                "ApproximateReceiveCount": "\(job.attempt)",
                "SentTimestamp": job.age.map { "\(now - Int64($0 / .milliseconds(1)))" },
                // A job does not keep the time of an earlier lease.
                "ApproximateFirstReceiveTimestamp": job.attempt == 1 ? "\(now)" : nil,
                "AWSTraceHeader": texts[[MessageAttribute].traceName],
            ]
            json.key("Attributes")
            json.openObject()
            for case (let name, let value?) in known
            where poll.systemAttributes.contains(where: { $0 == "All" || $0 == name }) {
                json.key(name)
                json.string(value)
            }
            json.closeObject()
        }
        json.member("MD5OfMessageAttributes", sum(of: attributes))
        if !attributes.isEmpty { json.member(attributes) }
        json.closeObject()
    }

    private func sum(of attributes: [MessageAttribute]) -> String? {
        attributes.isEmpty ? nil : md5(attributes.digestInput)
    }
}

extension JSONWriter {
    fileprivate mutating func member(_ attributes: [MessageAttribute]) {
        key("MessageAttributes")
        openObject()
        for attribute in attributes {
            key(attribute.name)
            openObject()
            member("DataType", attribute.type)
            if attribute.isBinary {
                member("BinaryValue", inBase64: attribute.value[...])
            } else {
                member("StringValue", ifUTF8: attribute.value[...])
            }
            closeObject()
        }
        closeObject()
    }
}

extension Job.ID {
    /// The digits of `jobText`, grouped as in a UUID.
    package var uuid: String {
        var digits: [UInt8] = Array(jobText.utf8)
        for place in [20, 16, 12, 8] { digits.insert(UInt8(ascii: "-"), at: place) }
        return String(decoding: digits, as: UTF8.self)
    }
}
