// SPDX-License-Identifier: Apache-2.0

import Determinism
import LinkDiagnosis
import Membership
import Messaging
import Reactor
import Wire

/// Keeps a `LinkRecord` for each member that the node talks to, from its ordinary traffic.
///
/// Only a node with a delegate does so.
final class LinkMeter {
    /// A probe without a direct answer in time, whose ack may still come.
    private struct Overdue {
        let number: SequenceNumber
        let target: Membership.Member
        let sentAt: Instant
    }

    /// Members that have a record; when one more comes, those that are not alive lose theirs.
    private static let recordLimit: Int = 16_384
    private static let overdueLimit: Int = 8

    private unowned let node: NodeLoop
    private let isOn: Bool
    private var records: [String: LinkRecord] = [:]
    private var overdue: [Overdue] = []

    init(_ node: NodeLoop) {
        self.node = node
        isOn = node.delegate != nil
    }

    /// The records, with the present state of the lanes.
    var current: [String: LinkRecord] {
        var current = records
        for (name, since) in node.lanes.statistics.values.flatMap(\.waitingSince) {
            current[name.text, default: LinkRecord()].waitingSince = since
        }
        return current
    }

    private func update(_ name: MemberName, _ change: (inout LinkRecord, Instant) -> Void) {
        guard isOn, name != node.participant.name else { return }
        if records.count >= Self.recordLimit, records[name.text] == nil {
            records = records.filter { node.participant[MemberName($0.key)]?.state == .alive }
            if records.count > Self.recordLimit / 2 { records = [:] }
        }
        change(&records[name.text, default: LinkRecord()], node.loop.now)
    }

    // MARK: Pings

    func observe(_ evidence: HealthObservation) {
        switch evidence.fact {
        case .pingMissed:
            let timeout = node.participant.settings.probeTimeout
            update(evidence.name) { $0.pingMissed(since: $1 - timeout) }
        case .probeMissed(let probe, isUpdate: false) where probe.pause == nil:
            update(evidence.name) {
                $0.probeEnded(silentHelpers: probe.silentHelpers, isFailed: probe.isFailed, at: $1)
            }
        case .crashed: update(evidence.name) { $0.suspected(at: $1) }
        default: break
        }
    }

    func probeEnded(_ report: ProbeReport) {
        if let answer = report.directAnswer {
            return update(report.target.name) { $0.pingAnswered(after: answer.roundTrip, at: $1) }
        }
        let sentAt = node.loop.now - report.duration
        overdue = overdue.suffix(Self.overdueLimit - 1)
        overdue.append(Overdue(number: report.number, target: report.target, sentAt: sentAt))
    }

    /// Notes an ack that the participant has handled; it may be the late answer to a probe.
    func note(_ ack: Ack, from source: Endpoint) {
        guard let index = overdue.firstIndex(where: { $0.number == ack.sequenceNumber }),
            overdue[index].target.endpoint.unmapped == source.unmapped
        else { return }
        let probe = overdue.remove(at: index)
        update(probe.target.name) { $0.pingAnsweredLate(after: $1 - probe.sentAt, at: $1) }
    }

    // MARK: Connections

    /// Notes the end of a stream that the participant has asked for.
    func streamEnded(_ purpose: StreamPurpose, to endpoint: Endpoint, _ result: ConnectionResult) {
        guard isOn else { return }
        switch purpose {
        case .ping(let ping, _):
            // A ping to another address than the member's checks a claim to its name.
            guard node.participant[ping.node].map({ $0.endpoint == endpoint }) ?? true else {
                return
            }
            connectionEnded(to: ping.node, result, isBrief: true)
        case .pushPull:
            let there = node.participant.members.first {
                $0.state == .alive && $0.endpoint == endpoint
            }
            if let there { connectionEnded(to: there.name, result, isBrief: false) }
        }
    }

    func connectionEnded(to name: MemberName, _ result: ConnectionResult, isBrief: Bool) {
        switch result {
        case .notTried: break
        case .answered: update(name) { record, _ in record.connectionMade() }
        default: update(name) { $0.connectionFailed(result, isBrief: isBrief, at: $1) }
        }
    }

    /// Notes that a connection which this node has dialled carries the lane.
    func laneOpened(to name: MemberName) { update(name) { record, _ in record.laneOpened() } }

    /// Notes that a connection which this node has dialled has ended before it carried the lane.
    func laneFailed(to name: MemberName, _ end: LaneEnd) {
        switch end {
        // The members are right not to know a node that has left.
        case .refused(.wrongName) where !node.participant.isLeaving:
            update(name) { $0.laneRefused(at: $1) }
        case .lost, .openingTimedOut:
            update(name) { $0.connectionFailed(nil, isBrief: false, at: $1) }
        default: break
        }
    }

    // MARK: Members

    func follow(_ change: Change) {
        switch change {
        case .suspected(let member): update(member.name) { $0.suspected(at: $1) }
        case .joined(let member), .recovered(let member): records[member.name.text]?.returned()
        case .died(let member) where !node.serf.hasLeft(member): break
        case .died(let member), .left(let member):
            update(member.name) { record, _ in record.left() }
        case .reaped(let name) where records[name.text]?.silentSince != nil: break
        case .reaped(let name), .abandoned(let name): records[name.text] = nil
        case .updated, .conflict: break
        }
    }

    func restarted(_ name: MemberName) { update(name) { $0.restarted(at: $1) } }
}

extension ConnectionResult {
    /// `isConnected` says whether the peer's system had accepted the connection.
    init(_ answer: Result<StreamFrame?, StreamFailure>, isConnected: Bool) {
        switch answer {
        case .success(.ack), .success(.pushPull): self = .answered
        case .success: self = .stranger
        case .failure(.malformed(.encrypted)), .failure(.malformed(.unencrypted)),
            .failure(.malformed(.encryption)):
            self = .otherKey
        case .failure(let failure):
            self =
                switch failure.fault(isConnected: isConnected) {
                case .local: .notTried
                case .refused: .refused
                case .noRoute: .noRoute
                case .timedOut: .timedOut
                case .unanswered: .unanswered
                case .stranger: .stranger
                }
        }
    }
}
