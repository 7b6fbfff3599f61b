// SPDX-License-Identifier: Apache-2.0

/// The work that is due at a gateway, which its driver is to begin.
package struct Round: Sendable {
    package enum Inquiry: Sendable {
        /// Ask the CA for the renewal window, and call `finishAdvice`.
        case advice
        /// Fetch a challenge as the CA would, and call `finishTest`.
        case test
    }

    /// A host for which this gateway may order now.
    private struct Candidate {
        let host: String
        /// Urgent orders have places of their own, so that no broken host delays one.
        let isUrgent: Bool
        let needsBudget: Bool
        /// Whether the claim of another gateway is too old to count.
        let passesOverRival: Bool
        /// Lower ones go first.
        let rank: (isBroken: Int, isOthersTurn: Int, expiry: Int64, host: String)
    }

    /// The orders under way that are urgent, or those that are not.
    private struct Places {
        var fresh: Int = 0
        var all: Int = 0
    }

    /// Fresh orders at once, and as many inquiries of each kind.
    private static let parallelLimit: Int = 8
    /// Seconds for which an order is fresh; an older one mostly waits, and holds up no other.
    private static let freshTime: Int64 = 3
    private static let openLimit: Int = 128
    /// Seconds for the other gateways to be reloaded too, before the owner of a new host is chosen.
    private static let reloadTime: Int64 = 2
    /// Seconds for which an order waits for a disk that does not deliver the host's file.
    private static let restoreTime: Int64 = 60
    /// Seconds after which a gateway is passed over that does not use its turn.
    private static let turnTime: Int64 = 120
    /// The same for one that still seems to order.
    private static let orderTime: Int64 = 1_200
    /// Boulder counts an order as a renewal for this long after a certificate for the same name.
    private static let renewalMemory: Int64 = 120 * 86_400

    package private(set) var orders: [OrderAttempt] = []
    package private(set) var inquiries: [(host: String, kind: Inquiry)] = []
    /// The gateways that have newer certificates.
    package private(set) var sources: Set<String> = []
    /// Seconds until more work is due, unless the table changes before; tests do not count.
    package private(set) var pause: Int64 = 86_400

    private var candidates: [Candidate] = []
    private var places: [Bool: Places] = [:]
    private var reserved: Int = 0
    private var running: [Inquiry: Int] = [:]

    /// Claims the hosts of `orders`; without `mayOrder` there are none.
    package init(_ table: inout CertificateTable, mayOrder: Bool) {
        for state in table.hosts.values {
            if let inquiry = state.inquiry { running[inquiry, default: 0] += 1 }
            if let claim = state.claim { count(claim, at: table.now) }
        }
        for host in table.hosts.filter(\.value.isOrdered).keys.sorted() { visit(host, &table) }
        guard mayOrder else { return }
        for candidate in candidates.sorted(by: { $0.rank < $1.rank }) { claim(candidate, &table) }
    }

    private mutating func count(_ claim: HostState.Claim, at now: Moment) {
        if claim.reservesBudget { reserved += 1 }
        places[claim.isUrgent, default: Places()].all += 1
        if now.steady - claim.since.steady < Self.freshTime {
            places[claim.isUrgent, default: Places()].fresh += 1
        }
    }

    private mutating func visit(_ host: String, _ table: inout CertificateTable) {
        let now = table.now
        let plan = table.learn(about: host)
        guard let state = table.hosts[host] else { return }
        switch plan.action(at: now.wall) {
        case .rest(let until):
            wake(after: until - now.wall)
            if state.order != nil { table.update(host) { $0.order = nil } }
            if hasCome(state.current?.record.nextAdvice ?? 0, at: now.wall) {
                begin(.advice, for: host, &table)
            }
        case .fetch(let peer): sources.insert(peer)
        case .awaitOrder(of: table.name): break
        case .awaitOrder where state.isRequested && !plan.hasRecentRequest(at: now.wall):
            propose(host, isOthersTurn: false, passesOverRival: false, table)
        case .awaitOrder:
            guard hasWaited(Self.orderTime, for: host, &table) else { return }
            return propose(host, isOthersTurn: true, passesOverRival: true, table)
        case .pause where state.isRequested, .order where state.isRequested, .order(by: table.name):
            propose(host, isOthersTurn: false, passesOverRival: false, table)
        case .order:
            guard hasWaited(Self.turnTime, for: host, &table) else { return }
            return propose(host, isOthersTurn: true, passesOverRival: false, table)
        case .pause(let until, let owner):
            wake(after: until - now.wall)
            // A pause may be only about new orders.
            if state.order != nil {
                propose(host, isOthersTurn: owner != table.name, passesOverRival: false, table)
            } else if owner == table.name, state.history.testFailure != nil,
                state.nextTest <= now.steady
            {
                begin(.test, for: host, &table)
            }
        }
        if state.awaitedSince != nil { table.update(host) { $0.awaitedSince = nil } }
    }

    private mutating func hasWaited(
        _ time: Int64,
        for host: String,
        _ table: inout CertificateTable
    )
        -> Bool
    {
        let now = table.now.steady
        if table.hosts[host]?.awaitedSince == nil { table.update(host) { $0.awaitedSince = now } }
        return hasCome((table.hosts[host]?.awaitedSince ?? now) + time, at: now)
    }

    private mutating func propose(
        _ host: String,
        isOthersTurn: Bool,
        passesOverRival: Bool,
        _ table: CertificateTable
    ) {
        let now = table.now
        guard let state = table.hosts[host] else { return }
        let isUnknown = !state.isRestored && state.current == nil
        let start = isUnknown ? Self.restoreTime : table.sharing.isEmpty ? 0 : Self.reloadTime
        let present = state.current?.summary
        let paused = state.history.nextOrder(isResumed: state.order != nil)
        // A first certificate may be due because its CA has dated it back.
        let held = state.history.isFirst == true ? nil : present?.holdEnd
        let next = state.isRequested ? 0 : max(paused, held ?? 0)
        guard hasCome(max(state.nextClaim, state.wantedSince + start), at: now.steady),
            hasCome(next, at: now.wall)
        else { return }
        let isRenewal = present.map { now.wall < max($0.until, $0.from + Self.renewalMemory) }
        let isBroken = state.history.failure?.isAboutHost == true
        candidates.append(
            Candidate(
                host: host,
                isUrgent: state.isRequested || isRenewal == true && !isBroken,
                needsBudget: isRenewal != true && state.order == nil,
                passesOverRival: passesOverRival,
                rank: (isBroken ? 1 : 0, isOthersTurn ? 1 : 0, present?.until ?? .max, host)
            )
        )
    }

    private mutating func claim(_ candidate: Candidate, _ table: inout CertificateTable) {
        let now = table.now
        let used = places[candidate.isUrgent] ?? Places()
        guard used.fresh < Self.parallelLimit, used.all < Self.openLimit else {
            return wake(after: 1)
        }
        if candidate.needsBudget, !candidate.isUrgent {
            let budget = table.account?.budget ?? OrderBudget()
            guard hasCome(budget.nextOrder(beside: reserved, at: now.wall), at: now.wall) else {
                return
            }
        }
        table.claims += 1
        let claim = HostState.Claim(
            id: table.claims,
            since: now,
            isUrgent: candidate.isUrgent,
            isRequested: table.hosts[candidate.host]?.isRequested == true,
            passesOverRival: candidate.passesOverRival,
            reservesBudget: candidate.needsBudget
        )
        table.update(candidate.host) { $0.claim = claim }
        count(claim, at: now)
        orders.append(OrderAttempt(candidate.host, claim: claim.id))
    }

    private mutating func begin(_ kind: Inquiry, for host: String, _ table: inout CertificateTable)
    {
        guard table.hosts[host]?.inquiry == nil, running[kind] ?? 0 < Self.parallelLimit else {
            return
        }
        running[kind, default: 0] += 1
        table.update(host) { $0.inquiry = kind }
        inquiries.append((host, kind))
    }

    /// Whether a time has come; if not, the next round is no later than that time.
    private mutating func hasCome(_ time: Int64, at now: Int64) -> Bool {
        if time > now { wake(after: time - now) }
        return time <= now
    }

    private mutating func wake(after seconds: Int64) { pause = min(pause, seconds) }
}

/// The ends of a round's inquiries.
extension CertificateTable {
    /// Seconds between two tests of a challenge that could not be fetched.
    static let testInterval: Int64 = 30

    /// `asked` is the fingerprint of the certificate that the advice is about.
    package mutating func finishAdvice(
        _ advice: Result<ACMEResponse?, OrderFailure>,
        on asked: String?,
        for host: String
    ) {
        update(host) { [now] state in
            state.inquiry = nil
            if state.current?.fingerprint == asked {
                state.current?.take(advice: advice, at: now.wall)
            }
        }
    }

    /// Ends the pause once the challenge can be fetched, as after a change of DNS.
    package mutating func finishTest(for host: String, hasPassed: Bool) {
        update(host) { [now] state in
            state.inquiry = nil
            state.nextTest = now.steady + Self.testInterval
            if hasPassed { state.history.passTest(at: now.wall) }
        }
    }
}
