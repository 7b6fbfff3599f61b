// SPDX-License-Identifier: Apache-2.0

import JobQueue
import TestSupport
import Testing
import TextForms
import WireSecurity

@testable import SQS

@Suite(.scoped) struct SQSRequestTests {
    private func request(_ action: String, _ members: String) throws(SQSError) -> SQSRequest {
        try SQSRequest(
            target: "AmazonSQS." + action,
            body: Array(#"{"QueueUrl":"http://a/0/q/",\#(members)}"#.utf8)
        )
    }

    private static func attribute(_ name: String, _ type: String, _ value: String) -> String {
        #""MessageBody":"a","MessageAttributes":{"\#(name)":{"DataType":"\#(type)",\#(value)}}"#
    }

    private static let refusals: [(String, String, SQSError.Code)] = [
        ("Publish", #""a":1"#, .invalidAction),
        ("SendMessage", #""MessageBody":"#, .serialization),
        ("SendMessage", #""MessageBody":1"#, .serialization),
        ("SendMessage", #""MessageBody":null"#, .missingParameter),
        ("SendMessage", #""MessageBody":"a","Priority":1"#, .invalidParameterValue),
        ("SendMessage", #""MessageBody":"a","DelaySeconds":1.5"#, .invalidParameterValue),
        (
            "SendMessage", attribute("aws.a", "String", #""StringValue":"a""#),
            .invalidParameterValue
        ),
        ("SendMessage", attribute("a..b", "String", #""StringValue":"a""#), .invalidParameterValue),
        ("SendMessage", attribute("a", "String", #""StringValue":"""#), .invalidParameterValue),
        ("SendMessage", attribute("a", "Number", #""StringValue":"0x1""#), .invalidParameterValue),
        ("SendMessage", attribute("a", "Binary", #""StringValue":"a""#), .invalidParameterValue),
        ("SendMessage", attribute("a", "Binary", #""BinaryValue":"?""#), .invalidParameterValue),
        ("ReceiveMessage", #""VisibilityTimeout":43201"#, .invalidParameterValue),
        ("ChangeMessageVisibility", #""ReceiptHandle":"a""#, .missingParameter),
        ("SetQueueAttributes", #""Attributes":{"DelaySeconds":"901"}"#, .invalidAttributeValue),
        ("SetQueueAttributes", #""Attributes":{"QueueArn":"a"}"#, .invalidAttributeName),
        (
            "SetQueueAttributes", #""Attributes":{"MaximumMessageSize":"2000000"}"#,
            .invalidAttributeValue
        ),
    ]

    @Test(arguments: refusals)
    func `a flaw gets its error`(action: String, members: String, code: SQSError.Code) {
        #expect(#expect(throws: SQSError.self) { try request(action, members) }?.code == code)
    }

    @Test func `reading stops in a body of very many values`() {
        let values = String(repeating: "1,", count: 5_000)
        let error = #expect(throws: SQSError.self) {
            try request("PurgeQueue", #""a":[\#(values)?"#)
        }
        #expect(error?.code == .invalidParameterValue)
    }

    @Test func `attributes keep their types in a job, and have the sum that moto computes`() throws
    {
        let sent = try request(
            "SendMessage",
            #"""
            "MessageBody":"a","MessageAttributes":{"b":{"DataType":"Number.int","StringValue":"7"},
            "A":{"DataType":"Binary","BinaryValue":"AP8="}}
            """#
        )
        guard case .send(let entries) = sent.action, let message = entries.items.first else {
            throw TestFailure("\(sent)")
        }
        let stored = [MessageAttribute](ofJob: message.job.content.attributes)
        #expect(sent.queue == "q" && stored == message.attributes.reversed())
        #expect(
            ContentHash.md5(stored.digestInput).hexadecimal == "bf260ee94d36974de404a4e9fd54917b"
        )
    }
}
