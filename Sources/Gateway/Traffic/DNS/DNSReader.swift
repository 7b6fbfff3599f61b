// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Reads the bytes of a DNS message.
extension DNSMessage {
    /// Questions and records of one message; a reader takes no more.
    private static let questionLimit = 32
    private static let recordLimit = 256

    /// Reads a message; time and memory are limited, whatever it says.
    package init(_ bytes: [UInt8]) throws(DNSError) {
        self = try bytes.withUnsafeBufferPointer { bytes throws(DNSError) in
            try Self(reading: UnsafeRawBufferPointer(bytes))
        }
    }

    private init(reading bytes: UnsafeRawBufferPointer) throws(DNSError) {
        var reader = ByteCursor(bytes)
        id = try reader.number()
        let flags = try reader.number()
        isResponse = flags & 0x8000 != 0
        operation = UInt8(flags >> 11 & 0xF)
        isTruncated = flags & 0x0200 != 0
        wantsRecursion = flags & 0x0100 != 0
        code = DNSResponseCode(rawValue: UInt8(flags & 0xF))
        let questionCount = Int(try reader.number())
        answerCount = Int(try reader.number())
        authorityCount = Int(try reader.number())
        let recordCount = answerCount + authorityCount + Int(try reader.number())
        guard questionCount <= Self.questionLimit, recordCount <= Self.recordLimit else {
            throw .tooManyRecords
        }
        for _ in 0..<questionCount { questions.append(try reader.question()) }
        for _ in 0..<recordCount { records.append(try reader.record()) }
    }
}

/// Reads the parts of a DNS message.
extension ByteCursor {
    fileprivate mutating func number() throws(DNSError) -> UInt16 {
        guard let number: UInt16 = nextBigEndian() else { throw .truncated }
        return number
    }

    /// Reads a name, which may go on at an earlier place of the message (RFC 1035 §4.1.4).
    fileprivate mutating func name() throws(DNSError) -> DNSName {
        var labels: [[UInt8]] = []
        var length = 1
        var place = offset
        var earliest = offset
        var end: Int?
        while place < bytes.count {
            let first = Int(bytes[place])
            switch first {
            case 0:
                self = ByteCursor(bytes, at: end ?? place + 1)
                return DNSName(labels: labels)
            case 1...DNSName.labelBytes:
                let next = place + 1 + first
                length += 1 + first
                guard next <= bytes.count else { throw .truncated }
                guard length <= DNSName.nameBytes else { throw .badName }
                labels.append(Array(bytes[(place + 1)..<next]))
                place = next
            case 0xC0...0xFF:
                guard place + 1 < bytes.count else { throw .truncated }
                let target = (first & 0x3F) << 8 | Int(bytes[place + 1])
                // Each leap goes further back than the last, so that the name has an end.
                guard target < earliest else { throw .badName }
                end = end ?? place + 2
                place = target
                earliest = target
            default: throw .badName
            }
        }
        throw .truncated
    }

    fileprivate mutating func question() throws(DNSError) -> DNSQuestion {
        let name = try name()
        let type = DNSType(rawValue: try number())
        let network = try number()
        return DNSQuestion(
            name: name,
            type: type,
            wantsUnicast: network & 0x8000 != 0,
            network: network & 0x7FFF
        )
    }

    fileprivate mutating func record() throws(DNSError) -> DNSRecord {
        let name = try name()
        let type = DNSType(rawValue: try number())
        let network = try number()
        let lifetime = UInt32(try number()) << 16 | UInt32(try number())
        let end = Int(try number()) + offset
        guard end <= bytes.count else { throw .truncated }
        let content =
            type == .options ? .options(packetBytes: network) : try content(type, until: end)
        guard offset <= end else { throw .badRecord }
        self = ByteCursor(bytes, at: end)
        return DNSRecord(name: name, lifetime: lifetime, content: content)
    }

    private mutating func content(
        _ type: DNSType,
        until end: Int
    ) throws(DNSError) -> DNSRecord.Content {
        switch type {
        case .pointer: return .pointer(try name())
        case .text: return .text(Array(bytes[offset..<end]))
        case .address, .address6:
            guard end - offset == (type == .address ? 4 : 16) else { throw .badRecord }
            return .address(Array(bytes[offset..<end]))
        case .service:
            // The priority is skipped.
            let (_, weight): (UInt16, UInt16) = (try number(), try number())
            return .service(port: try number(), host: try name(), weight: weight)
        default: return .other(type)
        }
    }
}
