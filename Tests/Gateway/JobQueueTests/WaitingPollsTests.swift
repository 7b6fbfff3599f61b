// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import JobQueue

/// The polls of one queue at the node that their workers ask.
@Suite(.scoped) final class WaitingPollsTests {
    private var line = WaitingPolls()
    private var now = Instant.origin

    private func demand(_ limit: Int = 1, wait: Int = 20, _ worker: String = "w") -> JobDemand {
        JobDemand(limit: limit, duration: nil, wait: .seconds(wait), worker: worker)
    }

    private func jobs(_ ids: ClosedRange<Job.ID>, for demand: Int = 0) -> [JobRequests.Leased] {
        ids.map { id in
            let token = LeaseToken(job: id, lease: 1, member: "a")
            return .init(
                token: token,
                attempt: 1,
                attemptLimit: 1,
                content: JobContent([]),
                demand: demand
            )
        }
    }

    @Test func `polls behind a call share the next, and get its jobs in their order`() {
        #expect(line.add(demand(), as: 1, at: now) == [.call(.waiting, [demand()])])
        for (number, wanted) in [(2, demand(2)), (3, demand(3)), (4, demand(1, "other"))] {
            #expect(line.add(wanted, as: WaitingPolls.Number(number), at: now) == [])
        }
        #expect(
            line.receive(jobs(1...1), .waiting, at: now) == [
                .respond(to: 1, jobs(1...1)),
                .call(.waiting, [demand(5, wait: 4), demand(1, wait: 4, "other")]),
            ]
        )
        #expect(
            line.receive(jobs(2...6) + jobs(7...7, for: 1), .waiting, at: now) == [
                .respond(to: 2, jobs(2...3)), .respond(to: 3, jobs(4...6)),
                .respond(to: 4, jobs(7...7, for: 1)),
            ]
        )
        #expect(line.isIdle)
    }

    @Test func `a client that leaves takes no job, and only the last one cancels a call`() {
        for number: WaitingPolls.Number in 1...4 { _ = line.add(demand(), as: number, at: now) }
        _ = line.receive(jobs(1...1), .waiting, at: now)
        #expect(line.remove(2, at: now) == [] && line.remove(4, at: now) == [])
        #expect(
            line.receive(jobs(2...4), .waiting, at: now) == [
                .respond(to: 3, jobs(2...2)), .giveBack(jobs(3...4).map(\.token)),
            ]
        )
        for number: WaitingPolls.Number in 5...6 { _ = line.add(demand(), as: number, at: now) }
        #expect(line.remove(5, at: now) == [.cancel])
        let (failed, actions) = line.fail(.waiting, at: now)
        #expect(failed == [] && actions == [.call(.waiting, [demand()])])
    }

    @Test func `a poll hears of no jobs only from a call that began after it`() {
        let hasty = demand(wait: 0)
        #expect(line.add(hasty, as: 1, at: now) == [.call(.last, [hasty])])
        #expect(line.add(hasty, as: 2, at: now) == [])
        #expect(line.receive([], .last, at: now) == [.respond(to: 1, []), .call(.last, [hasty])])
        _ = line.add(hasty, as: 3, at: now)
        let (failed, actions) = line.fail(.last, at: now)
        #expect(failed == [2] && actions == [.call(.last, [hasty])])
    }

    @Test func `a short poll behind a long one ends in time, after a look at the queue`() {
        _ = line.add(demand(), as: 1, at: now)
        _ = line.add(demand(wait: 1), as: 2, at: now)
        #expect(line.advance(to: now + WaitingPolls.slack) == [])
        #expect(line.nextDeadline == now + .seconds(1) + WaitingPolls.slack)
        now += .seconds(2)
        #expect(line.advance(to: now) == [.call(.last, [demand(wait: 0)])])
        #expect(line.receive([], .last, at: now) == [.respond(to: 2, [])])
        #expect(line.receive([], .waiting, at: now + .seconds(18)) == [.respond(to: 1, [])])
    }

    @Test func `the holder hears of workers that its call lacks, again and again`() {
        for (number, name) in ["a", "b", "a", "c"].enumerated() {
            _ = line.add(demand(1, name), as: WaitingPolls.Number(number), at: now)
        }
        #expect(line.advance(to: now + WaitingPolls.slack) == [.attend(["b", "c"])])
        #expect(line.advance(to: now + .seconds(1)) == [])
        #expect(line.advance(to: now + .milliseconds(4_500)) == [.attend(["b", "c"])])
    }

    /// A holder has a job now and then, and clients come, leave and wait for drawn times.
    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `each poll ends once and in time, and each job reaches one worker or goes back`(
        seed: UInt64
    ) {
        var chance = SplitMix64(seed: seed)
        var calls: [WaitingPolls.Kind: (demands: [JobDemand], end: Instant)] = [:]
        var open: [WaitingPolls.Number: (limit: Int, end: Instant)] = [:]
        var (leased, arrived) = (Job.ID(0), [Job.ID]())
        func act(_ actions: [WaitingPolls.Action]) {
            for action in actions {
                switch action {
                case .call(let kind, let demands):
                    let end = now + (demands.map(\.wait).max() ?? .zero)
                    #expect(calls.updateValue((demands, end), forKey: kind) == nil)
                case .cancel: calls[.waiting]?.end = now
                case .respond(let number, let jobs):
                    let poll = open.removeValue(forKey: number)
                    #expect(jobs.count <= poll?.limit ?? -1, "seed \(seed)")
                    #expect(!jobs.isEmpty || poll?.end ?? now <= now, "seed \(seed)")
                    arrived += jobs.map(\.token.job)
                case .giveBack(let tokens): arrived += tokens.map(\.job)
                case .attend: break
                }
            }
        }
        for step: WaitingPolls.Number in 0..<600 {
            now += .milliseconds(20)
            if step < 400 {
                let wanted = demand(
                    1 + chance.index(below: 3),
                    wait: chance.index(below: 3),
                    "\(step % 3 / 2)"
                )
                open[step] = (wanted.limit, now + wanted.wait)
                act(line.add(wanted, as: step, at: now))
            }
            if chance.index(below: 4) == 0, let number = open.keys.min() {
                open[number] = nil
                act(line.remove(number, at: now))
            }
            act(line.advance(to: now))
            for kind in [WaitingPolls.Kind.waiting, .last] {
                let hasJobs = chance.index(below: 30) == 0
                guard let call = calls[kind], hasJobs || call.end <= now else { continue }
                calls[kind] = nil
                let place = chance.index(below: call.demands.count)
                let count = Job.ID(call.demands[place].limit)
                act(
                    line.receive(
                        hasJobs ? jobs(leased + 1...leased + count, for: place) : [],
                        kind,
                        at: now
                    )
                )
                if hasJobs { leased += count }
            }
            #expect(open.values.allSatisfy { now - $0.end < .milliseconds(200) }, "seed \(seed)")
        }
        #expect(open.isEmpty && line.isIdle && arrived.sorted() == Array(1...leased))
    }
}
