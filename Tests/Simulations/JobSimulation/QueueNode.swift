// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// A simulated member: a `Requester`, and a `Holder` with its disk, as `JobDriver` drives one.
struct QueueNode {
    /// The faults of the host, which outlast a restart.
    struct Sickness {
        /// How long a commit takes, and until when none ends at all.
        var commitTime: Duration = .zero
        var hangsUntil: Instant = .origin
        var isFull: Bool = false
        var frozenUntil: Instant = .origin
        /// What each call to or from the member takes in addition.
        var linkDelay: Duration = .zero
        /// Nodes on different sides cannot reach each other.
        var side: Int = 0
        /// Whether gossip has noticed that the member is frozen.
        var isCalledDead: Bool = false
    }

    /// A transaction whose commit has not ended.
    struct Commit {
        let start: Instant
        var outputs: [Holder.Output]
        let writes: Bool
        /// What a kill leaves if the commit has not reached the disk.
        let earlierDisk: MemoryTable?
    }

    private static let room: Int = 1 << 30

    let name: String
    var disk = MemoryTable()
    var sickness = Sickness()
    /// The form that the member reads and writes.
    var form: JobForm = .fourth
    /// How far the node's steady clock is ahead, and its time of day.
    var skew: Duration = .zero
    var timeOfDay: Duration = .seconds(1_000_000)
    /// What the operator wants; `away` while the process does not run.
    var wanted: QueueMember.HolderState = .away
    /// Whether the node refuses clients, and ends once its changes are sent.
    var isStopping: Bool = false
    private(set) var run: UInt64 = 0
    /// Counts the starts of the process.
    private(set) var life: Int = 0
    /// `nil` while the process does not run, or its disk has made it stop.
    var holder: Holder?
    var health = DiskHealth()
    var requester = Requester()
    var view: [String: QueueMember] = [:]
    var inputs: [Holder.Input] = []
    var commit: Commit?
    var undelivered: [LeaseToken] = []
    var alarm: Instant?
    var requesterAlarm: Instant?
    /// `view`, as the requester reads it.
    private var members = QueueMembers()

    init(name: String) { self.name = name }

    var isRunning: Bool { wanted != .away }
    var diskRoom: Int { sickness.isFull ? 0 : Self.room }

    /// What the node's tag says.
    var holderState: QueueMember.HolderState {
        guard isRunning, !health.isStopped, !sickness.isCalledDead else { return .away }
        return health.trouble == .full ? .draining : wanted
    }

    var otherHolders: Int {
        view.count { $0.key != name && $0.value.holderState == .holding }
    }

    var isPreceded: Bool { view.contains { $0.key < name && $0.value.holderState == .holding } }

    mutating func start(at now: Instant) {
        life += 1
        wanted = .holding
        isStopping = false
        run = 0
        beginRun(above: 0, at: now)
    }

    mutating func end() {
        life += 1
        wanted = .away
        holder = nil
        health = DiskHealth()
        requester = Requester()
        view = [:]
        inputs = []
        undelivered = []
        commit = nil
        alarm = nil
        requesterAlarm = nil
    }

    mutating func beginRun(above least: UInt64, at now: Instant) {
        let clock = UInt64((now - Instant.origin + timeOfDay) / .milliseconds(1))
        run = max(clock, max(run, least) + 1)
        holder = nil
        inputs = undelivered.isEmpty ? [] : [.undelivered(exchange(&undelivered, with: []))]
        if isStopping { inputs.append(.stop(refusesAll: true)) }
    }

    mutating func tell(_ input: Requester.Input, chance: UInt64, at now: Instant)
        -> [Requester.Output]
    {
        members.update(view, at: .origin)
        let node = SimulatedEntrance(
            name: name,
            members: members,
            isLeaving: isStopping,
            milliseconds: Int64((now - Instant.origin + timeOfDay) / .milliseconds(1)),
            chance: chance
        )
        return requester.take(input, on: node, at: now)
    }

    /// Gives the waiting inputs to the holder.
    mutating func transact(pageSize: Int, joinsSeries: Bool, at time: Instant) -> [Holder.Output] {
        let now: Instant = time + skew
        guard !health.isStopped else { return [] }
        var present: Holder =
            holder.take()
            ?? Holder(
                JobReplication(name: name, run: run, members: view, at: now),
                limitBytes: Self.room / 16
            )
        present.pageSize = pageSize
        disk.joinsSeries = joinsSeries
        present.setMembers(view, at: now)
        var room: Int = diskRoom
        for input in exchange(&inputs, with: []) {
            present.take(input, diskRoom: &room, in: &disk, at: now)
        }
        let outputs: [Holder.Output] = present.advance(to: now, diskRoom: &room, in: &disk)
        holder = present
        return outputs
    }
}

/// What a simulated member's `Requester` reads of it during one input.
private final class SimulatedEntrance: AskedNode {
    let name: String
    let members: QueueMembers?
    let isLeaving: Bool
    private let milliseconds: Int64
    private var chance: SplitMix64

    init(name: String, members: QueueMembers, isLeaving: Bool, milliseconds: Int64, chance: UInt64)
    {
        self.name = name
        self.members = members
        self.isLeaving = isLeaving
        self.milliseconds = milliseconds
        self.chance = SplitMix64(seed: chance)
    }

    func reach(of member: String) -> MemberReach {
        members?.members[member]?.holderState ?? .away == .away ? .gone : .well
    }

    func newIDs(_ count: Int, in queue: String) -> [Job.ID] {
        JobIDs.random(count, unixMilliseconds: milliseconds, chance: chance.next(), for: queue)
    }
}
