// SPDX-License-Identifier: Apache-2.0

import TextForms

/// A cluster as a service of the local network: `_serf_NAME._tcp.local`, as `serf agent -discover`
/// names it (RFC 6763).
///
/// pingd asks for it, and answers for it, with `--discover`.
package struct ClusterService: Sendable {
    /// A member of the cluster on the local network.
    package struct Member: Equatable, Sendable {
        /// 4 bytes of IPv4, or 16 bytes of IPv6.
        package var address: [UInt8]
        package var port: UInt16

        package init(address: [UInt8], port: UInt16) {
            self.address = address
            self.port = port
        }
    }

    /// Bytes of a cluster's name, so that a member's label still fits before the service.
    package static let nameBytes = 172
    /// Members that one message can name.
    private static let memberLimit = 64
    /// For how many seconds others may keep a record (RFC 6762 §10).
    private static let lifetime: UInt32 = 120
    /// The same for an asker that does not know multicast DNS (RFC 6762 §6.7).
    private static let shortLifetime: UInt32 = 10
    /// A question for all services (RFC 6763 §9).
    private static let allServices = DNSName(labels: [
        Array("_services".utf8), Array("_dns-sd".utf8), Array("_udp".utf8), Array("local".utf8),
    ])

    let name: DNSName

    /// `nil` if the name is too long, or a part of it between full stops is empty or too long.
    ///
    /// A full stop ends a label, as it does for Serf.
    package init?(cluster: String) {
        let parts = ("_serf_" + cluster).utf8
            .split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        guard (1...Self.nameBytes).contains(cluster.utf8.count),
            let name = DNSName(parts + ["_tcp", "local"])
        else { return nil }
        self.name = name
    }

    // MARK: Finding others

    /// Asks who is there.
    package var question: [UInt8] {
        var message = DNSMessage()
        message.questions = [DNSQuestion(name: name, type: .pointer)]
        return message.encoded
    }

    /// The members that a response names, in its order.
    package func members(in response: DNSMessage) -> [Member] {
        guard response.isResponse else { return [] }
        var members: [Member] = []
        for record in response.records {
            guard case .service(let port, let host, _) = record.content, port > 0,
                record.name.isBelow(name), members.count < Self.memberLimit
            else { continue }
            for other in response.records where other.name == host {
                guard case .address(let address) = other.content else { continue }
                members.append(Member(address: address, port: port))
            }
        }
        return members
    }

    // MARK: Being found

    /// Answers a question about the cluster or this member of it; `nil` for any other message.
    ///
    /// `member` is this node, and `instance` its name. The question `isLegacy` if it did not come
    /// from the port of multicast DNS.
    package func response(
        to query: DNSMessage,
        of member: Member,
        called instance: String,
        isLegacy: Bool
    ) -> DNSMessage? {
        guard !query.isResponse else { return nil }
        let records = records(of: member, called: instance)
        let answers = records.filter { record in
            query.questions.contains { $0.isAnswered(by: record) }
        }
        guard !answers.isEmpty else { return nil }
        var response = DNSMessage()
        response.isResponse = true
        response.records = answers + records.filter { !answers.contains($0) && !$0.isPointer }
        response.answerCount = answers.count
        if isLegacy {
            response.id = query.id
            response.questions = query.questions
            for index in response.records.indices {
                response.records[index].lifetime = Self.shortLifetime
            }
        }
        return response
    }

    private func records(of member: Member, called instance: String) -> [DNSRecord] {
        let instance = DNSName(labels: [Self.label(instance)] + name.labels)
        let digits = member.address.hexadecimal
        // Of its own, so that nothing is claimed about the name of the machine.
        let host = DNSName(labels: [Array("pingd-\(digits)".utf8), Array("local".utf8)])
        let contents: [(DNSName, DNSRecord.Content)] = [
            (name, .pointer(instance)), (instance, .service(port: member.port, host: host)),
            (instance, .text([5] + Array("pingd".utf8))), (host, .address(member.address)),
            (Self.allServices, .pointer(name)),
        ]
        return contents.map { DNSRecord(name: $0, lifetime: Self.lifetime, content: $1) }
    }

    /// The beginning of a member's name that fits a label; whole characters.
    private static func label(_ name: String) -> [UInt8] {
        var label: [UInt8] = []
        for character in name.unicodeScalars {
            let bytes = Array(String(character).utf8)
            guard label.count + bytes.count <= DNSName.labelBytes else { break }
            label += bytes
        }
        return label.isEmpty ? Array("pingd".utf8) : label
    }
}

extension DNSRecord {
    fileprivate var isPointer: Bool { if case .pointer = content { true } else { false } }
}

extension DNSQuestion {
    fileprivate func isAnswered(by record: DNSRecord) -> Bool {
        guard name == record.name else { return false }
        return switch record.content {
        case .pointer: type == .pointer || type == .any
        case .service: type == .service || type == .any
        case .text: type == .text || type == .any
        case .address(let address):
            type == .any || type == (address.count == 4 ? .address : .address6)
        case .server, .zone, .options, .other: false
        }
    }
}
