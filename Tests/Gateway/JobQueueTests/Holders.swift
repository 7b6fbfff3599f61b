// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import JobQueue
import JobSimulation

/// Holders whose calls arrive at once; the queue `q` ranks them as `ranked` does.
final class Holders {
    let ranked: [String]
    var now = Instant.origin
    var tables: [String: MemoryTable] = [:]
    var rooms: [String: Int] = [:]
    /// Calls to these members fail, though gossip has them alive.
    var silent: Set<String> = []
    /// Calls to these members wait until `thaw`, and the members do nothing.
    var frozen: Set<String> = []
    /// After so many further calls, a member is silent.
    var callsLeft: [String: Int] = [:]
    /// The jobs in each call that has arrived.
    var calls: [[Job]] = []
    private(set) var damaged: [Job.ID] = []
    private(set) var higherRuns: [String: UInt64] = [:]
    private var held: [(call: JobSyncCall, from: String, to: String)] = []
    private var holders: [String: Holder] = [:]
    var members: [String: QueueMember] = [:]
    private(set) var replies: [Holder.Ticket: QueueReply] = [:]
    private var lastTicket: Holder.Ticket = 0
    private var requests: Int64 = 0

    /// - `absent`: the places in `ranked` of the members that have not joined.
    init(_ count: Int, absent: Set<Int> = [], limitBytes: Int = 1 << 20) {
        var names = (1...count).map { "n\($0)" }
        var ranked: [String] = []
        while !names.isEmpty {
            var view = QueueMembers()
            let all = names.map { ($0, QueueMember(.holding, run: 1)) }
            view.update(Dictionary(uniqueKeysWithValues: all), at: .origin)
            ranked.append(view.holders(of: "q")[0])
            names.removeAll(where: ranked.contains)
        }
        self.ranked = ranked
        let present = ranked.indices.filter { !absent.contains($0) }.map { ranked[$0] }
        for name in present { members[name] = QueueMember(.holding, run: 1) }
        for name in present { start(name, limitBytes: limitBytes) }
    }

    func start(
        _ name: String,
        disk: MemoryTable = MemoryTable(),
        run: UInt64? = nil,
        limitBytes: Int = 1 << 20
    ) {
        let run = run ?? (holders[name] == nil ? 1 : 2)
        members[name] = QueueMember(.holding, run: run)
        tables[name] = disk
        let replication = JobReplication(name: name, run: run, members: members, at: now)
        holders[name] = Holder(replication, limitBytes: limitBytes)
    }

    func kill(_ name: String) {
        members[name]?.holderState = .away
        pass(.zero)
    }

    /// Lets every member that runs see the members, and do what is due.
    func pass(_ time: Duration) {
        now += time
        for name in showMembers() { step(name, nil) }
    }

    /// Returns the members that run; none of them has made a call yet.
    @discardableResult
    func showMembers() -> [String] {
        let running = holders.keys.sorted().filter {
            members[$0]?.holderState != .away && !frozen.contains($0)
        }
        for name in running { holders[name]?.setMembers(members, at: now) }
        return running
    }

    func showMembers(to name: String) { holders[name]?.setMembers(members, at: now) }

    @discardableResult
    func step(_ name: String, _ input: Holder.Input?) -> JobSyncReply? {
        var room = rooms[name] ?? .max
        if let input {
            holders[name]?.take(
                input,
                diskRoom: &room,
                in: &tables[name, default: MemoryTable()],
                at: now
            )
        }
        var answer: JobSyncReply?
        for output in holders[name]?.advance(
            to: now,
            diskRoom: &room,
            in: &tables[name, default: MemoryTable()]
        )
            ?? []
        {
            switch output {
            case .reply(let reply, let ticket):
                replies[ticket] = QueueReply.read(reply.bytes(in: .fourth))
            case .answer(let reply, _): answer = JobSyncReply.read(reply.bytes)
            case .call(let call, let member): deliver(call, from: name, to: member)
            case .damage(let id, _): damaged.append(id)
            case .outrun(let run): higherRuns[name] = run
            }
        }
        return answer
    }

    private func deliver(_ call: JobSyncCall, from name: String, to member: String) {
        guard !frozen.contains(member) else { return held.append((call, name, member)) }
        if callsLeft[member] == 0 { silent.insert(member) }
        callsLeft[member]? -= 1
        let received = silent.contains(member) ? nil : JobSyncCall.read(call.bytes)
        if let received { calls.append(received.entries.map(\.job)) }
        let reply = received.flatMap { step(member, .call($0, from: name, 0)) }
        step(name, .reply(reply, from: member))
    }

