// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import JobQueue
import Reactor
import WireSecurity

/// Gives new jobs their ids, and brings them to a holder.
///
/// Requests without an idempotency key that share a call get consecutive ids, and so become one
/// series. If a shared call is refused, each request is made alone, and gets its own answer.
struct JobAdder: Sendable {
    typealias Added = (ids: [Job.ID], copies: Int, isRepeated: Bool)
    private typealias Outcome = Result<Added, Problem>

    /// The requests that can share a call.
    private struct Kind: Hashable, Sendable {
        let queue: String
        let minCopies: Int
        let hasKeys: Bool
    }

    private let shared: SharedCalls<Kind, [NewJob], Outcome>

    init(_ search: HolderSearch) {
        shared = SharedCalls { kind, requests in await Self.carry(requests, of: kind, by: search) }
    }

    /// Stores all of the jobs or none.
    func add(_ jobs: consuming [NewJob], to queue: String, key: String?, minCopies: Int)
        async throws(Problem) -> Added
    {
        if let key { jobs.number(Self.ids(of: jobs, in: queue, key: key)[...]) }
        let kind = Kind(queue: queue, minCopies: minCopies, hasKeys: key != nil)
        let (count, bytes): (Int, Int) = (jobs.count, jobs.reduce(0) { $0 + $1.content.size })
        let outcome: Outcome? = await shared.ask(
            jobs,
            of: .init(jobs: count, bytes: bytes),
            in: kind
        )
        guard let outcome else { throw .holderUnavailable([], isSafe: key != nil) }
        return try outcome.get()
    }

    private static func ids(of jobs: [NewJob], in queue: String, key: String) -> [Job.ID] {
        var payloads: [UInt8] = []
        for job in jobs {
            withUnsafeBytes(of: UInt32(job.content.payload.count).bigEndian) { payloads += $0 }
            payloads += job.content.payload
        }
        return JobIDs.keyed(
            jobs.count,
            key: ContentHash.sha256(Array("\(queue) \(key)".utf8)),
            payloads: ContentHash.sha256(payloads),
            for: queue
        )
    }

    private static func carry(_ given: [[NewJob]], of kind: Kind, by search: HolderSearch) async
        -> [Outcome]
    {
        var requests: [[NewJob]] = given
        if !kind.hasKeys {
            var ids: ArraySlice<Job.ID> = JobIDs.random(
                requests.reduce(0) { $0 + $1.count },
                unixMilliseconds: WallClock.microseconds / 1_000,
                chance: .random(in: 0 ... .max),
                for: kind.queue
            )[...]
            for index in requests.indices {
                requests[index].number(ids)
                ids = ids.dropFirst(requests[index].count)
            }
        }
        guard requests.count > 1 else { return [await add(requests[0], of: kind, by: search)] }
        let all = QueueRequest(
            .add(requests.flatMap(\.self), minCopies: kind.minCopies),
            in: kind.queue
        )
        var mayBeDone: Bool = false
        if (try? search.view())?.members.earlier(than: all.leastForm).isEmpty == true {
            do throws(Problem) {
                let answer: HolderSearch.Answer = try await search.ask(all, mayBeDone: &mayBeDone)
                if case .added = answer.reply {
                    return requests.map { outcome(of: $0, kind, answer) }
                }
            } catch {
                return requests.map { _ in .failure(error) }
            }
        }
        let alone: [Task<Outcome, Never>] = requests.map { [mayBeDone] jobs in
            Task { await add(jobs, of: kind, by: search, mayBeDone: mayBeDone) }
        }
        var outcomes: [Outcome] = []
        for task in alone { outcomes.append(await task.value) }
        return outcomes
    }

    private static func add(
        _ jobs: [NewJob],
        of kind: Kind,
        by search: HolderSearch,
        mayBeDone: Bool = false
    )
        async -> Outcome
    {
        let request = QueueRequest(.add(jobs, minCopies: kind.minCopies), in: kind.queue)
        var mayBeDone: Bool = mayBeDone
        do throws(Problem) {
            return outcome(of: jobs, kind, try await search.ask(request, mayBeDone: &mayBeDone))
        } catch {
            return .failure(error)
        }
    }

    private static func outcome(of jobs: [NewJob], _ kind: Kind, _ answer: HolderSearch.Answer)
        -> Outcome
    {
        switch answer.reply {
        case .added(let copies, _) where copies < kind.minCopies:
            .failure(.copyMissing(at: answer.member, hasKey: kind.hasKeys))
        case .added(let copies, let isRepeated):
            .success((jobs.map(\.id), copies, isRepeated && kind.hasKeys))
        case .refused(let refusal, let limit):
            .failure(.refusal(refusal, limit: limit, of: kind.queue, at: answer.member))
        default: .failure(.holderUnavailable([answer.member], isSafe: kind.hasKeys))
        }
    }
}

extension [NewJob] {
    /// Gives the jobs the first of these ids.
    fileprivate mutating func number(_ ids: ArraySlice<Job.ID>) {
        for (index, id) in zip(indices, ids) { self[index].id = id }
    }
}
