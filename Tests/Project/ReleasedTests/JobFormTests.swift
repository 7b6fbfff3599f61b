// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import TestSupport
import Testing

@testable import JobQueue

/// The bytes of `pingd.queue` and `pingd.job-sync` in the forms of 0.9.0 and 0.10.0.
@Suite(.scoped) struct JobFormTests {
    private let token = LeaseToken(job: 7, lease: 2, member: "one")
    private let content = JobContent([65], attributes: ["trace": "a1"])
    private let cutoff = JobPurge.Cutoff(run: 3, time: .origin - .seconds(4))
    private var job = Job(
        7,
        in: "q",
        JobOptions(),
        by: "one",
        replicas: ["one", "two"],
        at: .origin
    )
    private var settings = QueueSettings()

    init() {
        job.history.added = .origin - .seconds(9)
        job.history.since = .origin - .seconds(8)
        job.history.worker = "w"
        job.history.noteFailure(FailureReport(error: "no", isFinal: true), of: 1, at: .origin)
        settings.defaults.delay = .seconds(1)
        settings.defaults.ttl = .seconds(2)
        settings.defaults.attemptLimit = 3
        settings.defaults.backoff = .seconds(4)
        settings.lease = .seconds(5)
        settings.sqsWait = .seconds(6)
        settings.isPaused = true
    }

    private func settings(in form: JobForm) -> QueueSettings {
        var settings = settings
        if form == .fourth { settings.deadLetterQueue = "failed" }
        return settings
    }

    private func record(_ name: String, in form: JobForm) -> String {
        "methods/\(name)\(form == .fourth ? "-4" : "").txt"
    }

    @Test(arguments: [JobForm.third, .fourth])
    func `requests have the bytes that were released`(form: JobForm) throws {
        let settings = self.settings(in: form)
        var fallback = JobChoices()
        fallback.delay = JobOptions().delay
        fallback.ttl = JobOptions().ttl
        fallback.attemptLimit = JobOptions().attemptLimit
        fallback.backoff = JobOptions().backoff
        var later = settings
        later.maxWait = .seconds(60)
        var added = NewJob(id: 7, settings.defaults, content)
        added.fallback = fallback
        var purge = JobPurge([.waiting, .delayed], upTo: cutoff, includesCopies: true)
        purge.after = job.position
        var change = SettingsChange(settings, revision: 8)
        change.fields = [.lease, .ttl, .paused]
        if form == .fourth { change.fields.insert(.deadLetterQueue) }
        let actions: [QueueRequest.Action] = [
            .add([added], minCopies: 2),
            .lease(limit: 3, duration: nil, wait: .seconds(1), worker: "w"),
            .acknowledge([token]), .extend([token], by: .seconds(1), worker: "w"),
            .release([token], delay: nil, FailureReport(error: "no", isFinal: true)),
            .giveBack([token]), .listDead(after: 7, limit: 3, hasPayloads: true),
            .endDead([7], isDiscarded: true), .count, .probe(wasSilent: true),
            .list(.delayed, after: job.position, limit: 3), .show(7), .cancel([7]), .run([7]),
            .cutoff(age: .seconds(1)), .purge(purge), .settings(nil), .settings(change), .confirm,
            .free([7]), .settings(SettingsChange(later, revision: 9)),
        ]
        let requests = actions.map { QueueRequest($0, in: "q", form: form) }
        #expect(requests.map { QueueRequest.read($0.bytes) } == requests)
        try Released.expectKept(record("queue-calls", in: form), in: requests.map(\.bytes.escaped))
    }

    @Test(arguments: [JobForm.third, .fourth])
    func `replies have the bytes that were released`(form: JobForm) throws {
        let settings = self.settings(in: form)
        var leased = JobRequests.Leased(
            token: token,
            attempt: 1,
            attemptLimit: 60,
            content: content
        )
        leased.age = .seconds(1)
        leased.duration = .seconds(2)
        var dead = QueueReply.DeadLetter(
            id: 7,
            attempt: 2,
            isExpired: true,
            age: .seconds(1),
            content: content
        )
        dead.history = job.history
        var count = QueueCount(queue: "q")
        count.damaged = 1
        count.error = "no"
        count.settings = StoredSettings(settings, revision: 8)
        var replies: [QueueReply] = [
            .leased([leased]), .dead([dead]), .counts([count], limitBytes: 10),
            .jobs([JobView(job: job, state: .running, content: content)], next: job.position),
            .purged(3, next: job.position), .settings(settings, copies: 2), .cutoff(cutoff),
            .superseded(by: 9), .later, .failed, .added(copies: 2, isRepeated: false),
            .refused(.diskFull, limit: 9), .outcomes([.changed, .outdated, .later, .ask("two")]),
        ]
        count.standIns = ["two": QueueCount(queue: "", waiting: 1, bytes: 257)]
        count.overruled = ["three"]
        replies.append(.counts([count], limitBytes: 10))
        count.move = JobMoves.Report(milliseconds: 300, members: 2)
        replies.append(.counts([count], limitBytes: 10))
        if form == .fourth { replies.append(.purged(3, ids: [JobSeries(7, count: 3)], next: nil)) }
        let bytes = replies.map { $0.bytes(in: form) }
        #expect(bytes.map(QueueReply.read) == replies)
        try Released.expectKept(record("queue-replies", in: form), in: bytes.map(\.escaped))
    }

