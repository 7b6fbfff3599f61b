// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Makes messages of the lines of `pingctl send --lines`, by POST /send/batch.
struct MessageLines: LineDestination {
    let unit: String = "messages"
    let resumption: String?
    private let node: GatewayClient
    private let order: SendOrderText
    private var poster: BatchPoster
    private var totals = LineTotals()

    init(_ node: GatewayClient, _ order: SendOrderText, key: String?) {
        self.node = node
        self.order = order
        poster = BatchPoster(node, order, key: key)
        resumption = key != nil && order.isDurable ? "another run sends only the rest" : nil
    }

    var isInDoubt: Bool { poster.isInDoubt }
    var count: Int { totals.messages }
    var exitStatus: ExitStatus { totals.exitStatus(waits: !order.isDurable || order.wait != nil) }

    mutating func post(_ batch: LineBatch, complain: (String) -> Void) -> BatchPoster.Answer? {
        poster.post(batch, complain: complain)
    }

    mutating func add(
        _ answer: BatchPoster.Answer,
        of batch: LineBatch,
        complain: (String) -> Void
    ) throws(PingctlError) {
        let stored: BatchResultBody = try result(in: answer, of: batch, complain: complain)
        var body: BatchResultBody = stored
        if answer.isReplay { totals.replayed = (totals.replayed ?? 0) + batch.count }
        if answer.isReplay, order.wait != nil {
            let receipts = try BatchReceipts(
                of: stored,
                lines: batch.count,
                at: node,
                within: order.timeout
            )
            body = receipts.body
            if receipts.forgotten > 0 {
                totals.forgotten = (totals.forgotten ?? 0) + receipts.forgotten
            }
        }
        if let sentence = totals.add(body, of: batch) { complain(sentence) }
        guard stored.copies == 0 else { return }
        totals.unaddressed = (totals.unaddressed ?? 0) + batch.count
        complain("\(batch.name): \(SendCommand.isAlone)")
    }

    func showTotals(in session: CommandContext) { totals.show(in: session) }

    func outcome(through last: Int?, unansweredBatch: String?) -> String? {
        unansweredBatch.map { "\($0) may have been sent" }
    }

    /// Returns what has become of a batch; throws if the run cannot go on.
    private func result(
        in answer: BatchPoster.Answer,
        of batch: LineBatch,
        complain: (String) -> Void
    ) throws(PingctlError) -> BatchResultBody {
        do throws(PingctlError) {
            return try answer.result.get()
        } catch {
            guard case .problem(let problem) = error else { throw error }
            guard answer.isReplay else { throw .problem(batch.renumbered(problem)) }
            // Nothing can change this result, so it must not keep the later lines back.
            guard let results = problem.results, !results.isEmpty else {
                complain(SendCommand.isReplay)
                throw .problem(batch.renumbered(problem))
            }
            var body = BatchResultBody(id: problem.id, messages: batch.count)
            body.failed = results.count
            body.results = results
            return body
        }
    }
}
