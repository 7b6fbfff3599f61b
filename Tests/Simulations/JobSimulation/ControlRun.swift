// SPDX-License-Identifier: Apache-2.0

import Determinism
import JobQueue

/// Carries out one `QueueControl` through a node, as `QueueCensus` does.
struct ControlRun {
    struct Count: QueueControl {
        let timeout: Duration = QueueBudget.round
        private var action: QueueRequest.Action? = .count

        mutating func nextRound(among members: [String], at now: Instant) -> RoundOfCalls? {
            action.take().map { RoundOfCalls($0, for: members) }
        }

        func take(_ answers: HolderAnswers) {}
    }

    private(set) var control: any QueueControl
    /// Set if the control ends jobs; it begins when that has ended.
    private var confirmation: EndConfirmation?
    private var isConfirming: Bool = false
    private(set) var answers = HolderAnswers()
    private let queue: String
    private let entrance: Int
    /// The members that have yet to answer, by the tickets of their calls.
    private var open: [Requester.Ticket: String] = [:]
    private var next: RoundOfCalls?
    /// When the present round has begun, or the next one begins.
    private var start: Instant = .origin

    init(_ control: any QueueControl, of queue: String, at entrance: Int, endsJobs: Bool) {
        confirmation = endsJobs ? EndConfirmation() : nil
        self.control = control
        self.queue = queue
        self.entrance = entrance
    }

    /// Whether the operator is told of no member that could not be asked.
    func isPlain(in cluster: QueueCluster) -> Bool {
        answers.missed.isEmpty && (control as? JobSteering)?.open.isEmpty != false
            && (control as? SettingsNotice)?.unreached.isEmpty != false
            && confirmation?.unconfirmed.isEmpty != false
            && !cluster.nodes[entrance].view.values.contains { $0.holderState == .away }
    }

    mutating func take(_ end: ClientLedger.Result) {
        guard let member = open.removeValue(forKey: end.ticket) else { return }
        let reply: QueueReply? =
            if case .answered(let answer) = end.value { answer.reply } else { nil }
        answers.note(reply, of: member, after: end.time - start)
        guard open.isEmpty else { return }
        if isConfirming { confirmation?.take(answers) } else { control.take(answers) }
    }

    /// Returns false when the control has ended.
    mutating func advance(in cluster: inout QueueCluster) -> Bool {
        guard open.isEmpty else { return true }
        if next == nil {
            let present: [String] = cluster.nodes[entrance].view
                .filter { $1.holderState != .away }.keys.sorted()
            let members: [String] = answers.worthAsking(present)
            if !isConfirming { next = control.nextRound(among: members, at: cluster.now) }
            if next == nil {
                isConfirming = true
                next = confirmation?.nextRound(among: members, at: cluster.now)
            }
            start = cluster.now + (next?.pause ?? .zero)
        }
        guard let round = next, start <= cluster.now else { return next != nil }
        next = nil
        start = cluster.now
        answers.beginRound()
        for (member, action) in round.actions.sorted(by: { $0.key < $1.key }) {
            guard let index = cluster.index(of: member) else { continue }
            let request = QueueRequest(action, in: queue)
            let timeout: Duration = isConfirming ? QueueBudget.round : control.timeout
            open[cluster.call(index, request, from: entrance, within: timeout)] = member
        }
        return true
    }
}
