// SPDX-License-Identifier: Apache-2.0

/// An order that may have been finalized, with all that is needed to go on with it.
package struct StoredOrder: Codable, Equatable, Sendable {
    package let url: String
    /// The key of its certificate, in PEM.
    package let key: String
    /// When it was first finalized, in seconds since 1970.
    var since: Int64
    /// Whether the CA has called it valid, and the history has counted its certificate.
    var isIssued: Bool = false
}

/// The file of one host; 0.5.0 has the first three members.
package struct StoredHost: Codable, Equatable, Sendable {
    /// What is kept of a former CA for a return to it.
    struct FormerCA: Codable, Equatable, Sendable {
        var history = OrderHistory()
        var order: StoredOrder?
    }

    /// The URL of the directory of the CA that `history` and `order` are about.
    package let authority: String
    let history: OrderHistory
    let certificate: CertificateRecord?
    let order: StoredOrder?
    let otherCertificates: [CertificateRecord]
    let formerAuthorities: [String: FormerCA]

    package var pausedUntil: Int64 { history.isWithinLimits ? history.nextOrder() : 0 }

    package var certificates: [CertificateRecord] {
        [certificate].compactMap(\.self) + otherCertificates.prefix(HostState.authorityLimit)
    }
}

extension StoredHost {
    /// Skips the damaged parts, so that they cost no certificate.
    package init(from decoder: any Decoder) throws {
        let file = try decoder.container(keyedBy: CodingKeys.self)
        certificate = try file.decodeIfPresent(CertificateRecord.self, forKey: .certificate)
        authority = (try? file.decode(String.self, forKey: .authority)) ?? ""
        history = (try? file.decode(OrderHistory.self, forKey: .history)) ?? OrderHistory()
        order = try? file.decode(StoredOrder.self, forKey: .order)
        otherCertificates =
            (try? file.decode([CertificateRecord].self, forKey: .otherCertificates)) ?? []
        formerAuthorities =
            (try? file.decode([String: FormerCA].self, forKey: .formerAuthorities)) ?? [:]
    }
}

