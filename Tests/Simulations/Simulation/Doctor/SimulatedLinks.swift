// SPDX-License-Identifier: Apache-2.0

import Determinism
import LinkDiagnosis
import Membership
import Wire

/// What a simulated node remembers of the others, as pingd does: links, and former members.
///
/// It lacks what needs sockets or lanes: late acks, failed connections and waiting messages.
struct SimulatedLinks {
    private(set) var records: [Int: LinkRecord] = [:]
    /// The latest change of each member that the node has heard of.
    private(set) var states: [Int: (kind: ObservedChange.Kind, at: Instant)] = [:]
    private(set) var lastLeave: [Int: Instant] = [:]

    mutating func observe(_ evidence: HealthObservation, at now: Instant) {
        guard let number = SimulatedNode.number(at: evidence.endpoint) else { return }
        switch evidence.fact {
        case .pingMissed: records[number, default: .init()].pingMissed(since: now)
        case .probeMissed(let probe, isUpdate: false) where probe.pause == nil:
            records[number, default: .init()]
                .probeEnded(silentHelpers: probe.silentHelpers, isFailed: probe.isFailed, at: now)
        case .crashed: records[number, default: .init()].suspected(at: now)
        default: break
        }
    }

    mutating func probeEnded(_ report: ProbeReport, at now: Instant) {
        guard let answer = report.directAnswer,
            let number = SimulatedNode.number(at: report.target.endpoint)
        else { return }
        records[number, default: .init()].pingAnswered(after: answer.roundTrip, at: now)
    }

    mutating func merge(_ table: PushPull, into participant: Participant, at now: Instant) {
        guard participant.restartedSender(of: table) != nil,
            let number = table.nodes.first.flatMap({ SimulatedNode.number(at: $0.endpoint) })
        else { return }
        records[number, default: .init()].restarted(at: now)
    }

    mutating func follow(_ kind: ObservedChange.Kind, of number: Int, at now: Instant) {
        switch kind {
        case .suspected: records[number, default: .init()].suspected(at: now)
        case .joined, .recovered: records[number]?.returned()
        case .left:
            records[number, default: .init()].left()
            lastLeave[number] = now
        case .died: break
        case .updated, .forgotten: return
        }
        states[number] = (kind, now)
    }

    /// What the node's view says of a member; `nil` if that is well.
    func complaint(about number: Int, at now: Instant) -> LinkState? {
        guard let (kind, changed) = states[number], kind != .left else { return nil }
        let isAlive = kind == .joined || kind == .recovered
        let trouble = records[number]?.trouble(isAlive: isAlive, at: now)
        guard trouble != nil || !isAlive else { return nil }
        let since = trouble?.since ?? records[number]?.silentSince ?? changed
        return LinkState(trouble?.cause ?? .reportedByOthers, since: since.nanoseconds / 1_000_000)
    }
}
