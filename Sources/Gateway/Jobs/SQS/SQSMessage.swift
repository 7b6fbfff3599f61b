// SPDX-License-Identifier: Apache-2.0

package import JobQueue

/// The parameters of `SendMessage`, or of one entry of its batch.
package struct SQSMessage: Equatable, Sendable {
    /// Bytes of the body and the attributes; also of all messages of a batch.
    static let sizeLimit: Int = JobContent.payloadLimit
    static let longestDelay: Int = 900

    package let job: NewJob
    package let attributes: [MessageAttribute]
    /// The system attribute `AWSTraceHeader`, if there is one.
    package let trace: [MessageAttribute]

    var size: Int { attributes.reduce(job.content.payload.count) { $0 + $1.size } }

    init(from fields: inout SQSParameters) throws(SQSError) {
        guard let body = try fields.bytes("MessageBody"), !body.isEmpty else {
            throw SQSParameters.missing("MessageBody")
        }
        guard body.isMessageText else {
            let message: String =
                "The body has a character that XML does not allow; encode it, as with Base64."
            throw SQSError(.invalidMessageContents, message)
        }
        for name in ["MessageGroupId", "MessageDeduplicationId"] where try fields.text(name) != nil
        {
            let lacking: String = "pingd has neither FIFO queues nor fair queues"
            throw SQSError(.unsupportedOperation, "Leave out \(name): \(lacking).")
        }
        var choices = JobChoices()
        choices.delay = try fields.seconds("DelaySeconds", atMost: Self.longestDelay)
        attributes = try Self.attributes(in: fields.object("MessageAttributes"))
        trace = try Self.attributes(in: fields.object("MessageSystemAttributes"))
        guard trace.allSatisfy({ $0.name == "AWSTraceHeader" && $0.type == "String" }) else {
            throw .invalid("The only system attribute is the String AWSTraceHeader.")
        }
        var texts: [String: String] = attributes.ofJob
        texts[[MessageAttribute].traceName] = trace.ofJob["AWSTraceHeader"]
        guard
            texts.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count })
                <= JobContent.attributeBytes
        else {
            throw .invalid(
                "pingd stores \(JobContent.attributeBytes) bytes of attributes for a message, "
                    + "with binary ones in Base64; put the rest into the body."
            )
        }
        var job = NewJob(id: 0, choices, JobContent(body, attributes: texts))
        job.fallback = .sqs
        self.job = job
        guard size <= Self.sizeLimit else {
            throw .invalid("A message with its attributes must not exceed \(Self.sizeLimit) bytes.")
        }
    }

    private static func attributes(in object: SQSParameters) throws(SQSError) -> [MessageAttribute]
    {
        guard object.members.count <= 10 else {
            throw .invalid(
                "A message is limited to 10 attributes, but this one has \(object.members.count)."
            )
        }
        var rest: SQSParameters = object
        return try object.members.map { member throws(SQSError) in
            try MessageAttribute(name: member.name, from: rest.object(member.name))
        }
    }
}
