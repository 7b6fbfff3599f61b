// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// Brings clients' requests from the node that they ask to the holders, as `QueueClient` does.
struct QueueErrands {
    /// One call for a request.
    struct Attempt: Equatable {
        let errand: Int
        let number: Int
        let from: Int
        let to: Int
    }

    enum Event {
        // At the holder.
        case request(QueueRequest, Attempt)
        case cancel(Attempt)
        case probe(from: Int, number: Int, wasSilent: Bool)
        // At the node that was asked.
        case response(QueueReply, Attempt, sent: Instant)
        case retry(errand: Int)
        case watch
        case probed(member: Int, number: Int, isAnswered: Bool)
    }

    /// The end of a request.
    struct Result: Equatable {
        let errand: Int
        /// `nil` if no holder has answered.
        let reply: QueueReply?
        let member: Int
        /// When the holder has sent the reply, and when the client has got it.
        let sent: Instant
        let time: Instant
    }

    private struct Errand {
        let request: QueueRequest
        let entrance: Int
        let end: Instant
        var untried: [String] = []
        var attempt: Attempt?
        var hasAlternative: Bool = false
        /// Set for a call of a control, which goes to one member, once.
        var timeout: Duration?
    }

    /// What has ended since the reader has last emptied this.
    var results: [Result] = []
    /// All that clients have been told.
    private(set) var history: [Result] = []
    private var open: [Int: Errand] = [:]
    private var tickets: [Int: Holder.Ticket] = [:]
    private var openProbes: Set<Int> = []
    private var lastNumber: Int = 0

    private mutating func nextNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    /// Returns the number by which the result names the request.
    static func begin(_ request: QueueRequest, at entrance: Int, in cluster: inout QueueCluster)
        -> Int
    {
        let number: Int = cluster.errands.nextNumber()
        let end: Instant = cluster.now + QueueBudget.search
        cluster.errands.open[number] = Errand(request: request, entrance: entrance, end: end)
        push(.retry(errand: number), to: entrance, after: .zero, in: &cluster)
        return number
    }

    /// The same for one call of a `QueueControl`.
    static func begin(
        _ request: QueueRequest,
        at entrance: Int,
        to member: String,
        within timeout: Duration,
        in cluster: inout QueueCluster
    ) -> Int {
        let number: Int = cluster.errands.nextNumber()
        var errand = Errand(request: request, entrance: entrance, end: .distantFuture)
        errand.untried = [member]
        errand.timeout = timeout
        cluster.errands.open[number] = errand
        askNext(number, in: &cluster)
        return number
    }

    static func end(at entrance: Int, in cluster: inout QueueCluster) {
        for (number, errand) in cluster.errands.ofNode(entrance) {
            if let attempt = errand.attempt { cancel(attempt, in: &cluster) }
            finish(number, with: nil, in: &cluster)
        }
    }

    static func membersChanged(at entrance: Int, in cluster: inout QueueCluster) {
        let view: [String: QueueMember] = cluster.nodes[entrance].view
        let names: [String] = cluster.nodes.map(\.name)
        cluster.nodes[entrance].watch.forget { view[$0]?.holderState == .away }
        giveUp(at: entrance, in: &cluster) { member, _ in
            member != entrance && view[names[member]]?.holderState == .away
        }
    }

    static func respond(_ reply: QueueReply, to attempt: Attempt, in cluster: inout QueueCluster) {
        cluster.errands.tickets[attempt.number] = nil
        send(
            .response(reply, attempt, sent: cluster.now),
            from: attempt.to,
            to: attempt.from,
            in: &cluster
        )
    }

