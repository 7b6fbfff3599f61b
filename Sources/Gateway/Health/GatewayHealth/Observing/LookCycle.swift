// SPDX-License-Identifier: Apache-2.0

import Inspection
import Reactor

/// Decides which addresses an observer asks in each round, and keeps their answers.
///
/// A cycle is one walk from the given addresses through the living members in their tables. It
/// takes one round in a small cluster, and several in a large one. An address that a cycle does not
/// reach is forgotten, so a foreign cluster at a dead member's address does not stay.
struct LookCycle: Sendable {
    /// Looks in one round; each costs a member the encoding of its whole state.
    static let looksPerRound: Int = 16
    /// Addresses in one cycle.
    private static let addressLimit: Int = 5_000

    /// The latest answer of every address.
    private(set) var survey: ClusterSurvey
    /// The tables of this round alone; older views would outvote the news in a large cluster.
    private(set) var fresh = ClusterSurvey()
    /// Whether a member has answered in this round.
    private(set) var hasAnswer: Bool = false
    /// The survey at the end of the cycle before the last, since when all were asked again.
    private var earlier: ClusterSurvey?
    private var previous: ClusterSurvey?
    private var given: [SocketAddress] = []
    /// The addresses of this cycle in their order; those from `position` on are still to be asked.
    private var queue: [SocketAddress] = []
    private var position: Int = 0
    private var queued: Set<SocketAddress> = []
    /// The addresses that answered in the last cycle with answers, for when no given one does.
    private var fallback: [SocketAddress] = []
    private var answering: [SocketAddress] = []
    private var looksInRound: Int = 0
    private var beganInRound: Bool = false

    init(heartbeatTimeout: Duration) { survey = ClusterSurvey(heartbeatTimeout: heartbeatTimeout) }

    /// Begins a round; `given` takes effect with the next cycle.
    mutating func beginRound(given: [SocketAddress]) {
        self.given = given
        fresh = ClusterSurvey()
        hasAnswer = false
        looksInRound = 0
        beganInRound = false
    }

    /// Returns up to `limit` addresses to ask; none if the round is complete.
    ///
    /// Record the result for each before the next call. A round goes on until one member has
    /// answered, or a whole cycle has brought no answer.
    mutating func next(_ limit: Int) -> [SocketAddress] {
        if position == queue.count, answering.isEmpty, !queue.isEmpty { enqueue(fallback) }
        if position == queue.count {
            endCycle()
            guard !hasAnswer, !beganInRound else { return [] }
            beganInRound = true
            enqueue(given.isEmpty ? fallback : given)
        }
        let room: Int = hasAnswer ? min(limit, max(0, Self.looksPerRound - looksInRound)) : limit
        let addresses: [SocketAddress] = Array(queue[position...].prefix(room))
        position += addresses.count
        looksInRound += addresses.count
        return addresses
    }

    mutating func record(_ result: Result<MemberView, LookFailure>, from address: SocketAddress) {
        survey.record(result, from: address)
        guard case .success(var view) = result else { return }
        hasAnswer = true
        answering.append(address)
        // The address of a dead member is left out, because another cluster may have it by now.
        for member in view.members where member.isLiving {
            guard let listed = member.address, !queued.contains(listed) else { continue }
            if listed.mayBeDialled(listedBy: address) {
                enqueue([listed])
            } else if admit(listed) {
                survey.record(.failure(.notDialled), from: listed)
            }
        }
        view.state.parts = []
        view.state.instances = []
        view.state.silences = []
        view.state.partitions = []
        fresh.record(.success(view), from: address)
    }

    /// The findings; a difference counts if it was there a whole cycle ago too.
    var report: SurveyReport {
        SurveyReport(survey, earlier: earlier, given: given, judgesServices: false)
    }

    private mutating func admit(_ address: SocketAddress) -> Bool {
        queued.count < Self.addressLimit && queued.insert(address).inserted
    }

    private mutating func enqueue(_ addresses: [SocketAddress]) {
        for address in addresses where admit(address) { queue.append(address) }
    }

    private mutating func endCycle() {
        guard !queue.isEmpty else { return }
        for look in survey.looks where !queued.contains(look.address) {
            survey.forget(look.address)
        }
        if !answering.isEmpty { fallback = answering }
        earlier = previous
        previous = answering.isEmpty ? nil : survey
        queue = []
        position = 0
        queued = []
        answering = []
    }
}
