// SPDX-License-Identifier: Apache-2.0

import Determinism
import Logging
import Membership
import Reactor
import Wire

/// Joins the cluster (protocol §13.1, §15.2): looks up host names on the resolver's thread, and
/// begins a push/pull with each address.
extension NodeLoop {
    /// Joins through each of `addresses`.
    func join(_ addresses: [String], _ attempt: JoinAttempt) {
        // This step keeps the attempt open until all addresses have begun.
        attempt.beginStep()
        for text in addresses { begin(text, for: attempt) }
        attempt.finishStep()
        scheduleFlush()
    }

    private func begin(_ text: String, for attempt: JoinAttempt) {
        let address: JoinAddress
        do throws(JoinAddressError) {
            address = try JoinAddress(text, defaultPort: packets.address.port)
        } catch {
            return attempt.fail(text, error.sentence)
        }
        guard address.name != nil || !settings.requireNodeNames else {
            return attempt.fail(
                text,
                "it has no node name, which is required; write it like name/host"
            )
        }
        if let literal = address.literal { return dial(literal, named: text, for: attempt) }
        attempt.beginStep()
        let lookup = joins.addLookup(for: attempt)
        let remote = loop.remote
        resolver.resolve(address.host, port: address.port) { result in
            remote.postToNode { $0.lookupEnded(lookup, text, result) }
        }
    }

    private func lookupEnded(
        _ lookup: UInt64,
        _ text: String,
        _ result: Result<[SocketAddress], ResolutionError>
    ) {
        guard let attempt = joins.removeLookup(lookup) else { return }
        switch result {
        case .failure(let error):
            attempt.fail(text, error.sentence, error.isUnknownName ? .vacant : .unknown)
        case .success(let found) where found.isEmpty:
            attempt.fail(text, "it has no address", .vacant)
        case .success(let found):
            for address in found { dial(address, named: text, for: attempt) }
        }
        attempt.finishStep()
        scheduleFlush()
    }

    private func dial(_ address: SocketAddress, named text: String, for attempt: JoinAttempt) {
        guard !isOwn(address, for: attempt) else {
            return attempt.fail(text, Self.isThisNode, .thisNode)
        }
        zones.given(address)
        if case .ipv6(_, _, _, 0)? = zones.socketAddress(of: Endpoint(address)),
            address.isLinkLocal
        {
            let sentence = "a link-local address needs its interface: write fe80::1%eth0"
            return attempt.fail(text, sentence)
        }
        guard attempt.allowsDial(to: Endpoint(address)) else { return }
        let outputs = participant.join(Endpoint(address), at: loop.now)
        for case .openStream(let stream, _, _) in outputs {
            attempt.beginStep()
            joins.streams[stream] = PendingJoins.Dial(attempt: attempt, address: text)
        }
        run(outputs)
    }

    private static let isThisNode = "it is the address of this node"

    private func isOwn(_ address: SocketAddress, for attempt: JoinAttempt) -> Bool {
        let endpoint = Endpoint(address)
        if endpoint == Endpoint(packets.address) { return true }
        if endpoint.socketAddress == advertised.socketAddress { return true }
        guard packets.address.isWildcard, address.port == packets.address.port else { return false }
        if address.isLoopback { return true }
        // A node that listens by IPv4 only leaves the port free for another one by IPv6.
        if case .ipv4 = packets.address, case .ipv6 = address.unmapped { return false }
        var host = address.unmapped
        host.port = 0
        return attempt.ownAddresses.contains(host)
    }

    /// Whether a table came from this node itself, through an address that leads back to it.
    ///
    /// Addresses of services and of port mappings do that.
    ///
    /// Each node lists itself as alive. So a table in which only this node is alive is its own.
    func isOwn(_ remote: PushPull) -> Bool {
        let living = remote.nodes.filter { $0.state == MemberState.alive.rawValue }
        guard living.count == 1, let only = living.first else { return false }
        return only.name == participant.name && only.endpoint == participant.local.endpoint
    }

    /// Continues the join that a finished push/pull belongs to, if any.
    func joinStreamEnded(_ stream: StreamID, _ result: Result<Void, StreamFailure>) {
        guard let dial = joins.streams.removeValue(forKey: stream) else { return }
        let (attempt, address) = (dial.attempt, dial.address)
        switch result {
        case .success where dial.leadsBack: attempt.fail(address, Self.isThisNode, .thisNode)
        case .success:
            attempt.succeed(address)
            publishIfChanged()
        case .failure(let failure):
            let isVacant = failure == .dial(.connectionRefused)
            attempt.fail(address, failure.sentence, isVacant ? .vacant : .unknown)
        }
        attempt.finishStep()
    }

    /// The node has reached another member, by its own join or by the other's.
    func markJoined() {
        // The snapshot comes first, or a reader would take the old one for the whole cluster.
        publishIfChanged()
        published.readiness.hasJoined = true
        published.readiness.joinFailures = []
    }
}

/// The lookups and push/pulls of joins that are under way.
struct PendingJoins {
    private var lookups: [UInt64: JoinAttempt] = [:]
    private var lastLookup: UInt64 = 0
    /// The push/pulls of joins.
    var streams: [StreamID: Dial] = [:]

    /// A push/pull with one address of a join.
    struct Dial {
        let attempt: JoinAttempt
        /// The address, as the list has it.
        let address: String
        /// Whether the answer came from this node itself.
        var leadsBack = false
    }

