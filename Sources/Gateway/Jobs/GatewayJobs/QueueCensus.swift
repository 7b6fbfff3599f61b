// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import JobQueue
import Memberlist

/// Adds up what the members have of the queues.
struct QueueCensus: Sendable {
    /// How long the members may take together.
    static let timeout: Duration = .seconds(3)

    let client: QueueClient

    /// Counts one queue at all members that may have jobs of it.
    func queue(_ name: String) async throws(Problem) -> QueueBody {
        let view = try client.view()
        let all = await count(name, at: view.present, view)
        var body = all.queues.first { $0.name == name } ?? QueueBody(name: name)
        body.notKnown = all.notKnown
        return body
    }

    /// - `name`: empty for all queues.
    func count(_ name: String, at members: [String], _ view: HolderDirectory.View) async
        -> QueuesBody
    {
        let replies = await ask(members, about: name, within: Self.timeout)
        let (queues, answered) = Self.sum(replies, view, including: name)
        let silent = members.filter { !answered.contains($0) }
        return QueuesBody(queues: queues, notKnown: (view.absent + silent).sorted())
    }

    /// - `name`: empty for all queues.
    func ask(_ members: [String], about name: String, within timeout: Duration) async
        -> [String: QueueReply]
    {
        await ask(members, QueueRequest(.count, in: name), within: timeout)
    }

    /// Returns the replies of the members that have done what is asked.
    func ask(_ members: [String], _ request: QueueRequest, within timeout: Duration = timeout) async
        -> [String: QueueReply]
    {
        let view: QueueMembers? = client.directory.view?.members
        let byForm = Dictionary(grouping: members) { view?.form(of: $0) ?? .second }
        var replies: [String: CallResult] = [:]
        await FanOut.ask(byForm.filter { $0.key >= request.leastForm }) { [client] form, asked in
            // A call to this node itself works too, and so has the same time limit.
            await client.access.callEach(
                .queue,
                of: asked,
                body: request.bytes(in: form),
                within: timeout
            )
        } take: { _, results in
            replies.merge(results) { reply, _ in reply }
        }
        return
            replies
            .compactMapValues { (try? $0.get()).flatMap(QueueReply.read) }
            .filter { $1 != .later && $1 != .failed }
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
        for (member, reply) in replies {
            guard case .counts(let counts, let limit) = reply else { continue }
            limits[member] = limit
            for count in counts where QueueName.isValid(count.queue) {
                queues[count.queue, default: QueueBody(name: count.queue)].add(count)
                settings[count.queue] = StoredSettings.later(settings[count.queue], count.settings)
            }
        }
        let bodies = queues.values.sorted { $0.name < $1.name }.compactMap {
            counted -> QueueBody? in
            var body = counted
            body.settings = settings[body.name]?.values.map { QueueSettingsBody($0) }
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
