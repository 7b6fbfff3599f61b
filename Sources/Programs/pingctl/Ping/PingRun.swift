// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI
import JSONText
import MemberTraits
import TextForms

/// Sends pings through a node and reports the pongs, until there is nothing left to wait for.
final class PingRun {
    private struct PingInFlight {
        let ping: PingTracker.Ping
        let transfer: Transfer
        let sentAt: ContinuousClock.Instant = .now
    }

    /// Values that no game reaches by counting from 0, and that a browser holds exactly.
    private static let values: Range<UInt64> = 1 << 32..<1 << 48

    private let client: NodeClient
    /// Named in the output, where there are several.
    let node: NodeURL?
    private let command: PingCommand
    /// Empty: in each round, every other pingd node that is alive or suspect then.
    private let members: [MemberBody]
    private let console: Console
    private let follower: EventFollower
    private var deliveries: [PingInFlight] = []
    private var round = 0
    /// `nil`: as soon as the stream of pongs is open.
    private var nextRound: ContinuousClock.Instant?
    private var begin: ContinuousClock.Instant?
    private var tracker: PingTracker

    init(
        _ command: PingCommand,
        _ client: NodeClient,
        of node: NodeURL?,
        members: [MemberBody],
        _ console: Console
    ) {
        self.command = command
        self.client = client
        self.node = node
        self.members = members
        self.console = console
        let reconnection = command.staying.reconnection(console, of: node)
        follower = EventFollower(client, types: ["pong"], reconnection: reconnection)
        tracker = PingTracker(timeout: command.wait)
    }

    var report: PingReport {
        PingReport(tracker: tracker, elapsed: begin?.duration(to: .now) ?? .zero, node: node)
    }

    /// Whether nothing more is sent or awaited.
    var isDone: Bool { hasSentAll && deliveries.isEmpty && tracker.nextDeadline == nil }

    var nextDeadline: ContinuousClock.Instant {
        var deadline = follower.nextDeadline
        if let missing = tracker.nextDeadline { deadline = min(deadline, missing) }
        if let nextRound, follower.isOpen, !hasSentAll { deadline = min(deadline, nextRound) }
        return deadline
    }

    private var hasSentAll: Bool { command.count.map { round >= $0 } ?? false }

    func advance() throws(PingctlError) -> [PingTracker.Verdict] {
        var verdicts = try follower.advance().compactMap { verdict(on: $0) }
        verdicts += try finishDeliveries()
        verdicts += tracker.missing(at: .now).map { .missing($0) }
        if follower.isOpen, !hasSentAll, nextRound ?? .now <= .now { try startRound() }
        return verdicts
    }

    private func verdict(on event: StreamEvent) -> PingTracker.Verdict? {
        guard event.type == "pong",
            let message = try? JSONDecoder().decode(MessageBody.self, from: Data(event.data)),
            let value = message.value
        else { return nil }
        return tracker.receive(value, from: message.from, at: follower.heardAt)
    }

    /// Pings each member; complains if the node does not return its members, but may later.
    private func startRound() throws(PingctlError) {
        // Keeps the rhythm; a round that was missed is not made up for.
        let now = ContinuousClock.now
        nextRound = max((nextRound ?? now) + command.interval, now)
        begin = begin ?? now
        let recipients: [MemberBody]
        do {
            recipients = try members.isEmpty ? others() : members
        } catch {
            guard error.mayPass else { throw error }
            let sentence = node.map { error.sentence(at: $0) } ?? error.sentence
            return console.complain("no member was pinged: \(sentence)")
        }
        round += 1
        for member in recipients { try send(to: member) }
    }

    private func send(to member: MemberBody) throws(PingctlError) {
        let ping = PingTracker.Ping(
            member: member.name,
            sequence: round,
            value: .random(in: Self.values),
            isCall: member.isPingd
        )
        var request: TransferRequest = ping.isCall ? call(ping) : message(ping)
        request.toleratesRepetition = true
        tracker.send(ping, at: .now)
        deliveries.append(PingInFlight(ping: ping, transfer: try client.pool.start(request)))
    }

