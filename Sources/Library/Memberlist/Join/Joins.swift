// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import MemberAddresses
import Membership
import Reactor
import TextForms
import Wire

/// Joins the cluster (protocol §13.1, §15.2): looks up host names on the resolver's thread, and
/// begins a push/pull with each address.
final class Joins {
    /// A push/pull with one address of a join.
    private struct Dial {
        let attempt: JoinAttempt
        /// The address, as the list has it.
        let address: String
        let endpoint: Endpoint
        /// Whether the answer came from this node itself.
        var leadsBack = false
    }

    /// The pauses after joins in the background that reached no member.
    private static let backoff = Backoff(.milliseconds(250), atMost: .seconds(60))
    /// Addresses whose failures are kept for `GET /status`.
    private static let shownFailures = 5
    /// Addresses of the join list that one attempt dials again.
    ///
    /// If more are missing, chance selects.
    private static let rejoinDials = 16

    private unowned let node: NodeLoop
    private let resolver: Resolver
    private let formerMembers: [(name: String, address: String)]
    /// The attempts that wait for the resolver's thread, which knows them by number.
    private var lookups: [UInt64: JoinAttempt] = [:]
    private var lastLookup: UInt64 = 0
    private var dials: [StreamID: Dial] = [:]
    /// Whether a join in the background is under way, or waits to be tried again.
    private var isJoining = false
    private var record: JoinListRecord

    init(_ node: NodeLoop, resolver: Resolver) {
        self.node = node
        self.resolver = resolver
        formerMembers = node.delegate?.formerMembers ?? []
        record = JoinListRecord(node.settings.join)
    }

    /// The reason for each `ip:port` of the join list that has never answered.
    var unanswered: [String: String] {
        record.unanswered.reduce(into: [:]) { $0[node.zones.text(of: $1.key)] = $1.value }
    }

    func memberJoined(at endpoint: Endpoint) { record.noteMember(at: endpoint) }

    /// Joins through the join list and the former members, in the background.
    func begin() {
        if !node.settings.join.isEmpty { joinInBackground(node.settings.join) }
        recallFormerMembers()
        scheduleRejoin()
    }

    func shutDown() {
        for stream in Array(dials.keys) { streamEnded(stream, .failure(.stopped)) }
    }

    /// Joins through each of `addresses`, and reports on each after `timeout` at the latest.
    func join(
        _ addresses: [String],
        timeout: Duration,
        _ answer: Promise<[JoinOutcome]?>
    ) {
        let report = { [weak self] (attempt: JoinAttempt) in
            if attempt.report.contacted > 0 { self?.markJoined() }
            answer.fulfil(attempt.outcomes(of: addresses))
        }
        var timer: TimerID?
        let attempt = JoinAttempt { [weak self] attempt in
            if let timer { self?.node.loop.cancel(timer) }
            report(attempt)
        }
        timer = node.loop.schedule(at: node.loop.now + timeout) { report(attempt) }
        join(addresses, attempt)
    }

    /// Joins through each of `addresses`.
    func join(_ addresses: [String], _ attempt: JoinAttempt) {
        // This step keeps the attempt open until all addresses have begun.
        attempt.beginStep()
        for text in addresses { begin(text, for: attempt) }
        attempt.finishStep()
        node.scheduleFlush()
    }

    private func begin(_ text: String, for attempt: JoinAttempt) {
        let address: JoinAddress
        do throws(JoinAddressError) {
            address = try JoinAddress(text, defaultPort: node.boundAddress.port)
        } catch {
            return attempt.fail(text, error.sentence)
        }
        guard address.name != nil || !node.settings.requireNodeNames else {
            return attempt.fail(
                text,
                "it has no node name, which is required; write it like name/host"
            )
        }
        if let literal = address.literal { return dial(literal, named: text, for: attempt) }
        attempt.beginStep()
        lastLookup += 1
        let lookup = lastLookup
        lookups[lookup] = attempt
        let remote = node.loop.remote
        resolver.resolve(address) { result in
            remote.postToNode { $0.joins.lookupEnded(lookup, text, result) }
        }
    }

    private func lookupEnded(
        _ lookup: UInt64,
        _ text: String,
        _ result: Result<[SocketAddress], ResolutionError>
    ) {
        guard let attempt = lookups.removeValue(forKey: lookup) else { return }
        switch result {
        case .failure(let error):
            if error.isUnknownName { record.keep([], of: text) }
            attempt.fail(text, error.sentence, error.isUnknownName ? .vacant : .unknown)
        case .success(let found) where found.isEmpty:
            record.keep([], of: text)
            attempt.fail(text, "it has no address", .vacant)
        case .success(let found):
            record.keep(Set(found.map { Endpoint($0) }), of: text)
            for address in found { dial(address, named: text, for: attempt) }
        }
        attempt.finishStep()
        node.scheduleFlush()
    }

