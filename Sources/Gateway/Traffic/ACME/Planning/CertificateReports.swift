// SPDX-License-Identifier: Apache-2.0

/// What a gateway tells the others about one host.
package struct HostEntry: Codable, Equatable, Sendable {
    package let host: String
    /// The version of the sender's entries in which this one has last changed.
    fileprivate var version: Int = 0
    /// False once the gateway no longer needs a certificate for the host.
    package var isWanted: Bool = true
    /// `nil` without a certificate of the present CA.
    package var certificate: CertificateSummary?
    /// When the gateway wants that certificate replaced.
    package var renewal: Int64?
    package var history = OrderHistory()
    /// True if the gateway can resume an order that it has finalized.
    package var hasOrder: Bool?
    /// When the gateway claimed the right to order; `nil` unless it is at work.
    package var orderingSince: Int64?
    /// True if an operator has asked for that order.
    package var isRequested: Bool?
    package var challenge: Challenge?

    package init(_ host: String) { self.host = host }

    fileprivate var isWithinLimits: Bool {
        host.utf8.count <= 253 && history.isWithinLimits && certificate?.isWithinLimits != false
            && [orderingSince ?? 0, renewal ?? 0].allSatisfy(Moment.times.contains)
            && challenge.map { [$0.token, $0.thumbprint].allSatisfy(Challenge.isToken) } != false
    }
}

/// The entries of a gateway that another one lacks; both a call and its reply have one.
package struct HostReport: Codable, Equatable, Sendable {
    /// A version of one process's entries.
    struct Position: Codable, Equatable, Sendable {
        var run: UInt64
        var version: Int
    }

    let position: Position
    /// The version after which `entries` have changed; 0 if they are all.
    let base: Int
    let entries: [HostEntry]
    /// What the sender has of the receiver's entries.
    let seen: Position?
}

/// This gateway's entries about certificates, and its copies of those of the other gateways.
///
/// Gateways must know who has a certificate for a host and who orders one, or each would order its
/// own. Sending all entries each time would not do for 10,000 hosts. So each entry has the version
/// in which it last changed, and each report says which version of the receiver's entries the
/// sender has. The next report has only what is newer. For example, after one renewal a report has
/// one entry; after a peer's restart, the peer gets all again.
package struct CertificateReports: Sendable {
    /// Most hosts of one gateway.
    package static let hostLimit: Int = 10_000

    private struct Copy: Sendable {
        var position: HostReport.Position
        var entries: [String: HostEntry] = [:]
        /// The version of the own entries that the peer has confirmed.
        var confirmed: Int = 0
        /// Those of `entries`, by host.
        var challenges: [String: Challenge] = [:]
    }

    private var position: HostReport.Position
    package private(set) var own: [String: HostEntry] = [:]
    private var ownChallenges: [String: Challenge] = [:]
    private var copies: [String: Copy] = [:]

    /// `run` is different for each process.
    package init(run: UInt64) { position = HostReport.Position(run: run, version: 1) }

    package var run: UInt64 { position.run }
    package var version: Int { position.version }

    /// Changes the own entry of a host, and returns whether it is different now.
    @discardableResult
    package mutating func change(_ host: String, _ body: (inout HostEntry) -> Void) -> Bool {
        var entry = own[host] ?? HostEntry(host)
        body(&entry)
        guard entry != own[host] else { return false }
        position.version += 1
        entry.version = position.version
        own[host] = entry
        if ownChallenges[host] != entry.challenge { ownChallenges[host] = entry.challenge }
        return true
    }

    package func report(for peer: String) -> HostReport {
        let base = copies[peer]?.confirmed ?? 0
        return HostReport(
            position: position,
            base: base,
            entries: own.values.filter { $0.version > base && ($0.isWanted || base > 0) },
            seen: copies[peer]?.position
        )
    }

    /// Takes a peer's report; returns `false` if it is outside the limits.
    package mutating func receive(_ report: HostReport, from peer: String) -> Bool {
        guard report.entries.allSatisfy(\.isWithinLimits) else { return false }
        var copy = Copy(position: HostReport.Position(run: report.position.run, version: 0))
        if let known = copies[peer], known.position.run == report.position.run { copy = known }
        if report.base <= copy.position.version, report.position.version > copy.position.version {
            if report.base == 0 { copy = Copy(position: report.position) }
            for entry in report.entries {
                copy.entries[entry.host] = entry.isWanted ? entry : nil
                copy.challenges[entry.host] = entry.isWanted ? entry.challenge : nil
            }
            copy.position = report.position
        }
        guard copy.entries.count <= Self.hostLimit else { return false }
        copy.confirmed = report.seen?.run == run ? min(report.seen?.version ?? 0, version) : 0
        copies[peer] = copy
        return true
    }

    package mutating func forget(_ peer: String) { copies[peer] = nil }
    mutating func forgetAll() { copies = [:] }

    /// The process of a peer whose entries are known.
    package func run(of peer: String) -> UInt64? {
        copies[peer].flatMap { $0.position.version > 0 ? $0.position.run : nil }
    }

    /// The version of the own entries that a peer has.
    package func confirmed(by peer: String) -> Int { copies[peer]?.confirmed ?? 0 }

    package func entry(for host: String, at peer: String) -> HostEntry? {
        copies[peer]?.entries[host]
    }

    /// The challenges of each gateway's orders, by host.
    package var challenges: [[String: Challenge]] {
        [ownChallenges] + copies.values.map(\.challenges)
    }
}
