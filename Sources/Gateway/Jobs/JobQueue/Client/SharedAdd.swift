// SPDX-License-Identifier: Apache-2.0

/// The requests of senders that share a call.
///
/// Those without an idempotency key get consecutive ids, and so become one series. If a shared call
/// is refused, each request is made alone, and gets its own answer.
struct SharedAdd: Sendable {
    /// The requests that can share a call.
    struct Kind: Hashable, Sendable {
        let queue: String
        let minCopies: Int
        let hasKeys: Bool
    }

    struct Part: Sendable {
        let ticket: Requester.Ticket
        var jobs: [NewJob]
    }

    let kind: Kind
    private(set) var parts: [Part]
    /// Whether it is a part of a call that was refused.
    private(set) var isRetry: Bool = false

    init(_ parts: consuming [Part], of kind: Kind, on node: any AskedNode) {
        self.kind = kind
        self.parts = parts
        guard !kind.hasKeys else { return }
        let count: Int = self.parts.reduce(0) { $0 + $1.jobs.count }
        var ids: ArraySlice<Job.ID> = node.newIDs(count, in: kind.queue)[...]
        for index in self.parts.indices {
            self.parts[index].jobs.number(ids)
            ids = ids.dropFirst(self.parts[index].jobs.count)
        }
    }

    var request: QueueRequest {
        let jobs: [NewJob] = parts.count == 1 ? parts[0].jobs : parts.flatMap(\.jobs)
        return QueueRequest(.add(jobs, minCopies: kind.minCopies), in: kind.queue)
    }

    /// One for each request, with the same ids.
    var retries: [SharedAdd] {
        parts.map { part in
            var alone: SharedAdd = self
            alone.parts = [part]
            alone.isRetry = true
            return alone
        }
    }

    /// Whether this end of the search holds for each of the requests.
    func isDecided(by end: Result<HolderAnswer, QueueFailure>) -> Bool {
        guard parts.count > 1, case .success(let answer) = end else { return true }
        return if case .added = answer.reply { true } else { false }
    }

    func result(of part: Part, after end: Result<HolderAnswer, QueueFailure>) -> ClientResult {
        let answer: HolderAnswer
        do { answer = try end.get() } catch { return .failed(error) }
        return switch answer.reply {
        case .added(let copies, _) where copies < kind.minCopies:
            .failed(.copyMissing(at: answer.member, hasKey: kind.hasKeys))
        case .added(let copies, let isRepeated):
            .added(part.jobs.map(\.id), copies: copies, isRepeated: isRepeated && kind.hasKeys)
        case .refused(let refusal, let limit):
            .failed(.refused(refusal, limit: limit, by: answer.member))
        default: .failed(.unavailable([answer.member], isSafe: kind.hasKeys))
        }
    }
}

extension [NewJob] {
    /// Gives the jobs the first of these ids.
    package mutating func number(_ ids: ArraySlice<Job.ID>) {
        for (index, id) in zip(indices, ids) { self[index].id = id }
    }
}
