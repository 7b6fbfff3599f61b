// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// Finds out what has become of the pending copies in the stored response to a durable batch.
struct BatchReceipts {
    /// The pause between two questions about a copy that still waits.
    private static let pause: Duration = .milliseconds(100)

    private(set) var body: BatchResultBody
    /// Copies that wait no more, and whose result the node has forgotten.
    private(set) var forgotten: Int = 0

    /// Waits until the copies are settled, at most for `timeout`.
    init(of stored: BatchResultBody, lines: Int, at node: NodeClient, within timeout: Duration)
        throws(PingctlError)
    {
        body = stored
        guard let id = stored.id, stored.pending > 0 else { return }
        let end: ContinuousClock.Instant = .now + timeout
        let waiting: [RecipientResultBody] = stored.results.filter { $0.status == "queued" }
        // A response that lists no pending copy is that of the moment of storing, when all were.
        let byLine: [Int: [RecipientResultBody]] = Dictionary(grouping: waiting) { $0.line ?? 1 }
        body.results.removeAll { $0.status == "queued" }
        for line in waiting.isEmpty ? Array(1...lines) : byLine.keys.sorted() {
            guard !Signals.haveInterrupted else { break }
            let names: [String]? = byLine[line]?.map(\.to)
            guard let copies = try Self.copies(of: "\(id).\(line)", to: names, node, until: end)
            else {
                let count: Int = names?.count ?? stored.pending / lines
                body.pending = body.pending - count
                forgotten = forgotten + count
                continue
            }
            for copy in copies { add(copy, inLine: line) }
        }
        body.results.sort { $0.line ?? 1 < $1.line ?? 1 }
    }

    /// Returns the copies of a message for these members, or for all; `nil` if it is forgotten.
    private static func copies(
        of id: String,
        to names: [String]?,
        _ node: NodeClient,
        until end: ContinuousClock.Instant
    ) throws(PingctlError) -> [RecipientResultBody]? {
        while true {
            let receipt: SendResultBody
            do throws(PingctlError) {
                let target: String = "/send/" + PercentEncoding.encode(id)
                receipt = try node.ask(target, for: SendResultBody.self).body
            } catch {
                guard case .problem(let problem) = error, problem.code == "unknown-message" else {
                    throw error
                }
                return nil
            }
            guard receipt.pending ?? 0 > 0, .now < end, !Signals.haveInterrupted else {
                // The only copy of a message that follows its key may have another recipient now.
                guard let names, receipt.results.count > 1 else { return receipt.results }
                return receipt.results.filter { names.contains($0.to) }
            }
            node.pool.pauseUnlessInterrupted(pause)
        }
    }

    private mutating func add(_ copy: RecipientResultBody, inLine line: Int) {
        if copy.status != "queued" { body.pending &-= 1 }
        if copy.status == "delivered" { body.delivered &+= 1 }
        if copy.status == "failed" { body.failed &+= 1 }
        guard ["queued", "failed"].contains(copy.status) else { return body.sent &+= 1 }
        var copy: RecipientResultBody = copy
        copy.line = line
        body.results.append(copy)
    }
}