    static func handle(_ event: Event, at index: Int, in cluster: inout QueueCluster) {
        switch event {
        case .request(let request, let attempt):
            let caller: String = cluster.nodes[attempt.from].name
            if case .lease = request.action, cluster.nodes[index].holder != nil {
                cluster.nodes[index].inputs.append(.sighting(of: caller))
            }
            let ticket = cluster.post(for: .request(attempt), to: index) { .request(request, $0) }
            if case .lease = request.action { cluster.errands.tickets[attempt.number] = ticket }
        case .cancel(let attempt):
            guard let ticket = cluster.errands.tickets.removeValue(forKey: attempt.number) else {
                return
            }
            cluster.cancel(ticket, at: index)
        case .probe(let entrance, let number, let wasSilent):
            if wasSilent { cluster.post(.missed, to: index) }
            // The probe of a member of 0.5.0 waits for its disk.
            let node: QueueNode.Sickness = cluster.nodes[index].sickness
            guard !node.isMute || node.hangsUntil <= cluster.now else { return }
            let isWell = cluster.nodes[index].isRunning && !cluster.nodes[index].health.isStopped
            send(
                .probed(member: index, number: number, isAnswered: isWell),
                from: index,
                to: entrance,
                in: &cluster
            )
        case .response(let reply, let attempt, let sent):
            take(reply, to: attempt, sent: sent, in: &cluster)
        case .retry(let number): route(number, in: &cluster)
        case .watch:
            cluster.nodes[index].watchAlarm = nil
            watch(at: index, in: &cluster)
        case .probed(let member, let number, let isAnswered):
            guard cluster.errands.openProbes.remove(number) != nil, cluster.nodes[index].isRunning
            else { return }
            let name: String = cluster.nodes[member].name
            let view: [String: QueueMember] = cluster.nodes[index].view
            let now: Instant = cluster.now
            cluster.nodes[index].watch.endProbe(of: name, isAnswered: isAnswered, at: now)
            cluster.nodes[index].watch.forget { view[$0]?.holderState == .away }
            if !isAnswered { giveUp(at: index, in: &cluster) { $1 && $0 == member } }
            watch(at: index, in: &cluster)
        }
    }

    // MARK: At the node that was asked

    private func ofNode(_ entrance: Int) -> [(key: Int, value: Errand)] {
        open.filter { $1.entrance == entrance }.sorted { $0.key < $1.key }
    }

    private static func route(_ number: Int, in cluster: inout QueueCluster) {
        guard let errand = cluster.errands.open[number] else { return }
        let entrance: Int = errand.entrance
        var members = QueueMembers()
        members.update(cluster.nodes[entrance].view, at: .origin)
        let route: [String] = members.route(
            of: errand.request,
            from: cluster.nodes[entrance].name,
            silent: cluster.nodes[entrance].watch.silent
        )
        cluster.errands.open[number]?.untried = route
        askNext(number, in: &cluster)
    }

    private static func askNext(_ number: Int, in cluster: inout QueueCluster) {
        guard var errand = cluster.errands.open[number] else { return }
        guard cluster.now < errand.end else { return finish(number, with: nil, in: &cluster) }
        guard let name = errand.untried.first, let member = cluster.index(of: name) else {
            return push(
                .retry(errand: number),
                to: errand.entrance,
                after: .milliseconds(200),
                in: &cluster
            )
        }
        errand.untried.removeFirst()
        let attempt = Attempt(
            errand: number,
            number: cluster.errands.nextNumber(),
            from: errand.entrance,
            to: member
        )
        errand.attempt = attempt
        errand.hasAlternative = !errand.untried.isEmpty
        var request: QueueRequest = errand.request
        if case .lease(var demands) = request.action {
            if cluster.nodes[attempt.from].watch.silent.contains(name) {
                for index in demands.indices { demands[index].wait = .zero }
                request = QueueRequest(.lease(demands), in: request.queue)
            } else {
                errand.hasAlternative = true
            }
        }
        cluster.errands.open[number] = errand
        send(.request(request, attempt), from: attempt.from, to: member, in: &cluster)
        let timeout: Duration = errand.timeout ?? request.wait + QueueBudget.request
        push(
            .response(.failed, attempt, sent: cluster.now),
            to: attempt.from,
            after: timeout,
            in: &cluster
        )
        guard member != attempt.from else { return }
        let now: Instant = cluster.now
        cluster.nodes[attempt.from].watch.beginRequest(to: name, at: now)
        watch(at: attempt.from, in: &cluster)
    }

