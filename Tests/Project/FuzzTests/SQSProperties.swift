// SPDX-License-Identifier: Apache-2.0

import HTTP1
import JSONText
import JobQueue
import SQS

/// The name of an action of SQS, a line feed, and a body; the name also stands for a signature.
enum SQSProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let name = String(decoding: input.prefix { $0 != 0x0A }, as: UTF8.self)
        let fields: HeaderFields = [
            "Authorization": "AWS4-HMAC-SHA256 " + name, "X-Amz-Date": String(name.suffix(16)),
            "Host": "a",
        ]
        try? RequestSignature(in: fields).checkAge(atUnixSeconds: 0)
        let request: SQSRequest
        do {
            let body = Array(input.drop { $0 != 0x0A }.dropFirst())
            request = try SQSRequest(target: "AmazonSQS." + name, body: body)
        } catch {
            return try hold(
                isJSON(error.body) && error.body.count < 8_192,
                "an error is short JSON"
            )
        }
        guard case .send(let entries) = request.action else { return }
        let jobs: [NewJob] = entries.items.map(\.job)
        try hold((1...10).contains(entries.results.count), "a batch has 1 to 10 entries")
        let adding = QueueRequest(.add(jobs, minCopies: 1), in: request.queue)
        try hold(QueueRequest.read(adding.bytes) == adding, "a holder reads the jobs")
        for job in jobs {
            try hold(
                job.content.attributes.count <= JobContent.attributeLimit,
                "the attributes fit"
            )
        }
        let response = try? SQSResults { "\($0.count)" }.sent(entries, as: jobs.map(\.id))
        try hold(response.map { isJSON($0.bytes) } == true, "the response is JSON")
    }

    private static func isJSON(_ bytes: [UInt8]) -> Bool {
        var reader = JSONReader(bytes)
        return (try? reader.skip()) == bytes.indices
    }
}
