// SPDX-License-Identifier: Apache-2.0

import Determinism
package import Wire

/// Collects what is said about a member that has missed a ping, beyond the end of its probe.
///
/// A helper waits as long for the target as this node did, so its nack comes just after the verdict
/// of a healthy node (protocol §11.3).
struct ProbeRecord: Equatable, Sendable {
    /// The number of the ping and of all answers to it.
    let number: SequenceNumber
    let target: Member
    /// When the direct ping was sent.
    let startedAt: Instant
    /// When the last helper's answer may come.
    let closesAt: Instant
    /// The stream of the fallback ping.
    let stream: StreamID?
    /// Whether the result of the stream is known.
    private var streamHasEnded: Bool
    private(set) var evidence: ProbeEvidence
    /// Whether there was a verdict.
    private(set) var isOver = false
    /// What the driver knows already.
    var reported: ProbeEvidence?

    init(
        _ probe: Probe,
        helpers: [ProbeEvidence.Helper],
        stream: StreamID?,
        closesAt: Instant
    ) {
        number = probe.sequenceNumber
        target = probe.target
        startedAt = probe.startedAt
        self.closesAt = closesAt
        self.stream = stream
        streamHasEnded = stream == nil
        evidence = ProbeEvidence(helpers: helpers)
        if stream != nil { evidence.streamPing = .failed(.timedOut) }
    }

    /// Whether everyone who was asked has answered.
    var isComplete: Bool {
        isOver && streamHasEnded && evidence.helpers.allSatisfy { $0.answer != .silent }
    }

    /// Notes an ack or a nack, by the address that it came from.
    ///
    /// Of helpers with another port than they advertise, only those with an address of their own
    /// are recognised.
    mutating func note(_ answer: ProbeEvidence.Helper.Answer, from source: Endpoint) {
        let source = source.unmapped
        let helpers = evidence.helpers
        var place = helpers.firstIndex { $0.endpoint.unmapped == source }
        if place == nil {
            let there = helpers.indices
                .filter { helpers[$0].endpoint.address.unmapped == source.address }
            place = there.count == 1 ? there[0] : nil
        }
        if let place, helpers[place].answer != .ack { evidence.helpers[place].answer = answer }
    }

    mutating func noteStream(_ result: ProbeEvidence.StreamPing) {
        streamHasEnded = true
        evidence.streamPing = result == .failed(.local) ? .notTried : result
    }

    /// Notes the verdict.
    mutating func end(isFailed: Bool, healthScore: Int, pause: Duration?, at now: Instant) {
        isOver = true
        evidence.isFailed = isFailed
        evidence.healthScore = healthScore
        evidence.pause = pause
        evidence.duration = max(.zero, now - startedAt)
    }
}

/// Reports evidence, if the driver wants it.
extension Participant {
    /// How long a pause of this process counts as recent.
    static let pauseMemory = Duration.seconds(10)

    mutating func report(_ fact: HealthObservation.Fact, about member: Member) {
        guard settings.reportsEvidence else { return }
        let evidence = HealthObservation(name: member.name, endpoint: member.endpoint, fact: fact)
        outputs.append(.observed(evidence))
    }

    /// Opens the record of a probe whose direct ping got no answer in time.
    mutating func openRecord(
        of probe: Probe,
        helpers: [Int],
        stream: StreamID?,
        at now: Instant
    ) {
        guard settings.reportsEvidence else { return }
        closeRecord()
        record = ProbeRecord(
            probe,
            helpers: helpers.map { slot in
                ProbeEvidence.Helper(name: table[slot].name, endpoint: table[slot].endpoint)
            },
            stream: stream,
            closesAt: now + settings.probeTimeout * 2
        )
        report(.pingMissed, about: probe.target)
    }

    /// Notes an ack or a nack to the probe on record.
    ///
    /// If the target has answered itself, there is nothing to report but that.
    mutating func noteAnswer(
        _ answer: ProbeEvidence.Helper.Answer,
        _ number: SequenceNumber,
        from source: Endpoint
    ) {
        guard let record, record.number == number else { return }
        if answer == .ack, record.target.endpoint.unmapped == source.unmapped {
            self.record = nil
            if record.reported == nil { report(.answeredLate, about: record.target) }
            return
        }
        self.record?.note(answer, from: source)
        closeRecordIfComplete()
    }

    /// Notes the result of the stream ping on record.
    mutating func noteStream(_ stream: StreamID, _ result: ProbeEvidence.StreamPing) {
        guard record?.stream == stream else { return }
        record?.noteStream(result)
        closeRecordIfComplete()
    }

    /// Notes the verdict about the probe on record.
    ///
    /// A failure is reported at once, because the suspicion follows.
    mutating func noteVerdict(isFailed: Bool, at now: Instant) {
        guard record != nil else { return }
        let pause = lastPause.flatMap { pause in
            now - pause.endedAt < Self.pauseMemory ? pause.length : nil
        }
        record?.end(isFailed: isFailed, healthScore: awareness.score, pause: pause, at: now)
        if isFailed { reportRecord() }
        closeRecordIfComplete()
    }

    /// Closes the record when no more answers can come.
    mutating func expireRecord(at now: Instant) {
        if let record, record.isOver, record.closesAt <= now { closeRecord() }
    }

    private mutating func closeRecordIfComplete() {
        if record?.isComplete == true { closeRecord() }
    }

    private mutating func closeRecord() {
        reportRecord()
        record = nil
    }

    /// Reports the probe on record, if there is news of it; a member that has left owes no answer.
    private mutating func reportRecord() {
        guard let record, record.isOver, record.evidence != record.reported,
            let state = table[record.target.name]?.state, state != .left
        else { return }
        let isUpdate = record.reported != nil
        self.record?.reported = record.evidence
        report(.probeMissed(record.evidence, isUpdate: isUpdate), about: record.target)
    }

    /// Reports another member's accusation; one in this node's own name comes from a push/pull.
    mutating func reportAccusation(_ message: Suspect, against member: Member) {
        report(.accused(by: message.from == name ? "" : message.from), about: member)
    }

    /// Reports that a member contradicts what was said of it, and forgets its probe.
    mutating func reportRefutation(by member: Member, after old: Member) {
        guard settings.reportsEvidence else { return }
        if record?.target.name == member.name, record?.isOver == true { record = nil }
        // An entry with incarnation 0 is that of a newcomer.
        let wasDead = old.state == .dead && old.incarnation.rawValue > 0
        guard old.state == .suspect || wasDead, old.endpoint == member.endpoint else { return }
        report(.refuted, about: member)
    }
}

extension Participant {
    /// The member that has sent this table, if the table shows that it has just started anew.
    ///
    /// A node that starts knows only itself, and counts its incarnation from the beginning. One
    /// that was cut off for long knows only itself too, but it is dead here and has counted on.
    package func restartedSender(of table: PushPull) -> MemberName? {
        guard table.nodes.count == 1, let sender = table.nodes.first,
            let known = self[sender.name], known.endpoint == sender.endpoint
        else { return nil }
        let isGone = known.state == .dead
        let isAnew =
            sender.incarnation < known.incarnation
            || sender.incarnation == known.incarnation && !isGone
        return isAnew ? sender.name : nil
    }
}
