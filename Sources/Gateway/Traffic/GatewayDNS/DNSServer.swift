// SPDX-License-Identifier: Apache-2.0

package import Counting
package import DNS
import Determinism
package import GatewayCluster
import Memberlist
package import Reactor
import ServiceRouting
import Synchronization

/// Answers DNS queries about members and services, on a thread of its own (`--dns`).
///
/// It listens before the node starts, so that a port in use ends the program before the cluster has
/// heard of it. The first queries wait like all early requests; see `Startup`. Later ones get
/// SERVFAIL without a complete roster.
package final class DNSServer: Sendable {
    /// Where UDP and TCP listen, with the real port.
    package let address: SocketAddress
    private let thread: LoopRemote
    private let responder: DNSResponder

    private init(_ address: SocketAddress, _ thread: LoopRemote, _ responder: DNSResponder) {
        self.address = address
        self.thread = thread
        self.responder = responder
    }

    package static func start(
        _ zone: ClusterZone,
        at address: SocketAddress,
        in store: ListenerStore = ListenerStore()
    ) async throws(Errno) -> DNSServer {
        let responder = DNSResponder(zone)
        let thread = try LoopThread.start(name: "dns") { _ in }
        let bound: Result<SocketAddress, Errno> = await withCheckedContinuation { continuation in
            thread.post { loop in
                do throws(Errno) {
                    let listener = try DNSListener(at: address, in: store, on: loop, responder)
                    loop.resident = listener
                    continuation.resume(returning: .success(listener.address))
                } catch {
                    loop.stop()
                    continuation.resume(returning: .failure(error))
                }
            }
        }
        return DNSServer(try bound.get(), thread, responder)
    }

    package func serve(_ roster: Roster) {
        responder.serve(roster, at: address)
        Task { [thread] in
            while case let outlook = roster.outlook(for: RestartSubject()), outlook.isExpected {
                await roster.awaitNews(after: outlook)
            }
            thread.post { ($0.resident as? DNSListener)?.begin() }
        }
    }

    /// Answers from now on as if the node had not left, since resolvers would keep its absence.
    package func freeze() {
        responder.freeze()
        thread.post { ($0.resident as? DNSListener)?.handOver() }
    }

    package func stop() { thread.post { $0.stop() } }

    package var readings: Readings { responder.readings }

    /// For a node without `--dns`.
    package static var noReadings: Readings {
        Readings(DNSResponder.metrics, of: DNSResponder.Counts())
    }
}

/// Turns queries into responses by the latest roster, and counts them.
final class DNSResponder: Sendable {
    struct Counts: Sendable {
        var responses: [DNSResponseCode: UInt64] = [:]
        var truncated: UInt64 = 0
        var dropped: UInt64 = 0
    }

    private struct Source: Sendable {
        let roster: Roster
        let address: SocketAddress
        var isFrozen: Bool = false
        var latest: (version: UInt64, validUntil: Instant?, directory: ZoneDirectory)?
    }

    static let metrics: [Metric<Counts>] = [
        .counter(
            "dns_responses",
            "Responses to DNS queries.",
            by: "code",
            series: [
                series("noerror", .noError), series("nxdomain", .noSuchName),
                series("servfail", .serverFailure), series("refused", .refused),
                series("formerr", .formatError), series("notimp", .notImplemented),
            ]
        ),
        .counter("dns_truncated", "Truncated DNS responses.") {
            $0.truncated
        },
        .counter("dns_dropped", "DNS messages that were malformed or not queries.") { $0.dropped },
    ]

    private let zone: ClusterZone
    private let source = Mutex<Source?>(nil)
    private let counts = Mutex(Counts())

    init(_ zone: ClusterZone) { self.zone = zone }

    private static func series(_ name: String, _ code: DNSResponseCode) -> Metric<Counts>.Series {
        .init(name, named: "dns-\(name)") { $0.responses[code] ?? 0 }
    }

    var readings: Readings { counts.withLock { Readings(Self.metrics, of: $0) } }

    func serve(_ roster: Roster, at address: SocketAddress) {
        source.withLock { $0 = Source(roster: roster, address: address) }
    }

    /// `nil` for bytes that are dropped.
    func response(to query: [UInt8], by carrier: ClusterZone.Carrier) -> [UInt8]? {
        let chance = UInt32.random(in: .min ... .max)
        guard let response = zone.response(to: query, by: carrier, chance: chance, from: directory)
        else {
            countDropped()
            return nil
        }
        counts.withLock { counts in
            counts.responses[response.code, default: 0] += 1
            if response.isTruncated { counts.truncated += 1 }
        }
        return response.bytes
    }

    func freeze() {
        _ = directory
        source.withLock { $0?.isFrozen = true }
    }