    private func dial(_ address: SocketAddress, named text: String, for attempt: JoinAttempt) {
        guard !isOwn(address, for: attempt) else {
            record.note(.answered, at: Endpoint(address), of: text)
            return attempt.fail(text, Self.isThisNode, .thisNode)
        }
        node.zones.given(address)
        if case .ipv6(_, _, _, 0)? = node.zones.socketAddress(of: Endpoint(address)),
            address.isLinkLocal
        {
            let sentence = "a link-local address needs its interface: write fe80::1%eth0"
            return attempt.fail(text, sentence)
        }
        if attempt.excluded.contains(Endpoint(address)) {
            record.note(.answered, at: Endpoint(address), of: text)
        }
        guard attempt.allowsDial(to: Endpoint(address)) else { return }
        let outputs = node.participant.join(Endpoint(address), at: node.loop.now)
        for case .openStream(let stream, _, _) in outputs {
            attempt.beginStep()
            dials[stream] = Dial(attempt: attempt, address: text, endpoint: Endpoint(address))
            record.dialled(Endpoint(address), of: text)
        }
        node.run(outputs)
    }

    private static let isThisNode = "it is the address of this node"

    private func isOwn(_ address: SocketAddress, for attempt: JoinAttempt) -> Bool {
        let endpoint = Endpoint(address)
        if endpoint == Endpoint(node.boundAddress) { return true }
        if endpoint.socketAddress == node.advertised.socketAddress { return true }
        guard node.boundAddress.isWildcard, address.port == node.boundAddress.port else {
            return false
        }
        if address.isLoopback { return true }
        // A node that listens by IPv4 only leaves the port free for another one by IPv6.
        if case .ipv4 = node.boundAddress, case .ipv6 = address.unmapped { return false }
        var host = address.unmapped
        host.port = 0
        return attempt.ownAddresses.contains(host)
    }

    /// Notes that the answer on a stream came from this node itself.
    func noteOwnAnswer(on stream: StreamID) { dials[stream]?.leadsBack = true }

    /// Continues the join that a finished push/pull belongs to, if any.
    ///
    /// `advice` names flags of pingd, so a node without a delegate leaves it out.
    func streamEnded(
        _ stream: StreamID,
        _ result: Result<Void, StreamFailure>,
        advice: String? = nil
    ) {
        guard let dial = dials.removeValue(forKey: stream) else { return }
        let attempt = dial.attempt
        let address = dial.address
        var contact: JoinListRecord.Contact = .answered
        switch result {
        case .success where dial.leadsBack: attempt.fail(address, Self.isThisNode, .thisNode)
        case .success:
            attempt.succeed(address)
            node.publishIfChanged()
        case .failure(let failure):
            let reason: String = reason(for: failure, of: dial, node.delegate == nil ? nil : advice)
            attempt.fail(address, reason, JoinFailureKind(failure))
            contact = .init(failure, at: dial.endpoint, ownAddresses: attempt.ownAddresses)
        }
        record.note(contact, at: dial.endpoint, of: address)
        attempt.finishStep()
    }

    private func reason(for failure: StreamFailure, of dial: Dial, _ advice: String?) -> String {
        var parts: [String?] = [failure.sentence, advice]
        switch failure {
        // The advice is certain here, and the versions mean little to an operator.
        case .mergeRefused: parts.reverse()
        case .dial where HostPort(typed: dial.address[...]).port == nil:
            parts.append("without a port, this node's own is tried: \(dial.endpoint.port)")
        default: break
        }
        return parts.compactMap { $0 }.joined(separator: "; ")
    }

    /// The node has reached another member, by its own join or by the other's.
    func markJoined() {
        // The snapshot comes first, or a reader would take the old one for the whole cluster.
        node.publishIfChanged()
        node.readiness.hasJoined = true
        node.readiness.joinFailures = []
        node.readiness.unreachedAddresses = []
        node.readiness.isRefused = false
    }

    // MARK: Joining in the background

    /// Joins through `addresses`, and tries again until one answers.
    private func joinInBackground(_ addresses: [String], failures: Int = 0) {
        isJoining = true
        node.readiness.isDialling = true
        let attempt = JoinAttempt { [weak self] attempt in
            self?.backgroundJoinEnded(addresses, attempt, failures: failures)
        }
        join(addresses, attempt)
    }

