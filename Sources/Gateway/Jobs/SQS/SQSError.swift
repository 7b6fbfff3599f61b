// SPDX-License-Identifier: Apache-2.0

package import HTTP1
import JSONText

/// Why SQS would refuse a request, or one entry of a batch.
package struct SQSError: Error, Equatable, Sendable {
    /// The names in SQS's JSON protocol, with those that all of Amazon's services share.
    package enum Code: String, CaseIterable, Sendable {
        case accessDenied = "AccessDenied"
        case batchEntryIdsNotDistinct = "BatchEntryIdsNotDistinct"
        case batchRequestTooLong = "BatchRequestTooLong"
        case emptyBatchRequest = "EmptyBatchRequest"
        case incompleteSignature = "IncompleteSignature"
        case invalidAction = "InvalidAction"
        case invalidAttributeName = "InvalidAttributeName"
        case invalidAttributeValue = "InvalidAttributeValue"
        case invalidBatchEntryId = "InvalidBatchEntryId"
        case invalidMessageContents = "InvalidMessageContents"
        case invalidParameterValue = "InvalidParameterValue"
        case messageNotInflight = "MessageNotInflight"
        case missingAuthenticationToken = "MissingAuthenticationToken"
        case missingParameter = "MissingParameter"
        case overLimit = "OverLimit"
        case queueDoesNotExist = "QueueDoesNotExist"
        case queueNameExists = "QueueNameExists"
        case receiptHandleIsInvalid = "ReceiptHandleIsInvalid"
        case serialization = "SerializationException"
        case serviceUnavailable = "ServiceUnavailable"
        case signatureDoesNotMatch = "SignatureDoesNotMatch"
        case tooManyEntriesInBatchRequest = "TooManyEntriesInBatchRequest"
        case unsupportedOperation = "UnsupportedOperation"

        /// The name in the Query protocol, which SDKs still give to programs.
        package var queryName: String {
            switch self {
            case .queueDoesNotExist: "AWS.SimpleQueueService.NonExistentQueue"
            case .queueNameExists: "QueueAlreadyExists"
            case .batchEntryIdsNotDistinct, .batchRequestTooLong, .emptyBatchRequest,
                .invalidBatchEntryId, .messageNotInflight, .tooManyEntriesInBatchRequest,
                .unsupportedOperation:
                "AWS.SimpleQueueService." + rawValue
            default: rawValue
            }
        }
    }

    package let code: Code
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    static func invalid(_ message: String) -> SQSError { SQSError(.invalidParameterValue, message) }

    static let fifo = SQSError(
        .unsupportedOperation,
        "pingd has no FIFO queues; use a standard queue, whose name does not end in .fifo."
    )

    package var status: HTTPStatus {
        switch code {
        case .accessDenied, .missingAuthenticationToken, .signatureDoesNotMatch, .overLimit:
            .forbidden
        case .receiptHandleIsInvalid: .notFound
        case .serviceUnavailable: .serviceUnavailable
        default: .badRequest
        }
    }

    var isSendersFault: Bool { code != .serviceUnavailable }

    /// The value of `x-amzn-query-error`.
    package var queryError: String { code.queryName + (isSendersFault ? ";Sender" : ";Receiver") }

    package var body: [UInt8] {
        var json = JSONWriter()
        json.openObject()
        json.member("__type", "com.amazonaws.sqs#" + code.rawValue)
        json.member("message", message)
        json.closeObject()
        return json.bytes
    }

    /// The response to a client of the Query protocol, which shows only an error in XML.
    package static let queryRefusal: String = """
        <?xml version="1.0"?>
        <ErrorResponse xmlns="http://queue.amazonaws.com/doc/2012-11-05/"><Error>\
        <Type>Sender</Type><Code>\(Code.unsupportedOperation.queryName)</Code>\
        <Message>pingd speaks only the JSON protocol of SQS, and not the Query protocol or SNS; \
        use an SDK from December 2023 or later.</Message></Error></ErrorResponse>

        """
}

extension String {
    /// The start of a client's text, for a message.
    var excerpt: String {
        "\"" + String(String.UnicodeScalarView(unicodeScalars.prefix(80))) + "\""
    }
}
