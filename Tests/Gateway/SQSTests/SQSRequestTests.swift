// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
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

    private static let target: String = #""deadLetterTargetArn":"arn:aws:sqs:r:1:dead""#

    private func attributes(_ values: [String: String]) throws -> QueueAttributes {
        let members: [String] = values.map {
            "\($0.key.debugDescription):\($0.value.debugDescription)"
        }
        let set = try request(
            "SetQueueAttributes",
            #""Attributes":{\#(members.joined(separator: ","))}"#
        )
        guard case .setAttributes(let attributes) = set.action else { throw TestFailure("\(set)") }
        return attributes
    }

    private static let policies: [(String, SQSError.Code, String)] = [
        ("{", .invalidAttributeValue, "not a valid JSON map"),
        ("[]", .invalidAttributeValue, "not a valid JSON map"),
        ("{}", .invalidParameterValue, "mandatory attribute: maxReceiveCount"),
        (#"{"maxReceiveCount":3}"#, .invalidParameterValue, "attribute: deadLetterTargetArn"),
        (#"{\#(target),"maxReceiveCount":0}"#, .invalidParameterValue, "from 1 to 1000"),
        (#"{\#(target),"maxReceiveCount":"1001"}"#, .invalidParameterValue, "from 1 to 1000"),
        (#"{\#(target),"maxReceiveCount":true}"#, .invalidParameterValue, "from 1 to 1000"),
        (#"{\#(target),"maxReceiveCount":3,"a":1}"#, .invalidParameterValue, "Only"),
        (
            #"{"deadLetterTargetArn":"dead","maxReceiveCount":3}"#, .invalidParameterValue,
            "value for deadLetterTargetArn"
        ),
        (
            #"{"deadLetterTargetArn":"arn:aws:sqs:r:1:a/b","maxReceiveCount":3}"#,
            .invalidParameterValue, "value for deadLetterTargetArn"
        ),
    ]

    @Test(arguments: policies)
    func `a malformed redrive policy gets Amazon's error`(
        policy: String,
        code: SQSError.Code,
        words: String
    ) {
        let error = #expect(throws: SQSError.self) { try attributes(["RedrivePolicy": policy]) }
        #expect(error?.code == code && error?.message.contains(words) == true)
    }

    @Test(arguments: ["3", #""3""#])
    func `a redrive policy sets two settings, and an empty one removes them`(count: String) throws {
        let three = try attributes([
            "RedrivePolicy": #"{\#(Self.target),"maxReceiveCount":\#(count)}"#
        ])
        let change: SettingsChange = three.change(revision: 1)
        #expect(change.fields == [.attempts, .deadLetterQueue])
        #expect(change.values?.defaults.attemptLimit == 3)
        #expect(change.values?.deadLetterQueue == "dead")
        let off = try attributes(["RedrivePolicy": ""])
        #expect(off.change(revision: 1).fields == change.fields)
        #expect(off.change(revision: 1).values == QueueSettings())

        // A creation changes no setting that the queue has.
        var settings = QueueSettings()
        settings.defaults.attemptLimit = 5
        #expect(three.conflict(with: settings) == "RedrivePolicy")
        #expect(three.conflict(with: change.values) == nil && off.conflict(with: settings) == nil)
        #expect(
            three.missing(in: settings, isNew: false).redrive == .on(attempts: 5, target: "dead")
        )
        settings.defaults.attemptLimit = 3
        settings.deadLetterQueue = "other"
        #expect(three.conflict(with: settings) == "RedrivePolicy")
        for wanted in [three, off] { #expect(wanted.missing(in: settings, isNew: false).isEmpty) }
        #expect(three.missing(in: nil, isNew: false) == three)
    }

    @Test func `a creation with Amazon's defaults finds a queue that was made without any`() throws
    {
        let plain = try attributes(["FifoQueue": "false"]).missing(in: nil, isNew: true)
        var settings = try #require(plain.change(revision: 1).values)
        let defaults = try attributes([
            "VisibilityTimeout": "30", "DelaySeconds": "0", "MessageRetentionPeriod": "345600",
            "ReceiveMessageWaitTimeSeconds": "0", "MaximumMessageSize": "1048576",
        ])
        #expect(defaults.conflict(with: settings) == nil)
        #expect(defaults.missing(in: settings, isNew: false).isEmpty)
        settings.lease = .milliseconds(30_500)
        #expect(defaults.conflict(with: settings) == nil)
        settings.defaults.ttl = .seconds(3_600)
        #expect(defaults.conflict(with: settings) == "MessageRetentionPeriod")
    }

    @Test func `a sender with a message group is told to leave that out`() {
        let error = #expect(throws: SQSError.self) {
            try request("SendMessage", #""MessageBody":"a","MessageGroupId":"g""#)
        }
        #expect(error?.code == .unsupportedOperation)
        #expect(error?.message.hasPrefix("Leave out MessageGroupId") == true)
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