    private static func take(
        _ reply: QueueReply,
        to attempt: Attempt,
        sent: Instant,
        in cluster: inout QueueCluster
    ) {
        guard cluster.errands.open[attempt.errand]?.attempt == attempt else { return }
        cluster.errands.open[attempt.errand]?.attempt = nil
        if attempt.to != attempt.from {
            let name: String = cluster.nodes[attempt.to].name
            let now: Instant = cluster.now
            cluster.nodes[attempt.from].watch.endRequest(to: name, with: reply, at: now)
        }
        switch reply {
        case _ where cluster.errands.open[attempt.errand]?.timeout != nil:
            finish(attempt.errand, with: (reply, attempt.to, sent), in: &cluster)
        case .failed:
            cancel(attempt, in: &cluster)
            askNext(attempt.errand, in: &cluster)
        case .later, .refused(.diskFull, _): askNext(attempt.errand, in: &cluster)
        case .outcomes(let outcomes):
            guard let open = outcomes.first(where: { $0 != .changed && $0 != .outdated }) else {
                fallthrough
            }
            if case .ask(let member) = open {
                cluster.errands.open[attempt.errand]?.untried = [member]
            }
            askNext(attempt.errand, in: &cluster)
        default: finish(attempt.errand, with: (reply, attempt.to, sent), in: &cluster)
        }
    }

    private static func finish(
        _ number: Int,
        with end: (reply: QueueReply, member: Int, sent: Instant)?,
        in cluster: inout QueueCluster
    ) {
        cluster.errands.open[number] = nil
        let result = Result(
            errand: number,
            reply: end?.reply,
            member: end?.member ?? -1,
            sent: end?.sent ?? cluster.now,
            time: cluster.now
        )
        cluster.errands.results.append(result)
        cluster.errands.history.append(result)
    }

    private static func giveUp(
        at entrance: Int,
        in cluster: inout QueueCluster,
        where isLost: (_ member: Int, _ hasAlternative: Bool) -> Bool
    ) {
        for (_, errand) in cluster.errands.ofNode(entrance) {
            guard let attempt = errand.attempt, isLost(attempt.to, errand.hasAlternative) else {
                continue
            }
            take(.failed, to: attempt, sent: cluster.now, in: &cluster)
        }
    }

    private static func cancel(_ attempt: Attempt, in cluster: inout QueueCluster) {
        guard cluster.errands.tickets[attempt.number] != nil else { return }
        send(.cancel(attempt), from: attempt.from, to: attempt.to, in: &cluster)
    }

    private static func watch(at index: Int, in cluster: inout QueueCluster) {
        let now: Instant = cluster.now
        for member in cluster.nodes[index].watch.beginProbes(at: now).compactMap(cluster.index) {
            let number: Int = cluster.errands.nextNumber()
            cluster.errands.openProbes.insert(number)
            let wasSilent: Bool = cluster.nodes[index].watch.silent.contains(
                cluster.nodes[member].name
            )
            send(
                .probe(from: index, number: number, wasSilent: wasSilent),
                from: index,
                to: member,
                in: &cluster
            )
            push(
                .probed(member: member, number: number, isAnswered: false),
                to: index,
                after: QueueBudget.step,
                in: &cluster
            )
        }
        guard let deadline = cluster.nodes[index].watch.nextDeadline,
            deadline < cluster.nodes[index].watchAlarm ?? .distantFuture
        else { return }
        cluster.nodes[index].watchAlarm = deadline
        push(.watch, to: index, after: deadline - now, in: &cluster)
    }

    private static func push(
        _ event: Event,
        to index: Int,
        after delay: Duration,
        in cluster: inout QueueCluster
    ) {
        cluster.push(.errand(event), to: index, life: cluster.nodes[index].life, after: delay)
    }

    private static func send(_ event: Event, from: Int, to: Int, in cluster: inout QueueCluster) {
        guard cluster.isLinked(from, to) else { return }
        cluster.push(.errand(event), to: to, after: cluster.latency(from, to))
    }
}
