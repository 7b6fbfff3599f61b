// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobSimulation
import TestSupport
import Testing

@testable import JobQueue

/// The life of a job at a holder that is alone.
@Suite(.scoped) final class JobTests {
    private var table = MemoryTable()
    private var timers = JobTimers()
    private var now = Instant.origin
    private let requests = JobReplication(
        name: "a",
        run: 1,
        members: ["a": QueueMember(.holding, run: 1)],
        at: .origin
    ).requests

    @discardableResult
    private func add(_ id: Job.ID, _ change: (inout JobOptions) -> Void = { _ in }) -> Bool {
        var options = JobOptions()
        change(&options)
        return requests.add([JobContent([1])], from: id, to: "q", options, in: &table, at: now) == 1
    }

    private func lease(after seconds: Int = 0) -> JobRequests.Leased? {
        now += .seconds(seconds)
        timers.advance(requests.replica, in: &table, at: now)
        return requests.lease(from: "q", limit: 1, for: .seconds(30), to: "w", in: &table, at: now)
            .first
    }

    @Test func `ids and tokens are read as they are written, and belong to one queue`() {
        let all = [(2, 5), (1, 6)].flatMap { count, time in
            JobIDs.random(count, unixMilliseconds: 1 << 41 + time, chance: .max, for: "mail")
        }
        #expect(all.sorted() == all && Set(all).count == 3)
        #expect(all.allSatisfy { $0.isOf(queue: "mail") && !$0.isOf(queue: "maim") && !$0.hasKey })
        #expect(all.map { Job.ID(jobText: $0.jobText.utf8) } == all)
        let token = LeaseToken(job: all[0], lease: 12, member: "wéb.1 $")
        #expect(LeaseToken(text: token.text) == token)
        for text in ["", token.text + "0", "x" + token.text.dropFirst(), all[0].jobText + ".-1.61"]
        {
            #expect(LeaseToken(text: text) == nil)
        }
    }

    @Test func `by default the first pause is at most 10 s, and a job outlasts a day`() {
        let options = JobOptions()
        let firsts = (0..<200).map { options.pause(after: 1, of: $0) }
        #expect(firsts.allSatisfy { .seconds(5) ... .seconds(10) ~= $0 } && Set(firsts).count > 190)
        for id: Job.ID in 0..<200 {
            let pauses = (1..<options.attemptLimit).map { options.pause(after: $0, of: id) }
            #expect(
                pauses.reduce(.zero, +) > .seconds(86_400)
                    && pauses.allSatisfy { $0 <= .seconds(3_600) }
            )
        }
    }

    @Test func `a worker keeps its job while it extends the lease, and a failure ends it`() throws {
        add(1)
        let token = try #require(lease()).token
        for _ in 0..<5 {
            #expect(lease(after: 29) == nil)
            #expect(requests.extend([token], by: .seconds(30), in: &table, at: now) == [.changed])
        }
        #expect(requests.release([token], delay: nil, in: &table, at: now) == [.changed])
        #expect(lease(after: 4) == nil)
        #expect(lease(after: 6)?.attempt == 2)
        #expect(requests.release([token], delay: nil, in: &table, at: now) == [.outdated])
    }

    @Test func `a job keeps its last three errors, each cut at the end of a character`() throws {
        add(1) { $0.backoff = .zero }
        for error in ["first", "second", String(repeating: "€", count: 400)] {
            let token = try #require(lease()).token
            _ = requests.release(
                [token],
                delay: nil,
                FailureReport(error: error),
                in: &table,
                at: now
            )
        }
        _ = lease()
        #expect(lease(after: 30)?.attempt == 5)
        let failures = try #require(table.all[1]).job.history.failures
        #expect(failures.map(\.attempt) == [2, 3, 4] && failures.allSatisfy { $0.worker == "w" })
        #expect(
            failures.map(\.error) == [
                "second", String(repeating: "€", count: 341), "The lease ran out.",
            ]
        )
    }

    @Test func `no flipped bit makes another record of a stored one`() throws {
        add(1)
        _ = lease()
        let bytes = try #require(table.all[1]).bytes
        #expect(bytes.withUnsafeBytes(JobRecord.read) == table.all[1])
        for bit in 0..<bytes.count * 8 {
            var flipped = bytes
            flipped[bit / 8] ^= 1 << (bit % 8)
            #expect(flipped.withUnsafeBytes(JobRecord.read) == nil, "bit \(bit)")
        }
    }

    @Test func `a late acknowledgement counts, and the job's id is not added again`() throws {
        add(1)
        let token = try #require(lease()).token
        #expect(lease(after: 31) == nil)
        requests.acknowledge([token], in: "q", &table, at: now)
        #expect(!add(1) && lease(after: 20) == nil && table.payload(1) == nil)
    }

    @Test func `a job without attempts or time is a dead letter until it is retried`() {
        add(1) { $0.attemptLimit = 1 }
        add(2) { ($0.delay, $0.ttl) = (.seconds(5), .seconds(5)) }
        #expect(lease()?.token.job == 1 && lease() == nil)
        #expect(lease(after: 60) == nil && lease() == nil)
        #expect(table.all.values.map(\.job.phase) == [.dead, .dead])
        for (id, isDiscarded): (Job.ID, Bool) in [(1, true), (2, false)] {
            let outcome = requests.steer(
                id,
                by: .endDead([], isDiscarded: isDiscarded),
                in: &table,
                at: now
            )
            #expect(outcome == .changed)
        }
        #expect(lease()?.token.job == 2 && lease() == nil)
    }
}