    /// Fails the calls that have waited, so that a member goes on without news.
    func thaw() {
        frozen = []
        for (_, name, member) in exchange(&held, with: []) {
            silent.insert(member)
            step(name, .reply(nil, from: member))
            silent.remove(member)
        }
    }

    func begin(_ action: QueueRequest.Action, at index: Int = 0) -> Holder.Ticket {
        lastTicket += 1
        let ticket = lastTicket
        let request = QueueRequest.read(QueueRequest(action, in: "q").bytes)
        step(ranked[index], request.map { .request($0, ticket) })
        return ticket
    }

    func ask(_ action: QueueRequest.Action, at index: Int = 0) -> QueueReply? {
        let ticket = begin(action, at: index)
        return replies[ticket]
    }

    func jobs(_ count: Int, bytes: Int = 1, delay: Duration = .zero) -> [NewJob] {
        var choices = JobChoices()
        choices.delay = delay > .zero ? delay : nil
        let payload = [UInt8](repeating: 1, count: bytes)
        requests += 1
        return JobIDs.random(count, unixMilliseconds: requests, chance: 7, for: "q").map {
            NewJob(id: $0, choices, JobContent(payload))
        }
    }

    func keyed(_ count: Int, payloads: UInt8) -> [NewJob] {
        JobIDs.keyed(
            count,
            key: [UInt8](repeating: 9, count: 32),
            payloads: [payloads, 0, 0],
            for: "q"
        )
        .map { NewJob(id: $0, JobChoices(), JobContent([payloads])) }
    }

    @discardableResult
    func set(
        at index: Int = 0,
        _ fields: QueueField...,
        to body: (inout QueueSettings) -> Void
    ) -> QueueReply? {
        var values = QueueSettings()
        body(&values)
        var change = SettingsChange(values, revision: lastTicket + 1)
        change.fields = Set(fields)
        return ask(.settings(change), at: index)
    }

    /// Leases and acknowledges what is due, and returns the ids.
    @discardableResult
    func work(at index: Int = 0) -> [Job.ID] {
        let tokens = leased(wait(at: index, limit: 1_000)) ?? []
        _ = ask(.acknowledge(tokens), at: index)
        return tokens.map(\.job)
    }

    @discardableResult
    func add(_ jobs: [NewJob], minCopies: Int = 1) -> QueueReply? {
        ask(.add(jobs, minCopies: minCopies))
    }

    func wait(_ worker: String = "w", at index: Int = 0, limit: Int = 1) -> Holder.Ticket {
        begin(
            .lease(limit: limit, duration: .seconds(30), wait: .seconds(20), worker: worker),
            at: index
        )
    }

    func leased(_ ticket: Holder.Ticket) -> [LeaseToken]? {
        guard case .leased(let jobs) = replies[ticket] else { return nil }
        return jobs.map(\.token)
    }

    func count(at index: Int = 0) -> QueueCount? {
        guard case .counts(let counts, _) = ask(.count, at: index) else { return nil }
        return counts.first
    }

    /// The count of the first holder's self-check, with the parts that do not travel.
    func ownCount() -> QueueCount? {
        let request = QueueRequest(.count, in: "")
        var table: MemoryTable = tables[ranked[0], default: MemoryTable()]
        let reply: QueueReply? = holders[ranked[0]]?.read(request, in: &table, at: now)
        return if case .counts(let counts, _) = reply { counts.first } else { nil }
    }

    func movableLetters(at index: Int) -> [MovableLetters.Letter] {
        var table: MemoryTable = tables[ranked[index], default: MemoryTable()]
        return holders[ranked[index]]?.requests
            .movableLetters(in: "q", after: nil, &table, at: now).letters ?? []
    }

    func holdings(at index: Int) -> JobHoldings? {
        tables[ranked[index]].flatMap { holders[ranked[index]]?.holdings($0.tally) }
    }

    /// The places in `ranked` of the running members that have the payload.
    func disks(with job: NewJob) -> [Int] {
        ranked.indices.filter {
            members[ranked[$0]]?.holderState != .away && tables[ranked[$0]]?.payload(job.id) != nil
        }
    }
}
