// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Makes messages of the lines of `pingctl send --lines`, by POST /send/batch.
///
/// A second run with the same idempotency key finds its batches by their line numbers, and stops at
/// the first whose lines or options differ, `--wait` included. It also sends the lines that had no
/// recipient, and with `--wait` it waits for the earlier lines too. Without `--durable`, a key does
/// not cover a batch during which the node was killed.
struct MessageLines: LineDestination {
    typealias Answer = PostAnswer<BatchResultBody>

    /// Bytes that an idempotency key leaves for the number of a line and that of an attempt.
    static let keySuffixBytes: Int = 20
    /// Runs that may have found no recipient for a batch, before its result is final.
    private static let attemptLimit: Int = 999

    let unit: String = "messages"
    let resumption: String?
    private let node: NodeClient
    private let outgoing: SendRequestText
    private let poster: Poster
    private let key: String?
    /// The members of each line's object that say where and how it is sent.
    private let address: [UInt8]
    private let target: String
    private var totals = LineTotals()

    init(_ node: NodeClient, _ outgoing: SendRequestText, key: String?) {
        self.node = node
        self.outgoing = outgoing
        self.key = key
        poster = Poster(node)
        resumption = key != nil && outgoing.isDurable ? "another run sends only the rest" : nil
        let members = outgoing.recipients + (outgoing.isBestEffort ? ["\"reliable\":false"] : [])
        address = Array(members.map { $0 + "," }.joined().utf8)
        let query = QueryText([
            "timeout": outgoing.timeout.text, "wait": outgoing.wait,
            "durable": outgoing.isDurable ? "true" : nil, "ttl": outgoing.ttl?.text,
            "follow": outgoing.follows ? "true" : nil, "topic": outgoing.topic,
        ])
        target = "/send/batch" + query.text
    }

    var isInDoubt: Bool { poster.isInDoubt }
    var count: Int { totals.messages }
    var exitStatus: ExitStatus {
        totals.exitStatus(waits: !outgoing.isDurable || outgoing.wait != nil)
    }

    /// Asks again while the node only needs time.
    func post(_ batch: LineBatch, complain: (String) -> Void) -> Answer? {
        // The key names the first line, so a later run finds the batch wherever it cuts it.
        let key: String? = key.map { "\($0).\(batch.first)" }
        let begin: ContinuousClock.Instant = .now
        var attempt: Int = 1
        var hasComplained: Bool = false
        let upload: Upload = batch.upload(to: address)
        return poster.post(upload, to: target, key: key) { (answer: Answer) in
            if let key, answer.isReplay, answer.hasReachedNobody, attempt < Self.attemptLimit {
                attempt += 1
                return .underKey("\(key)-\(attempt)")
            }
            guard case .failure(.problem(let problem)) = answer.result, !answer.isReplay,
                passes(problem, after: begin.duration(to: .now))
            else { return nil }
            if problem.code == "outbox-full", !hasComplained {
                complain("waiting with \(batch.name) until there is room: \(problem.detail)")
                hasComplained = true
            }
            return .after(.seconds(1))
        }
    }

    mutating func add(
        _ answer: Answer,
        of batch: LineBatch,
        complain: (String) -> Void
    ) throws(PingctlError) {
        let stored: BatchResultBody = try result(in: answer, of: batch, complain: complain)
        var body: BatchResultBody = stored
        if answer.isReplay { totals.replayed = (totals.replayed ?? 0) + batch.count }
        if answer.isReplay, outgoing.wait != nil {
            let receipts = try BatchReceipts(
                of: stored,
                lines: batch.count,
                at: node,
                within: outgoing.timeout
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
        in answer: Answer,
        of batch: LineBatch,
        complain: (String) -> Void
    ) throws(PingctlError) -> BatchResultBody {
        do throws(PingctlError) {
            return try answer.result.get().body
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

    /// Whether a refusal will pass by itself.
    private func passes(_ problem: ProblemBody, after time: Duration) -> Bool {
        switch problem.code {
        case "overloaded": time < outgoing.timeout
        // The first request has the same timeout, and has begun earlier.
        case "idempotency-key-in-flight": time < outgoing.timeout + NodeClient.grace
        // An empty list means a full disk.
        case "outbox-full": problem.members.map { !$0.isEmpty && areAlive($0) } == true
        default: false
        }
    }

    /// Whether these members take messages, so that their outbox empties.
    private func areAlive(_ names: [String]) -> Bool {
        guard let all = try? node.ask("/members", for: MembersBody.self).body else { return false }
        return names.allSatisfy { name in
            all.members.contains { $0.name == name && ["alive", "suspect"].contains($0.state) }
        }
    }
}

extension PostAnswer<BatchResultBody> {
    /// Whether it is known that no member has got a line, so that the lines may be sent again.
    fileprivate var hasReachedNobody: Bool {
        switch result {
        case .success(let reply): reply.body.copies == 0
        case .failure(.problem(let problem)): problem.code == "delivery-failed" && problem.retryable
        case .failure: false
        }
    }
}
