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
    private(set) var answers = HolderAnswers()
    private let queue: String
    private let entrance: Int
    /// The members that have yet to answer, by the numbers of their errands.
    private var open: [Int: String] = [:]
    private var next: RoundOfCalls?
    /// When the present round has begun, or the next one begins.
    private var start: Instant = .origin

    init(_ control: any QueueControl, of queue: String, at entrance: Int) {
        self.control = control
        self.queue = queue
        self.entrance = entrance
    }

    /// Whether the operator is told of no member that could not be asked.
    func isPlain(in cluster: QueueCluster) -> Bool {
        answers.missed.isEmpty && (control as? JobSteering)?.open.isEmpty != false
            && (control as? SettingsNotice)?.unreached.isEmpty != false
            && !cluster.nodes[entrance].view.values.contains { $0.holderState == .away }
    }

    mutating func take(_ end: QueueErrands.Result) {
        guard let member = open.removeValue(forKey: end.errand) else { return }
        answers.note(end.reply, of: member, after: end.time - start)
        if open.isEmpty { control.take(answers) }
    }

    /// Returns false when the control has ended.
    mutating func advance(in cluster: inout QueueCluster) -> Bool {
        guard open.isEmpty else { return true }
        if next == nil {
            let present: [String] = cluster.nodes[entrance].view
                .filter { $1.holderState != .away }.keys.sorted()
            next = control.nextRound(among: answers.worthAsking(present), at: cluster.now)
            start = cluster.now + (next?.pause ?? .zero)
        }
        guard let round = next, start <= cluster.now else { return next != nil }
        next = nil
        start = cluster.now
        answers.beginRound()
        for (member, action) in round.actions.sorted(by: { $0.key < $1.key }) {
            let number: Int = QueueErrands.begin(
                QueueRequest(action, in: queue),
                at: entrance,
                to: member,
                within: control.timeout,
                in: &cluster
            )
            open[number] = member
        }
        return true
    }
}