    private func backgroundJoinEnded(
        _ addresses: [String],
        _ attempt: JoinAttempt,
        failures: Int
    ) {
        defer { node.readiness.isDialling = false }
        guard !node.participant.isLeaving, node.readiness.nameHolder == nil else { return }
        let report = attempt.report
        if report.contacted > 0 {
            isJoining = false
            markJoined()
            node.logger.info("joined the cluster", metadata: ["contacted": "\(report.contacted)"])
            return
        }
        node.readiness.isRefused = attempt.failureKinds.values.contains { $0.contains(.refused) }
        if !node.readiness.isFirst, isFirst(after: attempt) {
            node.readiness.isFirst = true
            node.logger.info(
                "no address of the join list has another node yet; this one is the first"
            )
        }
        let reasons = report.failures.map { "\($0.address): \($0.reason)" }
        // That one address leads to this node explains nothing, if there are others.
        let others = report.failures.filter { attempt.failureKinds[$0.address] != [.thisNode] }
            .prefix(Self.shownFailures)
        node.readiness.joinFailures = others.map { "\($0.address): \($0.reason)" }
        node.readiness.unreachedAddresses = others.map(\.address)
        node.readiness.isIncompatible = attempt.failureKinds.values.joined().contains(
            .incompatible
        )
        let pause: Duration = Self.backoff.pause(after: failures)
        // At the longest pause the line would fill the log with one repetition a minute.
        node.logger.log(
            level: pause < Self.backoff.longest ? .info : .debug,
            "not joined; trying again",
            metadata: ["in": "\(pause)", "reasons": "\(reasons.joined(separator: "; "))"]
        )
        // Without jitter, nodes that started together would go on dialling together.
        let jitter = Duration.milliseconds(Int64.random(in: 0...500))
        node.loop.schedule(at: node.loop.now + pause + jitter) { [weak self] in
            guard let self, !node.participant.isLeaving else { return }
            joinInBackground(addresses, failures: failures + 1)
        }
    }

    /// Whether this node is the first of a cluster whose nodes all have the same join list.
    ///
    /// It is if the list names it and leads to no other node. A node that remembers members from
    /// before a restart may be cut off from them: it is the first only if nothing listens at the
    /// other addresses, or their names are unknown.
    private func isFirst(after attempt: JoinAttempt) -> Bool {
        let met = Set(node.settings.join.flatMap { attempt.failureKinds[$0] ?? [] })
        return met.contains(.thisNode) && !met.contains(.refused)
            && (formerMembers.isEmpty || met.isDisjoint(with: [.unknown, .incompatible]))
    }

    /// Asks the members from before a restart whether they live, and joins those that do.
    private func recallFormerMembers() {
        let members = formerMembers.compactMap { name, address in
            (try? JoinAddress(address, defaultPort: node.boundAddress.port))?.literal
                .map { (name: MemberName(name), endpoint: Endpoint($0)) }
        }
        node.run(node.participant.recall(members, at: node.loop.now))
    }

    /// Joins through the join list again if no other member is alive or suspect.
    ///
    /// The participant probes the dead members at their last addresses, but all may have moved.
    func rejoinIfIsolated() {
        let isAlone = node.participant.count(of: .alive) + node.participant.count(of: .suspect) < 2
        guard isAlone, !isJoining, !node.settings.join.isEmpty, !node.participant.isLeaving,
            node.readiness.hasJoined
        else { return }
        node.logger.info("no other member is left; joining again")
        joinInBackground(node.settings.join)
    }

    /// Dials the addresses of the join list at which no member is alive, again and again.
    ///
    /// This heals a split cluster: a node in one half may never hear of the members in the other,
    /// or know only their old addresses. The pause grows with the cluster, like that of push/pulls.
    private func scheduleRejoin() {
        guard node.settings.rejoinInterval > .zero, !node.settings.join.isEmpty else { return }
        let pause = node.participant.paced(node.settings.rejoinInterval)
        let jitter = Double.random(in: 0..<0.5)
        node.loop.schedule(at: node.loop.now + pause + pause * jitter) { [weak self] in
            self?.rejoinMissing()
            self?.scheduleRejoin()
        }
    }

    private func rejoinMissing() {
        // A join in the background dials the whole list anyway.
        guard !isJoining, !node.participant.isLeaving else { return }
        let present = node.participant.members.lazy
            .filter { $0.state == .alive || $0.state == .suspect }
            .map { Endpoint(address: $0.endpoint.address.unmapped, port: $0.endpoint.port) }
        let attempt = JoinAttempt(
            dialLimit: Self.rejoinDials,
            excluding: Set(present)
        ) { [weak self] attempt in
            let contacted = attempt.report.contacted
            guard let self, contacted > 0 else { return }
            node.counters[.rejoins] += UInt64(contacted)
            node.logger.debug(
                "found nodes at addresses of the join list that no member had",
                metadata: ["contacted": "\(contacted)"]
            )
        }
        join(node.settings.join.shuffled(), attempt)
    }
}
