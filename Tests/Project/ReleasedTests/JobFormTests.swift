// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import JobQueue

/// The bytes of `pingd.queue` and `pingd.job-sync` in their second form (0.6.0) and third (0.7.0).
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

    private static let forms: [JobForm] = [.second, .third]

    private func record(_ name: String, _ form: JobForm) -> String {
        "methods/\(name)\(form == .third ? "-3" : "").txt"
    }

    @Test(arguments: forms) func `requests have the bytes that were released`(form: JobForm) throws
    {
        var added = NewJob(id: 7, settings.defaults, content)
        added.fallback = JobChoices(JobOptions())
        var purge = JobPurge([.waiting, .delayed], upTo: cutoff, includesCopies: true)
        purge.after = job.position
        var change = SettingsChange(settings, revision: 8)
        change.fields = [.lease, .ttl, .paused]
        var actions: [QueueRequest.Action] = [
            .add([added], minCopies: 2),
            .lease(limit: 3, duration: nil, wait: .seconds(1), worker: "w"),
            .acknowledge([token]), .extend([token], by: .seconds(1), worker: "w"),
            .release([token], delay: nil, FailureReport(error: "no", isFinal: true)),
            .giveBack([token]), .listDead(after: 7, limit: 3, hasPayloads: true),
            .endDead([7], isDiscarded: true), .count, .probe(wasSilent: true),
            .list(.delayed, after: job.position, limit: 3), .show(7), .cancel([7]), .run([7]),
            .cutoff(age: .seconds(1)), .purge(purge), .settings(nil), .settings(change), .confirm,
        ]
        if form == .third {
            var later = settings
            later.maxWait = .seconds(60)
            actions += [.free([7]), .settings(SettingsChange(later, revision: 9))]
        }
        let requests = actions.map { QueueRequest($0, in: "q", form: form) }
        #expect(requests.map { QueueRequest.read($0.bytes) } == requests)
        try Released.expectKept(record("queue-calls", form), in: requests.map(\.bytes.escaped))
    }

    @Test(arguments: forms) func `replies have the bytes that were released`(form: JobForm) throws {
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
            .superseded(by: 9),
        ]
        if form == .third {
            count.standIns = ["two": QueueCount(queue: "", waiting: 1, bytes: 257)]
            count.overruled = ["three"]
            replies.append(.counts([count], limitBytes: 10))
            count.move = JobMoves.Report(milliseconds: 300, members: 2)
            replies.append(.counts([count], limitBytes: 10))
        }
        let bytes = replies.map { $0.bytes(in: form) }
        #expect(bytes.map(QueueReply.read) == replies)
        try Released.expectKept(record("queue-replies", form), in: bytes.map(\.escaped))
    }

    @Test
    func
        `only the third form has maxWait, so that an earlier release reads the rest`()
    {
        var later = settings
        later.maxWait = .seconds(60)
        let reply = QueueReply.settings(later, copies: 2)
        #expect(
            reply.bytes(in: .second) == QueueReply.settings(settings, copies: 2).bytes(in: .second)
        )
        #expect(QueueReply.read(reply.bytes(in: .third)) == reply)
        #expect(QueueRequest(.settings(.init(later, revision: 1)), in: "q").leastForm == .third)
    }

    @Test(arguments: forms)
    func `holders exchange jobs and settings in the bytes that were released`(form: JobForm) throws
    {
        var job = job
        job.count = form == .third ? 3 : 1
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
        if form == .third {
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
            lines += ["check of keys: \(check.bytes.escaped)", "brief key: \(brief.jobText)"]
        }
        try Released.expectKept(record("job-sync", form), in: lines)
    }
}
