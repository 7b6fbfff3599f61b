// SPDX-License-Identifier: Apache-2.0

/// What a worker asks for, or several in a row that ask alike.
package struct JobDemand: Equatable, Sendable {
    /// The most demands of one request; together they may have `QueueRequest.jobLimit` jobs.
    static let limit: Int = 128

    package var limit: Int
    /// `nil` for the lease of the queue's settings.
    package let duration: Duration?
    package var wait: Duration
    package let worker: String

    package init(limit: Int, duration: Duration?, wait: Duration, worker: String) {
        self.limit = limit
        self.duration = duration
        self.wait = wait
        self.worker = worker
    }
}

/// What a node asks of a holder for a client: the body of a call of `pingd.queue`.
package struct QueueRequest: Equatable, Sendable {
    /// The most jobs that one request adds.
    package static let addLimit: Int = 10_000
    /// The most bytes of their contents.
    package static let addBytes: Int = 4 << 20
    /// The most jobs of any other request, and of its reply.
    package static let jobLimit: Int = 1_000

    /// An extension without a duration lasts as long as the queue's settings say.
    package enum Action: Equatable, Sendable {
        /// The jobs may have several keys; see `QueueReply.separate`.
        case add([NewJob], minCopies: Int)
        /// Ends when any demand gets a job.
        case lease([JobDemand])
        case acknowledge([LeaseToken])
        case extend([LeaseToken], by: Duration?, worker: String)
        case release([LeaseToken], delay: Duration?, FailureReport = FailureReport())
        /// Ends leases whose work has not begun.
        case giveBack([LeaseToken])
        case listDead(after: Job.ID?, limit: Int, hasPayloads: Bool)
        case endDead([Job.ID], isDiscarded: Bool)
        /// Counts the queue; all queues if its name is empty.
        case count
        /// Asks whether the member can do its work.
        case probe(wasSilent: Bool)
        case list(JobView.State, after: JobPosition?, limit: Int)
        case show(Job.ID)
        case cancel([Job.ID])
        /// Makes delayed jobs due.
        case run([Job.ID])
        /// Ends the leases of running jobs.
        case free([Job.ID])
        /// Asks for the moment so long ago, for a purge.
        case cutoff(age: Duration)
        case purge(JobPurge)
        /// Reads the queue's settings, or changes them.
        case settings(SettingsChange?)
        /// Announces settings that a holder has stored.
        case learn(StoredSettings)
        /// Names workers that wait at the node beside those of its lease, so that they are counted.
        case attend([String])
        /// Asks who has not confirmed the end of cancelled jobs; it is sent as a cancel of none.
        case confirm

        package static func lease(limit: Int, duration: Duration?, wait: Duration, worker: String)
            -> Action
        {
            .lease([JobDemand(limit: limit, duration: duration, wait: wait, worker: worker)])
        }

        /// The leases that the action changes.
        package var tokens: [LeaseToken] {
            get {
                switch self {
                case .acknowledge(let tokens), .extend(let tokens, _, _),
                    .release(let tokens, _, _),
                    .giveBack(let tokens):
                    tokens
                default: []
                }
            }
            set {
                switch self {
                case .acknowledge: self = .acknowledge(newValue)
                case .extend(_, let time, let worker):
                    self = .extend(newValue, by: time, worker: worker)
                case .release(_, let delay, let report):
                    self = .release(newValue, delay: delay, report)
                case .giveBack: self = .giveBack(newValue)
                default: break
                }
            }
        }
    }

    package let queue: String
    package let action: Action
    /// The reply has this form too.
    package var form: JobForm

    package init(_ action: Action, in queue: String, form: JobForm = .fourth) {
        self.queue = queue
        self.action = action
        self.form = form
    }

    /// Whether `Holder.read` answers the request.
    package var isReading: Bool {
        switch action {
        case .count, .listDead, .list, .show, .probe, .cutoff: true
        default: false
        }
    }

    /// Whether a holder that was cut off must first ask the others what they have done.
    package var needsNews: Bool {
        switch action {
        case .lease: true
        case .add(let jobs, _): jobs.contains(where: \.id.hasKey)
        default: false
        }
    }

    /// How long a holder may wait with its reply, for jobs or for their second copy.
    package var wait: Duration {
        switch action {
        case .add, .settings: QueueBudget.copyLimit
        case .lease(let demands): demands.lazy.map(\.wait).max() ?? .zero
        default: .zero
        }
    }

    /// About the bytes that the request holds, or makes the disk write.
    package var size: Int {
        switch action {
        case .add(let jobs, _): jobs.reduce(0) { $0 + $1.size }
        case .acknowledge(let tokens), .extend(let tokens, _, _), .giveBack(let tokens):
            tokens.count * JobTally.bytesOfJob
        case .release(let tokens, _, let report):
            tokens.count * (JobTally.bytesOfJob + report.error.utf8.count)
        case .endDead(let ids, _), .cancel(let ids), .run(let ids), .free(let ids):
            ids.count * JobTally.bytesOfJob
        case .purge: Self.jobLimit * JobTally.bytesOfJob
        case .lease, .listDead, .count, .probe, .list, .show, .cutoff, .settings, .learn, .attend,
            .confirm:
            JobTally.bytesOfJob
        }
    }

    package var bytes: [UInt8] { bytes(in: form) }

    package func bytes(in form: JobForm) -> [UInt8] {
        var writer = JobWriter(capacity: size, form: form)
        writer.add(queue)
        writer.add(action)
        return writer.bytes
    }

    package static func read(_ bytes: [UInt8]) -> QueueRequest? {
        JobReader.message(bytes) { reader in
            let queue = reader.text()
            return reader.action().map { QueueRequest($0, in: queue, form: reader.form) }
        }
    }
}