/// What a gateway has for one host: its certificates of all CAs, and the orders at each.
package struct HostState: Sendable {
    /// This gateway's right to order, from the round that takes it until the order ends.
    struct Claim: Equatable, Sendable {
        /// Seconds in which a further request of an operator must not waste this order.
        static let repetitionTime: Int64 = 60

        let id: Int
        /// The time of the wall clock, for the other gateways, and of the steady one.
        let since: Moment
        let isUrgent: Bool
        /// Whether an operator has asked for the order; it then ends those of other gateways.
        let isRequested: Bool
        /// Whether the claim of another gateway was too old to count.
        let passesOverRival: Bool
        /// Whether a new order will be counted in the budget.
        var reservesBudget: Bool
        /// Whether the operator may have mended something since the order began.
        var isHurried: Bool = false
        var challenge: Challenge?
    }

    /// Most CAs whose state is kept.
    static let authorityLimit: Int = 4

    /// The URL of the directory of the present CA.
    private(set) var authority: String
    package internal(set) var history = OrderHistory()
    package internal(set) var order: StoredOrder?
    private var formerAuthorities: [String: StoredHost.FormerCA] = [:]
    /// The newest of each CA, and the one that is served.
    package private(set) var certificates: [HeldCertificate] = []

    // What follows is not stored. Its times are those of the steady clock.

    /// False for a host that has a file; its ordered certificates only stand by.
    package internal(set) var isOrdered: Bool = true
    package internal(set) var wantedSince: Int64
    /// Whether its file has been read.
    var isRestored: Bool = false
    var claim: Claim?
    /// Whether an operator has asked this gateway to order now.
    var isRequested: Bool = false
    /// Since when this gateway waits for another one's order.
    var awaitedSince: Int64?
    /// No order begins before this time.
    var nextClaim: Int64 = 0
    var nextTest: Int64 = 0
    var inquiry: Round.Inquiry?
    /// The fingerprints of the offered certificates that were not taken, by gateway.
    package var refused: [String: String] = [:]

    init(at authority: String, wantedSince: Int64) {
        self.authority = authority
        self.wantedSince = wantedSince
    }

    // MARK: Certificates

    /// The newest certificate of the present CA, whose renewal the orders are about.
    package var current: HeldCertificate? {
        get { certificates.last { $0.record.authority == authority } }
        set {
            let index = certificates.lastIndex { $0.fingerprint == newValue?.fingerprint }
            if let index, let newValue { certificates[index] = newValue }
        }
    }

    /// The certificate for visitors: a valid one first, then a trusted one, then the present CA's.
    ///
    /// One from a CA whose clock is ahead waits until it has begun.
    package func best(at now: Int64) -> HeldCertificate? {
        guard certificates.count > 1 else { return certificates.first }
        func rank(_ index: Int) -> (Int, Int, Int, Int) {
            let one = certificates[index]
            return (
                !one.summary.isValid(at: now) ? 0 : one.summary.from <= now ? 2 : 1,
                one.isTrusted ? 1 : 0,
                one.record.authority == authority ? 1 : 0, index
            )
        }
        return certificates.indices.max { rank($0) < rank($1) }.map { certificates[$0] }
    }

    /// Makes a certificate the newest of its CA, and drops those that are of no more use.
    mutating func add(_ certificate: HeldCertificate, at now: Int64) {
        certificates.removeAll { $0.fingerprint == certificate.fingerprint }
        certificates.append(certificate)
        var authorities: Set<String> = []
        let served = best(at: now)?.fingerprint
        certificates = certificates.reversed().filter {
            let isNewest =
                authorities.count < Self.authorityLimit
                && authorities.insert($0.record.authority).inserted
            return isNewest || $0.fingerprint == served
        }
        .reversed()
    }

    /// Judges the certificates again, after a reload may have named other roots.
    package mutating func judge(by isTrusted: (HeldCertificate) -> Bool) {
        for index in certificates.indices {
            certificates[index].isTrusted = isTrusted(certificates[index])
        }
    }

    // MARK: CAs and files

    /// Sets the orders at the present CA aside, and takes up those at `next`.
    mutating func turn(to next: String) {
        guard next != authority else { return }
        let resumed = formerAuthorities.removeValue(forKey: next) ?? .init()
        if formerAuthorities.count >= Self.authorityLimit,
            let oldest = formerAuthorities.min(by: { $1.value.history.supersedes($0.value.history) }
            )
        {
            formerAuthorities[oldest.key] = nil
        }
        formerAuthorities[authority] = .init(history: history, order: order)
        authority = next
        history = resumed.history
        order = resumed.order
        claim = nil
        isRequested = false
    }

    /// Adds what the file has; a slow disk may deliver it after newer certificates have come.
    mutating func restore(_ file: StoredHost, certificates stored: [HeldCertificate], at now: Int64)
    {
        formerAuthorities = file.formerAuthorities
        formerAuthorities[file.authority] = .init(history: file.history, order: file.order)
        formerAuthorities = formerAuthorities.filter(\.value.history.isWithinLimits)
        if let own = formerAuthorities.removeValue(forKey: authority) {
            if own.history.supersedes(history) { history = own.history }
            if certificates.isEmpty { order = order ?? own.order }
        }
        let received = current
        certificates = stored.reversed()
        if let received, received.summary.supersedes(current?.summary) { add(received, at: now) }
    }

    var file: StoredHost {
        let current = current
        return StoredHost(
            authority: authority,
            history: history,
            certificate: current?.record,
            order: order,
            otherCertificates: certificates.reversed()
                .filter { $0.fingerprint != current?.fingerprint }.map(\.record),
            formerAuthorities: formerAuthorities
        )
    }

    mutating func distrustFuture(at now: Int64) {
        history.distrustFuture(at: now)
        if let since = order?.since { order?.since = min(max(0, since), now) }
        for index in certificates.indices { certificates[index].distrustFuture(at: now) }
    }

    /// Writes what the other gateways need to know.
    func describe(in entry: inout HostEntry) {
        let current = current
        entry.isWanted = isOrdered
        entry.certificate = current?.summary
        entry.renewal = current?.renewal
        entry.history = history
        entry.orderingSince = claim?.since.wall
        entry.isRequested = claim?.isRequested == true ? true : nil
        entry.challenge = claim?.challenge
        // A gateway with a wrong clock or a broken disk would keep the turn, and fail each time.
        let isSick = history.failure.map { $0.remedy == .clock || $0.cause == .local } ?? false
        entry.hasOrder = order != nil && !isSick ? true : nil
    }
}