    /// The node itself answers a call, so no application sees it.
    private func call(_ ping: PingTracker.Ping) -> TransferRequest {
        let target = "/rpc/\(PercentEncoding.encode(ping.member))/ping?timeout=\(command.wait.text)"
        var request = client.request(target, uploading: .bytes([]), waiting: command.wait)
        request.accepts = "application/octet-stream"
        return request
    }

    private func message(_ ping: PingTracker.Ping) -> TransferRequest {
        var outgoing = SendRequestText(
            to: [ping.member],
            isBestEffort: false,
            timeout: client.timeout
        )
        // The pong is the confirmation, and has a time limit of its own.
        outgoing.wait = "sent"
        let (target, upload) = outgoing.request(carrying: .keyValue(key: "ping", value: ping.value))
        return client.request(target, uploading: upload, waiting: NodeClient.grace)
    }

    /// The members that a ping to all would go to.
    private func others() throws(PingctlError) -> [MemberBody] {
        let answer = try client.ask("/members?state=alive,suspect", for: MembersBody.self)
        return answer.body.members.filter { !$0.isSelf && $0.isPingd }
    }

    private func finishDeliveries() throws(PingctlError) -> [PingTracker.Verdict] {
        var verdicts: [PingTracker.Verdict] = []
        for delivery in deliveries {
            let ping: PingTracker.Ping = delivery.ping
            guard let outcome = delivery.transfer.outcome else { continue }
            if ping.isCall, (try? outcome.get())?.status == 200 {
                verdicts.append(tracker.receive(ping.answer, from: ping.member, at: .now))
            } else if ping.isCall, delivery.sentAt + command.wait <= .now {
                // The tracker calls this pong missing.
                continue
            } else if let reason = try failure(outcome) {
                tracker.fail(ping)
                verdicts.append(.failed(ping, reason: reason))
            }
        }
        deliveries.removeAll { $0.transfer.outcome != nil }
        return verdicts
    }

    /// Why a ping was not sent; `nil` if it was.
    ///
    /// - Throws: what would happen to every other ping too.
    private func failure(
        _ outcome: Result<HTTPReply, PingctlError>
    ) throws(PingctlError) -> String? {
        do throws(PingctlError) {
            return try client.deliveryFailure(in: outcome)
        } catch {
            if case .problem(let problem) = error,
                error.exitStatus == .notAllowed || problem.code == "unknown-member"
            {
                throw error
            }
            return error.sentence
        }
    }
}

extension MemberBody {
    /// Whether the member has pingd's own tag.
    var isPingd: Bool {
        guard case .object(let fields)? = meta else { return false }
        return fields.contains { $0.key == ReservedTag.node.rawValue }
    }
}

/// Matches pongs with the pings that they answer.
///
/// A pong does not name its sender, and goes to all members. But it carries the ping's value plus
/// one; since every ping has a value of its own, the value tells which member answers.
struct PingTracker {
    typealias Instant = ContinuousClock.Instant

    struct Ping: Equatable {
        var member: String
        var sequence: Int
        var value: UInt64
        /// Whether it is a call, whose reply stands for the pong, and has no value.
        var isCall: Bool = false

        /// The value of the pong that answers.
        var answer: UInt64 { value &+ 1 }
    }

    /// What became of a ping, or what a pong turned out to be.
    enum Verdict: Equatable {
        case answer(Ping, after: Duration)
        /// The same pong again: a message may come more often than it was sent.
        case duplicate(Ping)
        /// The right value from a member that was not asked.
        case foreign(Ping, sender: String)
        /// The answer to a ping of another program, or to a forgotten one.
        case unrelated
        /// No pong came in time.
        case missing(Ping)
        case failed(Ping, reason: String)

        /// `nil` if it is about no ping of ours.
        var ping: Ping? {
            switch self {
            case .answer(let ping, _), .duplicate(let ping), .foreign(let ping, _),
                .missing(let ping), .failed(let ping, _):
                ping
            case .unrelated: nil
            }
        }
    }