extension JobWriter {
    fileprivate mutating func add(_ action: QueueRequest.Action) {
        switch action {
        case .add(let jobs, let minCopies):
            add(0)
            add(list: jobs) { $0.add($1) }
            add(minCopies)
        case .lease(let demands):
            add(1)
            add(demands.count)
            for demand in demands {
                add(demand.limit)
                add(optional: demand.duration) { $0.add($1) }
                add(demand.wait)
                add(demand.worker)
            }
        case .acknowledge(let tokens): add(2, tokens)
        case .extend(let tokens, let duration, let worker):
            add(3, tokens)
            add(optional: duration) { $0.add($1) }
            add(worker)
        case .release(let tokens, let delay, let report):
            add(4, tokens)
            add(optional: delay) { $0.add($1) }
            add(report.error)
            add(report.isFinal)
        case .listDead(let after, let limit, let hasPayloads):
            add(5)
            add(optional: after) { $0.add($1) }
            add(limit)
            add(hasPayloads)
        case .endDead(let ids, let isDiscarded):
            add(6, ids)
            add(isDiscarded)
        case .count: add(7)
        case .giveBack(let tokens): add(8, tokens)
        case .probe(let wasSilent):
            add(9)
            add(wasSilent)
        default: add(control: action)
        }
    }

    private mutating func add(control action: QueueRequest.Action) {
        switch action {
        case .list(let state, let after, let limit):
            add(10)
            add(state)
            add(optional: after) { $0.add($1) }
            add(limit)
        case .show(let id):
            add(11)
            add(id)
        case .cancel(let ids): add(12, ids)
        case .confirm: add(12, [Job.ID]())
        case .run(let ids): add(13, ids)
        case .purge(let purge): add(purge)
        case .settings(let change):
            add(15)
            add(optional: change) { $0.add($1) }
        case .cutoff(let age):
            add(16)
            add(age)
        case .free(let ids): add(17, ids)
        case .learn(let settings):
            add(18)
            add(settings)
        case .attend(let workers):
            add(19)
            add(list: workers) { $0.add($1) }
        default: break
        }
    }

