// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Posts a batch of `pingctl send --lines`, and asks again while the node only needs time.
struct BatchPoster {
    typealias Answer = BatchAnswer<BatchResultBody>

    /// Bytes that an idempotency key leaves for the number of a line and that of an attempt.
    static let keySuffixBytes: Int = 20
    /// Runs that may have found no recipient for a batch, before its result is final.
    private static let attemptLimit: Int = 999

    private let node: GatewayClient
    private let order: SendOrderText
    private let key: String?
    /// The members of each line's object that say where and how it is sent.
    private let address: [UInt8]
    private let target: String
    /// Whether the node may have the last batch, although it has not said so.
    private(set) var isInDoubt: Bool = false
    private var hasConnected: Bool = false

    init(_ node: GatewayClient, _ order: SendOrderText, key: String?) {
        self.node = node
        self.order = order
        self.key = key
        let members = order.recipients + (order.isBestEffort ? ["\"reliable\":false"] : [])
        address = Array(members.map { $0 + "," }.joined().utf8)
        let query = QueryText([
            "timeout": order.timeout.text, "wait": order.wait,
            "durable": order.isDurable ? "true" : nil, "ttl": order.ttl?.text,
            "follow": order.follows ? "true" : nil, "topic": order.topic,
        ])
        target = "/send/batch" + query.text
    }

    /// Returns `nil` after SIGINT or SIGTERM.
    ///
    /// - `complain`: gets a sentence when the batch has to wait.
    mutating func post(_ batch: LineBatch, complain: (String) -> Void) -> Answer? {
        let upload = Upload(
            contentType: "application/x-ndjson",
            bytes: batch.body(to: address)
        )
        let begin: ContinuousClock.Instant = .now
        var attempt: Int = 1
        var hasComplained: Bool = false
        isInDoubt = false
        while !Signals.haveInterrupted {
            var request: TransferRequest = node.request(
                target,
                uploading: upload,
                waiting: GatewayClient.grace
            )
            // The key names the first line, so a later run finds the batch wherever it cuts it.
            let suffix: String = "\(batch.first)" + (attempt == 1 ? "" : "-\(attempt)")
            request.fields = key.map { ["Idempotency-Key: \($0).\(suffix)"] } ?? []
            guard let answer = perform(request) else { return nil }
            if answer.isReplay, answer.hasReachedNobody, attempt < Self.attemptLimit {
                attempt += 1
                continue
            }
            guard case .failure(.problem(let problem)) = answer.result, !answer.isReplay,
                passes(problem, after: begin.duration(to: .now))
            else { return answer }
            if problem.code == "outbox-full", !hasComplained {
                complain("waiting with \(batch.name) until there is room: \(problem.detail)")
                hasComplained = true
            }
            node.pool.pauseUnlessInterrupted(.seconds(1))
        }
        return nil
    }

    private mutating func perform(_ request: TransferRequest) -> Answer? {
        var isReplay: Bool = false
        do throws(PingctlError) {
            guard let reply = try node.pool.performUnlessInterrupted(request) else {
                isInDoubt = true
                return nil
            }
            hasConnected = true
            isReplay = reply.isReplay
            isInDoubt = false
            let body: BatchResultBody = try node.answer(to: reply, for: BatchResultBody.self).body
            return Answer(result: .success(body), isReplay: isReplay)
        } catch {
            // libcurl repeats a request with a key if its kept connection breaks, and reports only
            // the failure of the repetition.
            let mayBeRepetition: Bool =
                if case .transfer = error { key != nil && hasConnected } else { false }
            isInDoubt = isInDoubt || error.mayHaveBeenCarriedOut || mayBeRepetition
            // A node that has answered before is no wrong port.
            if case .transfer(.noResponse, let server) = error, hasConnected {
                return Answer(result: .failure(.transfer(.connectionLost, server)))
            }
            // An older node takes the path for that of a receipt.
            if case .problem(let problem) = error, error.isUnknownPath || problem.status == 405 {
                return Answer(result: .failure(.outdated(node.server)))
            }
            return Answer(result: .failure(error), isReplay: isReplay)
        }
    }

    /// Whether a refusal will pass by itself.
    private func passes(_ problem: ProblemBody, after time: Duration) -> Bool {
        switch problem.code {
        case "overloaded": time < order.timeout
        // The first request has the same timeout, and has begun earlier.
        case "idempotency-key-in-flight": time < order.timeout + GatewayClient.grace
        case "outbox-full": areAlive(problem.members ?? order.to)
        default: false
        }
    }

    /// Whether these members take messages, so that their outbox empties; without names, all.
    private func areAlive(_ names: [String]) -> Bool {
        guard let all = try? node.ask("/members", for: MembersBody.self).body else { return false }
        guard !names.isEmpty else { return all.counts.dead == 0 }
        return names.allSatisfy { name in
            all.members.contains { $0.name == name && ["alive", "suspect"].contains($0.state) }
        }
    }
}

extension BatchAnswer<BatchResultBody> {
    /// Whether it is known that no member has got a line, so that the lines may be sent again.
    fileprivate var hasReachedNobody: Bool {
        switch result {
        case .success(let body): body.copies == 0
        case .failure(.problem(let problem)): problem.code == "delivery-failed" && problem.retryable
        case .failure: false
        }
    }
}