    /// Counts of one member's pings.
    struct Tally: Equatable {
        /// Pings that the member's system has taken, as far as is known.
        var sent = 0
        var failed = 0
        var answered = 0
        var duplicates = 0
        var times = RoundTripTimes()

        /// In percent, rounded to the nearest; what could not be sent is lost too.
        var lossPercent: Int {
            let all = sent + failed
            return all == 0 ? 0 : ((all - answered) * 200 + all) / (2 * all)
        }
    }

    private struct Entry {
        let ping: Ping
        let sentAt: Instant
        var isAnswered = false
    }

    /// How long a pong is recognised after its ping.
    private static let memory = Duration.seconds(300)

    /// How long a pong may take before it is called missing.
    let timeout: Duration
    private var entries: [UInt64: Entry] = [:]
    /// The values of all entries, the oldest first.
    private var values: [UInt64] = []
    /// Index in `values` of the oldest ping whose pong is awaited.
    private var firstAwaited = 0
    private(set) var tallies: [String: Tally] = [:]
    /// Pongs that answer no ping of ours.
    private(set) var unrelated = 0

    init(timeout: Duration) { self.timeout = timeout }

    /// Adds a ping that is being sent.
    mutating func send(_ ping: Ping, at now: Instant) {
        forget(at: now)
        entries[ping.value] = Entry(ping: ping, sentAt: now)
        values.append(ping.value)
        tallies[ping.member, default: Tally()].sent += 1
    }

    /// Counts a ping as failed, unless its pong has come.
    mutating func fail(_ ping: Ping) {
        guard let entry = entries[ping.value], !entry.isAnswered else { return }
        entries[ping.value] = nil
        tallies[ping.member]?.sent -= 1
        tallies[ping.member]?.failed += 1
        passAnswered()
    }

    /// Takes a pong; `sender` is `nil` if the transport does not tell.
    mutating func receive(_ value: UInt64, from sender: String?, at now: Instant) -> Verdict {
        guard let entry = entries[value &- 1] else {
            unrelated += 1
            return .unrelated
        }
        if let sender, sender != entry.ping.member {
            unrelated += 1
            return .foreign(entry.ping, sender: sender)
        }
        guard !entry.isAnswered else {
            tallies[entry.ping.member]?.duplicates += 1
            return .duplicate(entry.ping)
        }
        let time = max(.zero, entry.sentAt.duration(to: now))
        entries[value &- 1]?.isAnswered = true
        tallies[entry.ping.member]?.answered += 1
        tallies[entry.ping.member]?.times.add(time)
        passAnswered()
        return .answer(entry.ping, after: time)
    }

    /// Returns each ping once whose pong is missing by now.
    mutating func missing(at now: Instant) -> [Ping] {
        var missing: [Ping] = []
        while let entry = nextAwaited, entry.sentAt + timeout <= now {
            missing.append(entry.ping)
            firstAwaited += 1
            passAnswered()
        }
        return missing
    }

    /// When the next pong counts as missing; `nil` if no pong is awaited.
    var nextDeadline: Instant? { nextAwaited.map { $0.sentAt + timeout } }

    private var nextAwaited: Entry? {
        firstAwaited < values.count ? entries[values[firstAwaited]] : nil
    }

    private mutating func passAnswered() {
        while firstAwaited < values.count, entries[values[firstAwaited]]?.isAnswered ?? true {
            firstAwaited += 1
        }
    }

    private mutating func forget(at now: Instant) {
        // Pings whose pong is awaited are never forgotten.
        let old = values[..<firstAwaited].prefix { value in
            entries[value].map { $0.sentAt + Self.memory <= now } ?? true
        }
        for value in old { entries[value] = nil }
        // Removing moves all later values, so it is done for many at once.
        guard old.count >= 1_024 || old.count == values.count else { return }
        values.removeFirst(old.count)
        firstAwaited -= old.count
    }
}
