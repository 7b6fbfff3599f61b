// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import JSONText
import Memberlist
import Serf
import Synchronization

/// Asks members a query, and brings their answers: by Serf's gossip in a Serf cluster, otherwise by
/// a call to each member.
final class QueryAsker: Sendable {
    /// Queries of this node that may be under way at once; as many as `SerfParticipant` lets run.
    static let limit = 64
    /// Bytes that all answers to one query may have together.
    ///
    /// The members share them: 500 members may answer with 33,554 bytes each.
    static let answerBytes = 16 << 20
    /// How long members are waited for if the client does not say, in a cluster without Serf.
    private static let usualTimeout = Duration.seconds(10)

    private let access: NodeAccess
    private let underWay = Atomic(0)

    init(_ access: NodeAccess) { self.access = access }

    /// Asks a query, and returns when each member that was asked has answered, or when the time is
    /// over.
    ///
    /// Throws if the query was not sent; then `answers` has not begun.
    func ask(_ query: QueryRequest, _ answers: some QueryAnswers) async throws(Problem) {
        defer { underWay.subtract(1, ordering: .relaxed) }
        guard underWay.add(1, ordering: .relaxed).newValue <= Self.limit else {
            throw .tooManyQueries(limit: Self.limit)
        }
        let members = try query.members(in: access.roster)
        if access.node.speaksSerf, let question = query.question(for: members) {
            try await gossip(
                question,
                answers,
                away: members.filter { !access.roster.isPresent($0) }
            )
        } else {
            await call(members, query, answers)
        }
    }

    // MARK: Serf

    /// Serf expects no answer of the members that are `away`, and so would not call them silent.
    private func gossip(
        _ question: Question,
        _ answers: some QueryAnswers,
        away: [String]
    ) async throws(Problem) {
        let start = ContinuousClock.now
        let replies: AsyncStream<SerfReply>
        switch await access.node.ask(question) {
        case nil: throw .nodeStopped
        case .failure(let refusal)?: throw .serf(refusal, payloadBytes: question.payload.count)
        case .success(let stream)?: replies = stream
        }
        var missing = Set<String>(away)
        answers.begin()
        for await reply in replies {
            switch reply {
            case .answered(let member, let payload):
                missing.remove(member)
                answers.add(QueryAnswerBody(payload, from: member, since: start))
            case .ended(let silent): return answers.end(silent: missing.union(silent).sorted())
            }
        }
    }

    // MARK: Lanes

    private func call(
        _ members: [String],
        _ query: QueryRequest,
        _ answers: some QueryAnswers
    ) async {
        answers.begin()
        let start = ContinuousClock.now
        let limit = min(PeerMethod.query.rules.replyLimit, Self.answerBytes / max(1, members.count))
        let body = QueryMessage(name: query.name, payload: query.payload).bytes
        let timeout: Duration = query.timeout ?? Self.usualTimeout
        var silent: [String] = []
        await FanOut.ask(members) { [node = access.node] member -> CallResult in
            let call = OutgoingCall(member, PeerMethod.query.rawValue, body: body, timeout: timeout)
            do throws(CallError) {
                return .success(try await call.reply(atMost: limit, by: node.call))
            } catch {
                return .failure(error)
            }
        } take: { member, result in
            var answer: QueryAnswerBody
            switch result {
            case .success(let payload):
                answer = QueryAnswerBody(payload, from: member, since: start)
            case .failure(let error):
                guard let reason = Self.reason(of: error) else { return silent.append(member) }
                answer = QueryAnswerBody(from: member, ms: start.age, error: reason)
            }
            answer.detour = access.node.routes.relay(to: member)
            answers.add(answer)
        }
        answers.end(silent: silent.sorted())
    }

    /// Why a member has no answer; `nil` if it was silent, or if no application there takes the
    /// query.
    private static func reason(of error: CallError) -> String? {
        switch error {
        case .failed(""): "The application failed without a reason."
        case .failed(let message): message
        case .tooLarge(let limit): "The answer is larger than \(limit) bytes."
        case .notCapable: "The member does not run pingd, or has --no-lanes."
        default: nil
        }
    }
}

extension QueryAnswerBody {
    fileprivate init(
        _ payload: [UInt8],
        from member: String,
        since start: ContinuousClock.Instant
    ) {
        self.init(from: member, ms: start.age)
        bytes = payload.count
        text = String(validating: payload, as: UTF8.self)
        base64 = Base64.encode(payload)
    }
}

extension ContinuousClock.Instant {
    /// Milliseconds since then.
    fileprivate var age: Double { duration(to: .now) / .milliseconds(1) }
}

/// The body of a `pingd.query` call (docs/internals/lane-protocol.md §8): the length of the query's
/// name in one byte, the name, and the payload.
struct QueryMessage: Equatable, Sendable {
    var name: String
    var payload: [UInt8]

    init(name: String, payload: [UInt8]) {
        self.name = name
        self.payload = payload
    }

    /// Reads a body; `nil` for other bytes.
    init?(_ bytes: [UInt8]) {
        guard let length = bytes.first, length > 0, bytes.count > Int(length),
            let name = String(validating: bytes[1...Int(length)], as: UTF8.self)
        else { return nil }
        self.init(name: name, payload: Array(bytes[(Int(length) + 1)...]))
    }

    var bytes: [UInt8] { [UInt8(clamping: name.utf8.count)] + Array(name.utf8) + payload }
}