    @Test(arguments: [[], [0x80, 0]] as [[UInt8]])
    func `a call in a form before that of 0.9.0 is not read`(mark: [UInt8]) {
        let count = QueueRequest(.count, in: "q").bytes.dropFirst(2)
        #expect(QueueRequest.read(mark + count) == nil)
    }

    @Test func `a queue for dead letters is stored and sent in bytes that 0.9.0 reads`() {
        var later = settings
        later.deadLetterQueue = "failed"
        var named = Job(7, in: "q", JobOptions(), by: "one", replicas: ["one"], at: .origin)
        var asRead = named
        named.settings = StoredSettings(later, revision: 8)
        asRead.settings = StoredSettings(settings, revision: 8)
        asRead.history.worker = "failed"
        #expect(JobRecord(named).bytes == JobRecord(asRead).bytes)
        #expect(JobRecord(named).bytes.withUnsafeBytes(JobRecord.read)?.job == named)
        for form in [JobForm.third, .fourth] {
            let call = JobSyncCall(run: 1, entries: [.init(job: named)], form: form)
            #expect(JobSyncCall.read(call.bytes) == call)
        }
        let reply = QueueReply.settings(later, copies: 2)
        #expect(QueueReply.read(reply.bytes(in: .third)) == .settings(settings, copies: 2))
        #expect(QueueReply.read(reply.bytes(in: .fourth)) == reply)
    }

    @Test(arguments: [JobForm.third, .fourth])
    func `holders exchange jobs and settings in the bytes that were released`(form: JobForm) throws
    {
        let settings = self.settings(in: form)
        var job = job
        job.count = 3
        let stored = StoredSettings(settings, revision: 8)
        let id = JobIDs.settings(of: "q")
        var ofSettings = Job(id, in: "q", JobOptions(), by: "one", replicas: ["one"], at: .origin)
        ofSettings.settings = stored
        let state = PeerState(absences: 4, settledView: 5, wasMissed: true)
        let call = JobSyncCall(
            run: 1,
            calleeRun: 2,
            entries: [.init(job: job, contents: Array(repeating: content, count: job.count))],
            primaries: ["one": 3],
            peerState: state,
            questions: [.init(queue: "q", key: 7)],
            form: form
        )
        let reply = JobSyncReply(
            run: 2,
            answers: [.stored(1), .lacking(1), .newer(ofSettings)],
            peerState: state,
            knowledge: [.init(settings: stored, jobsOfKey: 6)],
            form: form
        )
        #expect(JobSyncCall.read(call.bytes) == call && JobSyncReply.read(reply.bytes) == reply)
        var lines: [String] = [
            "call: \(call.bytes.escaped)", "reply: \(reply.bytes.escaped)",
            "id of the settings: \(id.jobText)",
        ]
        let check = JobSyncCall(
            run: 1,
            calleeRun: 2,
            entries: [],
            primaries: [:],
            peerState: state,
            questions: [.init(queue: "", key: 7)],
            form: form
        )
        #expect(JobSyncCall.read(check.bytes) == check)
        let brief = JobIDs.brieflyKeyed(1, hash: Array(1...32), for: "q")[0]
        // Nodes must agree on the ids of a key, and on the queue that an id belongs to.
        let keyed = JobIDs.keyed(2, key: Array(1...8), payloads: [9, 10, 11], for: "q")[1]
        lines += ["id: \(keyed.jobText)", "token: \(token.text)"]
        lines += ["check of keys: \(check.bytes.escaped)", "brief key: \(brief.jobText)"]
        try Released.expectKept(record("job-sync", in: form), in: lines)
    }
}