    /// Returns a number that stands for the attempt on the resolver's thread.
    mutating func addLookup(for attempt: JoinAttempt) -> UInt64 {
        lastLookup += 1
        lookups[lastLookup] = attempt
        return lastLookup
    }

    mutating func removeLookup(_ number: UInt64) -> JoinAttempt? {
        lookups.removeValue(forKey: number)
    }
}

// MARK: - Joining in the background

extension NodeLoop {
    /// The pause after a join in the background that reached no member; it doubles each time.
    private static let firstPause = Duration.milliseconds(250)
    private static let longestPause = Duration.seconds(60)
    /// Addresses whose failures are kept for `GET /status`.
    private static let shownFailures = 5
    /// Addresses of the join list that one attempt dials again.
    ///
    /// If more are missing, chance selects.
    private static let rejoinDials = 16

    /// Joins through `addresses`, and tries again until one answers.
    func joinInBackground(_ addresses: [String], pause: Duration = firstPause) {
        isJoining = true
        published.readiness.wantsToJoin = !settings.join.isEmpty
        published.readiness.isDialling = true
        let attempt = JoinAttempt { [weak self] attempt in
            self?.backgroundJoinEnded(addresses, attempt, pause: pause)
        }
        join(addresses, attempt)
    }

    private func backgroundJoinEnded(
        _ addresses: [String],
        _ attempt: JoinAttempt,
        pause: Duration
    ) {
        defer { published.readiness.isDialling = false }
        guard !participant.isLeaving else { return }
        let report = attempt.report
        if report.contacted > 0 {
            isJoining = false
            markJoined()
            logger.info("joined the cluster", metadata: ["contacted": "\(report.contacted)"])
            return
        }
        if !published.readiness.isFirst, isFirst(after: attempt) {
            published.readiness.isFirst = true
            logger.info("no address of the join list has another node yet; this one is the first")
        }
        let reasons = report.failures.map { "\($0.address): \($0.reason)" }
        published.readiness.joinFailures = Array(reasons.prefix(Self.shownFailures))
        // At the longest pause the line would fill the log with one repetition a minute.
        logger.log(
            level: pause < Self.longestPause ? .info : .debug,
            "not joined; trying again",
            metadata: ["in": "\(pause)", "reasons": "\(reasons.joined(separator: "; "))"]
        )
        // Without jitter, nodes that started together would go on dialling together.
        let jitter = Duration.milliseconds(Int64.random(in: 0...500))
        loop.schedule(at: loop.now + pause + jitter) { [weak self] in
            guard let self, !participant.isLeaving else { return }
            joinInBackground(addresses, pause: min(pause * 2, Self.longestPause))
        }
    }

    /// Whether this node is the first of a cluster whose nodes all have the same join list.
    ///
    /// It is if the list names it and leads to no other node. A node that remembers members from
    /// before a restart may be cut off from them: it is the first only if nothing listens at the
    /// other addresses, or their names are unknown.
    private func isFirst(after attempt: JoinAttempt) -> Bool {
        let met = Set(settings.join.flatMap { attempt.obstacles[$0] ?? [] })
        return met.contains(.thisNode)
            && (settings.formerMembers.isEmpty || !met.contains(.unknown))
    }

    /// Asks the members from before a restart whether they live, and joins those that do.
    func recallFormerMembers() {
        let members = settings.formerMembers.compactMap { name, address in
            (try? JoinAddress(address, defaultPort: packets.address.port))?.literal
                .map { (name: MemberName(name), endpoint: Endpoint($0)) }
        }
        run(participant.recall(members, at: loop.now))
    }

    /// Joins through the join list again if no other member is alive or suspect.
    ///
    /// The participant probes the dead members at their last addresses, but all may have moved.
    func rejoinIfIsolated() {
        let isAlone = participant.count(of: .alive) + participant.count(of: .suspect) < 2
        guard isAlone, !isJoining, !settings.join.isEmpty, !participant.isLeaving,
            published.readiness.hasJoined
        else { return }
        logger.info("no other member is left; joining again")
        joinInBackground(settings.join)
    }

    /// Dials the addresses of the join list at which no member is alive, again and again.
    ///
    /// This heals a split cluster: a node in one half may never hear of the members in the other,
    /// or know only their old addresses. The pause grows with the cluster, like that of push/pulls.
    func scheduleRejoin() {
        guard settings.rejoinInterval > .zero, !settings.join.isEmpty else { return }
        let pause = participant.paced(settings.rejoinInterval)
        let jitter = Double.random(in: 0..<0.5)
        loop.schedule(at: loop.now + pause + pause * jitter) { [weak self] in
            self?.rejoinMissing()
            self?.scheduleRejoin()
        }
    }

    private func rejoinMissing() {
        // A join in the background dials the whole list anyway.
        guard !isJoining, !participant.isLeaving else { return }
        let present = participant.members.lazy
            .filter { $0.state == .alive || $0.state == .suspect }
            .map { Endpoint(address: $0.endpoint.address.unmapped, port: $0.endpoint.port) }
        let attempt = JoinAttempt(
            dialLimit: Self.rejoinDials,
            excluding: Set(present)
        ) { [weak self] attempt in
            let contacted = attempt.report.contacted
            guard let self, contacted > 0 else { return }
            counters[.rejoins] += UInt64(contacted)
            logger.debug(
                "found nodes at addresses of the join list that no member had",
                metadata: ["contacted": "\(contacted)"]
            )
        }
        join(settings.join.shuffled(), attempt)
    }
}
