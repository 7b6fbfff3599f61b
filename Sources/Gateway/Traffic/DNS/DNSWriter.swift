// SPDX-License-Identifier: Apache-2.0

/// Writes the bytes of a DNS message.
extension DNSMessage {
    /// The message as it is sent; names are written in full.
    package var encoded: [UInt8] {
        var writer = DNSWriter()
        writer.head(of: self, records: records.count)
        for question in questions { writer.question(question) }
        for record in records { writer.record(record) }
        return writer.bytes
    }

    /// Writes the records that fit into `limit` bytes, and says whether the asker lacks any.
    ///
    /// The question and the options of EDNS always stay (RFC 6891 §7). Missing additional records
    /// are no truncation (RFC 2181 §9).
    func encoded(within limit: Int) -> (bytes: [UInt8], isTruncated: Bool) {
        var body = DNSWriter()
        var end = DNSWriter()
        for question in questions { body.question(question) }
        body.subject = questions.first?.name
        let options = records.filter(\.isOptions)
        for record in options { end.record(record) }
        let room = limit - DNSWriter.headBytes - end.bytes.count
        var count = 0
        for record in records where !record.isOptions {
            let before = body.bytes.count
            body.record(record)
            guard body.bytes.count <= room else {
                body.bytes.removeSubrange(before...)
                break
            }
            count += 1
        }
        var sent = self
        sent.isTruncated = count < answerCount + authorityCount
        sent.answerCount = min(answerCount, count)
        sent.authorityCount = min(authorityCount, count - sent.answerCount)
        var head = DNSWriter()
        head.head(of: sent, records: count + options.count)
        return (head.bytes + body.bytes + end.bytes, sent.isTruncated)
    }
}

/// Writes the parts of a DNS message.
private struct DNSWriter {
    static let headBytes: Int = 12

    var bytes: [UInt8] = []
    /// The name behind the head, to which its records point (RFC 1035 §4.1.4).
    var subject: DNSName?

    mutating func head(of message: DNSMessage, records: Int) {
        var flags = UInt16(message.operation & 0xF) << 11 | UInt16(message.code.rawValue)
        if message.isResponse { flags |= 0x8000 }
        // The options have the high bits of the code, as for BADVERS (RFC 8906 §8.2.2).
        let isExtended: Bool = message.records.contains { $0.isOptions && $0.lifetime >> 24 != 0 }
        // Whatever is said about a name is authoritative (RFC 6762 §18.4).
        if message.isResponse, !isExtended, message.code == .noError || message.code == .noSuchName
        {
            flags |= 0x0400
        }
        if message.isTruncated { flags |= 0x0200 }
        if message.wantsRecursion { flags |= 0x0100 }
        number(message.id)
        number(flags)
        let answers = message.answerCount
        let authorities = message.authorityCount
        let additional = records - answers - authorities
        for count in [message.questions.count, answers, authorities, additional] {
            number(UInt16(clamping: count))
        }
    }

    mutating func long(_ value: UInt32) {
        number(UInt16(value >> 16))
        number(UInt16(truncatingIfNeeded: value))
    }

    mutating func number(_ value: UInt16) {
        bytes += [UInt8(value >> 8), UInt8(truncatingIfNeeded: value)]
    }

    mutating func name(_ name: DNSName) {
        for label in name.labels {
            bytes.append(UInt8(label.count))
            bytes += label
        }
        bytes.append(0)
    }

    mutating func question(_ question: DNSQuestion) {
        name(question.name)
        number(question.type.rawValue)
        number(question.network | (question.wantsUnicast ? 0x8000 : 0))
    }

    mutating func record(_ record: DNSRecord) {
        if record.name == subject {
            number(0xC000 | UInt16(Self.headBytes))
        } else {
            name(record.name)
        }
        number(record.content.type.rawValue)
        if case .options(let size) = record.content {
            number(size)
        } else {
            number(DNSQuestion.internet)
        }
        long(record.lifetime)
        var content = DNSWriter()
        content.content(of: record)
        number(UInt16(clamping: content.bytes.count))
        bytes += content.bytes
    }

    private mutating func content(of record: DNSRecord) {
        switch record.content {
        case .pointer(let name), .server(let name): self.name(name)
        case .service(let port, let host, let weight):
            // All instances have the same priority.
            number(0)
            number(weight)
            number(port)
            name(host)
        case .text(let text): bytes += text
        case .address(let address): bytes += address
        case .zone:
            // The zone stands for its server and its contact. No server copies it, so the serial
            // number and the times of copies mean nothing (RFC 1035 §3.3.13).
            name(record.name)
            name(record.name)
            for value: UInt32 in [1, 3_600, 600, 86_400, record.lifetime] { long(value) }
        case .options, .other: break
        }
    }
}

extension DNSRecord.Content {
    fileprivate var type: DNSType {
        switch self {
        case .pointer: .pointer
        case .service: .service
        case .server: .server
        case .text: .text
        case .address(let address): address.count == 4 ? .address : .address6
        case .zone: .zone
        case .options: .options
        case .other(let type): type
        }
    }
}
