// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import JobQueue
import Synchronization

/// Brings acknowledgements and other changes of leases to the primaries of their jobs.
final class LeaseChanger: Sendable {
    /// The first outcome for each token of a request, and the holder that has given it.
    private typealias Outcomes = Result<([JobRequests.Outcome], member: String), Problem>

    private let search: HolderSearch
    /// By the bytes of the request without its tokens.
    private let shared: SharedCalls<[UInt8], QueueRequest, Outcomes>
    /// The calls of `giveBack` that have not ended.
    private let givingBack = Atomic<Int>(0)

    init(_ search: HolderSearch) {
        self.search = search
        shared = SharedCalls { _, requests in await Self.carry(requests, by: search) }
    }

    private static func carry(_ requests: [QueueRequest], by search: HolderSearch) async
        -> [Outcomes]
    {
        var action: QueueRequest.Action = requests[0].action
        action.tokens = requests.flatMap(\.action.tokens)
        do throws(Problem) {
            let (reply, member) = try await search.ask(QueueRequest(action, in: requests[0].queue))
            var rest = reply.outcomes(count: action.tokens.count)[...]
            return requests.map { request in
                defer { rest = rest.dropFirst(request.action.tokens.count) }
                return .success((Array(rest.prefix(request.action.tokens.count)), member))
            }
        } catch {
            return requests.map { _ in .failure(error) }
        }
    }

    /// Returns the tokens that are outdated.
    ///
    /// Each request repeats its own tokens, so a job that is changing hands delays no other client.
    func change(_ action: QueueRequest.Action, in queue: String) async throws(Problem)
        -> [LeaseToken]
    {
        func request(for tokens: [LeaseToken]) -> QueueRequest {
            var part: QueueRequest.Action = action
            part.tokens = tokens
            return QueueRequest(part, in: queue)
        }
        let end = ContinuousClock.now + QueueBudget.search
        let key: [UInt8] = request(for: []).bytes
        var outdated: [LeaseToken] = []
        var open: [LeaseToken] = action.tokens
        while !open.isEmpty {
            let answer = await shared.ask(request(for: open), of: .init(jobs: open.count), in: key)
            guard let (outcomes, first) = try answer?.get() else { throw .holderUnavailable([]) }
            var referred: [String: [LeaseToken]] = [:]
            for (token, outcome) in zip(exchange(&open, with: []), outcomes) {
                switch outcome {
                case .changed: break
                case .outdated: outdated.append(token)
                case .later: open.append(token)
                case .ask(let member): referred[member, default: []].append(token)
                }
            }
            for (member, tokens) in referred {
                let request: QueueRequest = request(for: tokens)
                try search.view().members.check(request, for: member)
                let reply = await search.calls.ask(member, request, hasAlternative: true)
                for (token, outcome) in zip(tokens, reply.outcomes(count: tokens.count))
                where outcome != .changed {
                    if outcome == .outdated { outdated.append(token) } else { open.append(token) }
                }
            }
            guard !open.isEmpty else { break }
            guard await search.pause(HolderSearch.retryPause, before: end) else {
                throw .holderUnavailable([first])
            }
        }
        return outdated
    }

    /// Ends leases that have reached no worker, so that their jobs lose no time and no attempt.
    func giveBack(_ tokens: [LeaseToken], to queue: String) {
        guard !tokens.isEmpty else { return }
        givingBack.add(1, ordering: .relaxed)
        Task {
            _ = try? await change(.giveBack(tokens), in: queue)
            givingBack.subtract(1, ordering: .releasing)
        }
    }

    var isGivingBack: Bool { givingBack.load(ordering: .acquiring) > 0 }
}

extension QueueReply {
    /// `later` for every token, unless this reply has an outcome for each.
    fileprivate func outcomes(count: Int) -> [JobRequests.Outcome] {
        guard case .outcomes(let outcomes) = self, outcomes.count == count else {
            return Array(repeating: .later, count: count)
        }
        return outcomes
    }
}
