// SPDX-License-Identifier: Apache-2.0

/// Answers queries about a cluster's members and services, as the authority of one domain.
///
/// It forwards nothing. `GatewayTraffic/DNS` has the sockets (docs/cluster/discovery.md).
package struct ClusterZone: Sendable {
    /// How a query has come, which limits the size of its response.
    package enum Carrier: Sendable, CaseIterable {
        case packet
        /// A packet whose source may be forged by anyone on the internet.
        ///
        /// Its response has no records and asks for TCP, so that it amplifies no attack.
        case publicPacket
        case stream
    }

    package struct Response: Equatable, Sendable {
        package let bytes: [UInt8]
        package let code: DNSResponseCode
        package let isTruncated: Bool
    }

    /// Bytes of the longest query that is read.
    package static let queryBytes: Int = 4_096
    /// Bytes of the longest domain, so that each name of an address fits before it.
    package static let domainBytes: Int = 128

    /// For how many seconds a record, or its absence, may be kept.
    private static let lifetime: UInt32 = 1
    /// Bytes of a packet without EDNS (RFC 1035 §4.2.1).
    private static let plainPacketBytes: Int = 512
    /// Bytes of the largest packet with EDNS, which IPv6 carries without fragments.
    private static let largestPacketBytes: UInt16 = 1_232
    /// The code BADVERS in the lifetime of the options (RFC 6891 §6.1.3).
    private static let unknownVersion: UInt32 = 1 << 24
    /// The flag DO there, which a response repeats (RFC 3225 §3).
    private static let wantsSignatures: UInt32 = 0x8000
    private static let anyNetwork: UInt16 = 255

    private let domain: DNSName

    /// `nil` if the domain is no host name, or too long.
    package init?(domain: String) {
        guard domain.utf8.count <= Self.domainBytes, let name = DNSName(host: domain) else {
            return nil
        }
        self.domain = name
    }

    /// Returns the response to a query; `nil` for bytes that are no query.
    ///
    /// - Parameters:
    ///   - bytes: the query.
    ///   - carrier: how it has come.
    ///   - chance: a random number, which chooses the first instance of a service.
    ///   - directory: `nil` while the cluster is not known.
    /// - Returns: `nil` if the bytes are no query, and are to be dropped.
    package func response(
        to bytes: [UInt8],
        by carrier: Carrier,
        chance: UInt32,
        from directory: ZoneDirectory?
    ) -> Response? {
        guard bytes.count <= Self.queryBytes, let query = try? DNSMessage(bytes), !query.isResponse
        else { return nil }
        var response = DNSMessage()
        response.id = query.id
        response.operation = query.operation
        response.isResponse = true
        response.wantsRecursion = query.wantsRecursion
        if query.questions.count == 1 { response.questions = query.questions }
        let options = query.records.filter(\.isOptions)
        let isKnownVersion = options.allSatisfy { $0.lifetime >> 16 & 0xFF == 0 }
        if query.operation != 0 {
            response.code = .notImplemented
        } else if query.questions.count != 1 || options.count > 1 {
            response.code = .formatError
        } else if isKnownVersion {
            answer(query.questions[0], in: &response, chance, directory)
        }
        if let asked = options.first {
            response.records.append(
                DNSRecord(
                    name: DNSName(labels: []),
                    lifetime: asked.lifetime & Self.wantsSignatures
                        | (isKnownVersion ? 0 : Self.unknownVersion),
                    content: .options(packetBytes: Self.largestPacketBytes)
                )
            )
        }
        let (sent, isTruncated) = response.encoded(within: Self.limit(carrier, options.first))
        let code = isKnownVersion ? response.code : .notImplemented
        return Response(bytes: sent, code: code, isTruncated: isTruncated)
    }

    private static func limit(_ carrier: Carrier, _ options: DNSRecord?) -> Int {
        switch carrier {
        case .stream: return Int(UInt16.max)
        case .publicPacket: return 0
        case .packet:
            guard case .options(let size)? = options?.content else { return plainPacketBytes }
            return max(plainPacketBytes, Int(min(size, largestPacketBytes)))
        }
    }

    private func answer(
        _ question: DNSQuestion,
        in response: inout DNSMessage,
        _ chance: UInt32,
        _ directory: ZoneDirectory?
    ) {
        guard [DNSQuestion.internet, Self.anyNetwork].contains(question.network),
            !question.wantsUnicast, !DNSType.transfers.contains(question.type),
            let labels = question.name.labels(before: domain)
        else { return response.code = .refused }
        guard let directory else { return response.code = .serverFailure }
        var answers: [DNSRecord] = []
        var additional: [DNSRecord] = []
        switch directory[labels] {
        case .missing where !directory.isComplete: return response.code = .serverFailure
        case .missing: response.code = .noSuchName
        case .addresses where labels.isEmpty: (answers, additional) = top(question.type, directory)
        case .addresses(let addresses): answers = Self.records(addresses, for: question)
        case .service(let listing):
            let sorted: [ZoneDirectory.Instance] = listing.instances
            // Most clients take the first record, and a truncated response has only the first ones.
            let first = Int(chance) % max(1, sorted.count)
            let instances = Array(sorted[first...] + sorted[..<first])
            if question.type == .service {
                (answers, additional) = locations(of: instances, question.name, directory)
            } else {
                answers = Self.records(instances.compactMap(\.address), for: question)
            }
            if answers.isEmpty, !listing.isComplete { return response.code = .serverFailure }
        }
        // The start of the zone says for how long the absence may be kept (RFC 2308 §3).
        let authority = answers.isEmpty ? [Self.record(domain, .zone)] : []
        response.records = answers + authority + additional
        response.answerCount = answers.count
        response.authorityCount = authority.count
    }

    /// The records of the domain itself (RFC 2181 §6.1).
    private func top(
        _ type: DNSType,
        _ directory: ZoneDirectory
    ) -> (answers: [DNSRecord], additional: [DNSRecord]) {
        let start: [DNSRecord] = type == .zone || type == .any ? [Self.record(domain, .zone)] : []
        guard type == .server || type == .any,
            let host = directory.name(of: directory.server, in: domain)
        else { return (start, []) }
        let address: DNSRecord = Self.record(host, .address(directory.server))
        return (start + [Self.record(domain, .server(host))], [address])
    }

    /// The records of the addresses of the type that is asked for, each once.
    private static func records(_ addresses: [[UInt8]], for question: DNSQuestion) -> [DNSRecord] {
        var seen: Set<[UInt8]> = []
        return addresses.compactMap { address in
            let type: DNSType = address.count == 4 ? .address : .address6
            guard question.type == type || question.type == .any, seen.insert(address).inserted
            else { return nil }
            return record(question.name, .address(address))
        }
    }

    /// The SRV records of instances, and the addresses of their hosts.
    private func locations(
        of instances: [ZoneDirectory.Instance],
        _ name: DNSName,
        _ directory: ZoneDirectory
    ) -> (answers: [DNSRecord], additional: [DNSRecord]) {
        var additional: [DNSRecord] = []
        var targets: [(host: DNSName, port: UInt16, weight: Int)] = []
        // The index in `targets` of each port of each host.
        var ports: [[[UInt8]]: [UInt16: Int]] = [:]
        for instance in instances {
            let host: DNSName? =
                switch instance.host {
                case .name(let host): host
                case .address(let address):
                    directory.name(of: address, at: instance.member, in: domain)
                }
            guard let host else { continue }
            if ports[host.labels] == nil, let address = instance.address {
                additional.append(Self.record(host, .address(address)))
            }
            if let index = ports[host.labels]?[instance.port] {
                targets[index].weight += instance.weight
            } else {
                ports[host.labels, default: [:]][instance.port] = targets.count
                targets.append((host, instance.port, instance.weight))
            }
        }
        let answers: [DNSRecord] = zip(targets, Self.scaled(targets.map(\.weight))).map {
            Self.record(name, .service(port: $0.port, host: $0.host, weight: $1))
        }
        return (answers, additional)
    }

    /// Makes multiples of 256 of the weights where their ratio allows it.
    ///
    /// haproxy divides by 256 and rounds up, so it would take 19 and 1 for equal.
    /// Weights above 255 are first divided by their greatest common divisor. If that is not enough,
    /// the largest becomes 65,535, and haproxy gives each instance at least 1/256 of that share.
    static func scaled(_ weights: [Int]) -> [UInt16] {
        func divisor(_ one: Int, _ other: Int) -> Int {
            other == 0 ? one : divisor(other, one % other)
        }
        let largest: Int = weights.max() ?? 1
        let unit: Int = largest < 256 ? 1 : weights.reduce(0, divisor)
        return weights.map {
            UInt16(largest / unit < 256 ? $0 / unit * 256 : max(1, $0 * Int(UInt16.max) / largest))
        }
    }

    private static func record(_ name: DNSName, _ content: DNSRecord.Content) -> DNSRecord {
        DNSRecord(name: name, lifetime: lifetime, content: content)
    }
}

extension ZoneDirectory.Instance {
    fileprivate var address: [UInt8]? { if case .address(let bytes) = host { bytes } else { nil } }
}
