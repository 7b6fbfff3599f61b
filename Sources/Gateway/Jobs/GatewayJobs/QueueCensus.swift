// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import JobQueue
import Reactor

/// Asks every member that may have jobs of a queue, for one request; see `QueueControl`.
struct QueueCensus: Sendable {
    private static let callsAtOnce: Int = 128
    /// How long a count is repeated while jobs change hands, and the pause before each repetition.
    private static let recountTime: Duration = .seconds(1)
    private static let recountPause: Duration = .milliseconds(120)

    private let client: QueueClient
    /// Empty for all queues.
    private let queue: String
    private(set) var answers = HolderAnswers()
    private var unconfirmed: Set<String> = []

    init(of queue: String, by client: QueueClient) {
        self.queue = queue
        self.client = client
    }

    /// The members that may have jobs, and are away, or have missed a round or the end of a job.
    ///
    /// A first node knows no such member, and names the addresses at which they may be.
    var notKnown: [String] {
        unconfirmed.union(answers.missed).union(client.directory.view?.absent ?? [])
            .union(client.access.roster.soFar.silentAddresses).sorted()
    }

    var members: [String] {
        get throws(Problem) { answers.worthAsking(try client.view().present) }
    }

    /// Returns the replies of the members that have done what is asked.
    @discardableResult
    mutating func askAll(_ action: QueueRequest.Action) async throws(Problem) -> [String:
        QueueReply]
    {
        await ask(RoundOfCalls(action, for: try members))
    }

    mutating func carryOut<Control: QueueControl>(_ control: consuming Control)
        async throws(Problem) -> Control
    {
        while let round = control.nextRound(among: try members, at: MonotonicClock.now) {
            if round.pause > .zero { try? await Task.sleep(for: round.pause) }
            guard !Task.isCancelled else { throw .holderUnavailable([]) }
            await ask(round, within: control.timeout)
            control.take(answers)
        }
        // The caller would report this node as a holder that is away.
        if answers.missed == [client.localName], client.isOutOfRoom {
            throw .holderOutOfRoom(client.localName)
        }
        return control
    }

    /// Brings a change to the primary of each job; returns the ids that no member has changed.
    mutating func steer(
        _ ids: [Job.ID],
        by action: @escaping @Sendable ([Job.ID]) -> QueueRequest.Action
    ) async throws(Problem) -> [Job.ID] {
        let steering: JobSteering = try await carryOut(JobSteering(ids, by: action))
        guard steering.open.isEmpty else { throw .holderUnavailable(notKnown) }
        return ids.filter { !steering.changed.contains($0) }
    }

    /// Waits until the jobs that were cancelled, discarded or purged can run nowhere.
    mutating func confirmEnds() async throws(Problem) {
        unconfirmed = try await carryOut(EndConfirmation()).unconfirmed
    }

    @discardableResult
    mutating func ask(_ round: RoundOfCalls, within timeout: Duration = QueueBudget.round) async
        -> [String: QueueReply]
    {
        let view: QueueMembers? = client.directory.view?.members
        let start: Instant = MonotonicClock.now
        answers.beginRound()
        await FanOut.ask(Array(round.actions), atMost: Self.callsAtOnce) {
            [client, queue] member, action -> QueueReply? in
            let request = QueueRequest(action, in: queue, form: view?.form(of: member) ?? .third)
            let left: Duration = max(.milliseconds(1), start + timeout - MonotonicClock.now)
            // A call to this node itself works too, and so has the same time limit.
            let body: [UInt8]? = try? await client.access
                .call(.queue, of: member, body: request.bytes, within: left)
            return body.flatMap(QueueReply.read)
        } take: { call, reply in
            answers.note(reply, of: call.key, after: MonotonicClock.now - start)
        }
        return answers.replies
    }

    /// Throws if the latest round has no reply of a member that holds the queue.
    func requireHolder() throws(Problem) {
        let members: QueueMembers = try client.view().members
        let holders: [String] = members.servers(of: queue)
        guard !holders.contains(where: answers.replies.keys.contains) else { return }
        throw holders.isEmpty && !members.mayGetHolder ? .noHolder : .holderUnavailable(holders)
    }

    // MARK: Counting

    mutating func countAll() async throws(Problem) -> QueuesBody {
        let end: Instant = MonotonicClock.now + Self.recountTime
        // A node that has just joined does not know yet of a holder that left before.
        await (ContinuousClock.now + Self.recountTime).wait {
            client.access.awaitedWitnesses.isEmpty
        }
        let witnesses: [String] = client.access.awaitedWitnesses
        var replies: [String: QueueReply] = try await askAll(.count)
        while !answers.moving.isEmpty, notKnown.isEmpty, MonotonicClock.now < end {
            guard (try? await Task.sleep(for: Self.recountPause)) != nil else { break }
            replies = try await askAll(.count)
        }
        // A member that is named already explains the moves.
        let missing: Set<String> = QueueCounts(replies).outdated.union(notKnown + witnesses)
        let queues: [QueueBody] = Self.sum(replies, try client.view(), including: queue).queues
        return QueuesBody(
            queues: queues,
            notKnown: (missing.isEmpty ? answers.moving : missing).sorted()
        )
    }

    mutating func count() async throws(Problem) -> QueueBody {
        let all: QueuesBody = try await countAll()
        var body: QueueBody = all.queues.first { $0.name == queue } ?? QueueBody(name: queue)
        body.notKnown = all.notKnown
        return body
    }

    /// Returns the queues sorted by name, and the members that have counted.
    ///
    /// - `name`: a queue that is listed also without jobs and workers.
    static func sum(
        _ replies: [String: QueueReply],
        _ view: HolderDirectory.View,
        including name: String = ""
    ) -> (queues: [QueueBody], answered: Set<String>) {
        var queues: [String: QueueBody] = name.isEmpty ? [:] : [name: QueueBody(name: name)]
        var limits: [String: Int] = [:]
        var settings: [String: StoredSettings] = [:]
        for case (let member, .counts(_, let limit)) in replies { limits[member] = limit }
        for count in QueueCounts(replies).parts where QueueName.isValid(count.queue) {
            queues[count.queue, default: QueueBody(name: count.queue)].add(count)
            settings[count.queue] = StoredSettings.later(settings[count.queue], count.settings)
        }
        let bodies = queues.values.sorted { $0.name < $1.name }.compactMap {
            counted -> QueueBody? in
            var body = counted
            // A journal of format 7 may have empty settings.
            if let values = settings[body.name]?.values, values != QueueSettings() {
                body.settings = QueueSettingsBody(values)
            }
            // Only deleted settings are left of this queue.
            guard body != QueueBody(name: body.name) || body.name == name else { return nil }
            body.holders = view.members.servers(of: body.name)
            body.limitBytes = body.holders.first.flatMap { limits[$0] }
            return body
        }
        return (bodies, Set(limits.keys))
    }
}

extension QueueBody {
    fileprivate mutating func add(_ count: QueueCount) {
        waiting += count.waiting
        running += count.running
        delayed += count.delayed
        dead += count.dead
        failing += count.failing
        onOneDisk += count.onOneDisk
        bytes += count.bytes
        if count.damaged > 0 { damaged = (damaged ?? 0) + count.damaged }
        lastError = lastError ?? count.error
        // A worker that has just moved to another holder is known to both.
        workers = max(workers, count.workers)
        if let oldest = count.oldest {
            oldestSeconds = max(oldestSeconds ?? 0, Int(oldest.components.seconds))
        }
    }
}
