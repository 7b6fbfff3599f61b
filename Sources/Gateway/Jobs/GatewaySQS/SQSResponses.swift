// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import SQS

/// Turns results and problems of the queues into responses of SQS.
extension SQSError {
    /// The nearest error of SQS, with the problem's own sentence and code.
    init(_ problem: Problem) {
        let code: Code =
            switch problem.body.status {
            case 401, 403, 421: .accessDenied
            case 409: .unsupportedOperation
            case 507: .overLimit
            case 408, 500...: .serviceUnavailable
            default: .invalidParameterValue
            }
        self.init(code, "\(problem.body.detail) (\(problem.body.code))")
    }

    var response: Response {
        var fields: HeaderFields = Response.fieldsOfSQS
        fields.append("x-amzn-query-error", queryError)
        return Response(status, fields: fields, body: body)
    }
}

extension Response {
    fileprivate static var fieldsOfSQS: HeaderFields {
        [
            "Content-Type": "application/x-amz-json-1.0", "Cache-Control": "no-store",
            "x-amzn-RequestId": UInt128.random(in: .min ... .max).uuid,
        ]
    }

    /// - `doubt`: why the result may be incomplete, for which SQS has no field.
    init(sqs json: JSONWriter, doubt: String? = nil) {
        self.init(fields: Self.fieldsOfSQS, body: json.bytes)
        if let doubt { fields.append("Pingd-Incomplete", doubt) }
    }

    /// - `members`: writes those of the body's object.
    init(doubt: String? = nil, sqs members: (inout JSONWriter) -> Void) {
        var json = JSONWriter()
        json.openObject()
        members(&json)
        json.closeObject()
        self.init(sqs: json, doubt: doubt)
    }
}

extension Handling {
    /// Runs `work`, which throws an `SQSError` or a `Problem`.
    static func sqs(within time: Duration, _ work: @escaping @Sendable () async throws -> Response)
        -> Handling
    {
        let late: @Sendable () -> Response = {
            let message =
                "No holder of the queue has responded; the request may have been carried out."
            return SQSError(.serviceUnavailable, message).response
        }
        return .task(Deadline(time, response: late)) {
            do {
                return try await work()
            } catch let problem as Problem {
                return SQSError(problem).response
            } catch {
                return (error as? SQSError)?.response ?? late()
            }
        }
    }
}