    private mutating func add(_ number: Int, _ tokens: [LeaseToken]) {
        add(number)
        add(list: tokens) { $0.add($1) }
    }

    private mutating func add(_ number: Int, _ ids: [Job.ID]) {
        add(number)
        add(list: ids) { $0.add($1) }
    }

    private mutating func add(_ purge: JobPurge) {
        add(14)
        add(list: JobView.State.allCases.filter(purge.states.contains)) { $0.add($1) }
        add(purge.cutoff)
        add(purge.includesCopies)
        add(optional: purge.after) { $0.add($1) }
    }

    private mutating func add(_ change: SettingsChange) {
        add(optional: change.values) { $0.add($1) }
        add(change.revision)
        for field in SettingsChange.fields(in: form) { add(change.fields.contains(field)) }
    }

    mutating func add(_ state: JobView.State) { add(state.rawValue) }

    mutating func add(_ cutoff: JobPurge.Cutoff) {
        add(cutoff.run)
        add(cutoff.time)
    }
}

extension JobReader {
    fileprivate mutating func action() -> QueueRequest.Action? {
        let limit = QueueRequest.jobLimit
        return switch count(atMost: 19) {
        case 0:
            .add(
                list(atMost: QueueRequest.addLimit) { $0.newJob() },
                minCopies: count(atMost: 2)
            )
        case 1: .lease(demands())
        case 2: .acknowledge(tokens())
        case 3: .extend(tokens(), by: lease(), worker: text())
        case 4: .release(tokens(), delay: optional { $0.duration() }, report())
        case 5:
            .listDead(after: optional { $0.id() }, limit: count(atMost: limit), hasPayloads: flag())
        case 6: .endDead(ids(), isDiscarded: flag())
        case 7: .count
        case 8: .giveBack(tokens())
        case 9: .probe(wasSilent: flag())
        case 10: .list(viewState(), after: optional { $0.position() }, limit: count(atMost: limit))
        case 11: .show(id())
        case 12: cancellation()
        case 13: .run(ids())
        case 14: .purge(purge())
        case 15: .settings(optional { $0.change() })
        case 16: .cutoff(age: duration())
        case 17: .free(ids())
        case 18: storedSettings().map(QueueRequest.Action.learn)
        default: .attend(list(atMost: limit) { $0.text() })
        }
    }

    private mutating func cancellation() -> QueueRequest.Action {
        let ids: [Job.ID] = ids()
        return ids.isEmpty ? .confirm : .cancel(ids)
    }

    private mutating func demands() -> [JobDemand] {
        var left: Int = QueueRequest.jobLimit
        return (0..<amount(atMost: JobDemand.limit)).map { _ in
            let limit: Int = count(atMost: left)
            left -= limit
            return JobDemand(limit: limit, duration: lease(), wait: duration(), worker: text())
        }
    }

    private mutating func tokens() -> [LeaseToken] {
        list(atMost: QueueRequest.jobLimit) { $0.token() }
    }

    private mutating func ids() -> [Job.ID] { list(atMost: QueueRequest.jobLimit) { $0.id() } }

    private mutating func lease() -> Duration? { optional { $0.duration() } }

    private mutating func report() -> FailureReport {
        FailureReport(error: text(atMost: FailureReport.errorLimit), isFinal: flag())
    }

    private mutating func purge() -> JobPurge {
        let states: [JobView.State] = list(atMost: JobView.State.allCases.count) { $0.viewState() }
        var purge = JobPurge(Set(states), upTo: cutoff(), includesCopies: flag())
        purge.after = optional { $0.position() }
        return purge
    }

    private mutating func change() -> SettingsChange {
        var change = SettingsChange(optional { $0.settings() }, revision: UInt64(count()))
        change.fields = Set(SettingsChange.fields(in: form).filter { _ in flag() })
        return change
    }

    mutating func cutoff() -> JobPurge.Cutoff { .init(run: number(), time: time()) }

    mutating func viewState() -> JobView.State {
        JobView.State(rawValue: text()) ?? fail(with: .done)
    }
}