    func countDropped() { counts.withLock { $0.dropped += 1 } }

    /// The names of the present roster, collected once for each version; `nil` if it is incomplete.
    private var directory: ZoneDirectory? {
        source.withLock { source in
            if source?.isFrozen == true { return source?.latest?.directory }
            guard let roster = source?.roster, let address = source?.address, roster.isComplete
            else { return nil }
            if let latest = source?.latest, latest.version == roster.version,
                latest.validUntil.map({ MonotonicClock.now < $0 }) != false
            {
                return latest.directory
            }
            // The members are read first, so the catalog is at least as new as their version.
            let members: MemberSnapshot = roster.soFar.snapshot
            guard let catalog = try? roster.services() else { return nil }
            // The wait for a member that restarts ends without a new version.
            let awaited: [Instant?] = members.members.filter(\.isBetweenRuns).map(\.awaitedUntil)
            let validUntil: Instant? = (awaited + [catalog.validUntil]).compactMap(\.self).min()
            let directory = ZoneDirectory(members, catalog, servedAt: address)
            source?.latest = (members.version, validUntil, directory)
            return directory
        }
    }
}

extension ZoneDirectory {
    fileprivate init(
        _ snapshot: MemberSnapshot,
        _ catalog: ServiceCatalog,
        servedAt bound: SocketAddress
    ) {
        let host: String = snapshot.member(named: snapshot.localName)?.host ?? ""
        let server: SocketAddress? =
            bound.isWildcard ? SocketAddress(literal: host, port: 0) : bound
        self.init(
            server: server?.hostBytes ?? [127, 0, 0, 1],
            services: ListingCache(catalog).find
        )
        isComplete = catalog.doubt == nil
        for member in snapshot.members where member.isAddressable {
            guard let address = SocketAddress(literal: member.host, port: 0)?.hostBytes else {
                continue
            }
            add(member: member.name, at: address)
        }
    }
}

/// Converts the instances of a service when it is first asked for.
private final class ListingCache: Sendable {
    private let catalog: ServiceCatalog
    private let listings = Mutex<[ServiceName: ZoneDirectory.Listing]>([:])

    init(_ catalog: ServiceCatalog) { self.catalog = catalog }

    func find(_ label: String) -> ZoneDirectory.Listing? {
        guard let name = ServiceName(label) else { return nil }
        if let known = listings.withLock({ $0[name] }) { return known }
        guard let service = catalog[name] else {
            return catalog.mayHide(name) ? ZoneDirectory.Listing([], isComplete: false) : nil
        }
        // Suspects are the last resort, as for the proxy, and so are members that restart.
        let usable: [ServiceInstance] =
            service.healthy.isEmpty
            ? service.instances.filter {
                ($0.health == .suspect || $0.member.isBetweenRuns) && $0.offer.state == .healthy
            }
            : service.healthy
        // A tag's entry says whether any instance is healthy, but has the address of only one.
        let isComplete: Bool =
            catalog.doubt == nil && !catalog.mayHide(name) && !usable.contains(where: \.isSummary)
        let instances = usable.compactMap { ZoneDirectory.Instance($0) }
        let listing: ZoneDirectory.Listing = .init(instances, isComplete: isComplete)
        listings.withLock { $0[name] = listing }
        return listing
    }
}

extension Member {
    /// Whether the member is away, and still awaited; resolvers would keep a missing name.
    fileprivate var isBetweenRuns: Bool { !isPresent && isAddressable }
}

extension ZoneDirectory.Instance {
    /// `nil` for an instance that only its member reaches.
    fileprivate init?(_ instance: ServiceInstance) {
        guard let (host, port) = instance.endpoint else { return nil }
        let member: String = instance.member.name
        let weight: Int = instance.offer.weight
        if let address = SocketAddress(literal: host, port: port)?.hostBytes {
            self.init(member: member, host: .address(address), port: port, weight: weight)
        } else if let name = DNSName(host: host) {
            self.init(member: member, host: .name(name), port: port, weight: weight)
        } else {
            return nil
        }
    }
}

extension SocketAddress {
    /// 4 bytes of IPv4 or 16 bytes of IPv6, as DNS has them; `nil` for a unix socket.
    package var hostBytes: [UInt8]? {
        func bytes(_ number: UInt64, _ count: Int) -> [UInt8] {
            (0..<count).reversed().map { UInt8(truncatingIfNeeded: number >> UInt64(8 * $0)) }
        }
        switch unmapped {
        case .ipv4(let number, _): return bytes(UInt64(number), 4)
        case .ipv6(let high, let low, _, _): return bytes(high, 8) + bytes(low, 8)
        case .unix: return nil
        }
    }
}
