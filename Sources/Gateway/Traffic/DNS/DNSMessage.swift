// SPDX-License-Identifier: Apache-2.0

/// A DNS message, as far as the discovery of services needs it (RFC 1035 §4, RFC 6763).
package struct DNSMessage: Equatable, Sendable {
    /// Bytes of a message of multicast DNS, with the headers of IP and UDP (RFC 6762 §17).
    package static let longest = 9_000

    package var id: UInt16 = 0
    package var isResponse = false
    /// 0 for a query; other operations, such as an update, have up to 15.
    package var operation: UInt8 = 0
    /// Whether records were left out, so that the asker must use TCP.
    package var isTruncated: Bool = false
    package var wantsRecursion: Bool = false
    package var code: DNSResponseCode = .noError
    package var questions: [DNSQuestion] = []
    /// The answers, the authority's records, and the additional ones, which save further questions.
    package var records: [DNSRecord] = []
    /// How many of `records` are answers; they come first.
    package var answerCount = 0
    /// How many of `records` name the authority; they follow the answers.
    package var authorityCount: Int = 0

    package init() {}
}

package struct DNSQuestion: Equatable, Sendable {
    package var name: DNSName
    package var type: DNSType
    /// Whether the asker wants the answer for itself alone (RFC 6762 §5.4).
    package var wantsUnicast = false
    /// The class of the question.
    package var network: UInt16 = DNSQuestion.internet

    static let internet: UInt16 = 1
}

package struct DNSRecord: Equatable, Sendable {
    package enum Content: Equatable, Sendable {
        /// The name of a service's instance (PTR).
        case pointer(DNSName)
        /// Where an instance runs (SRV).
        case service(port: UInt16, host: DNSName, weight: UInt16 = 0)
        /// The server of a zone (NS); it is written, and read as `other`.
        case server(DNSName)
        /// What an instance says of itself (TXT), as it is in the message.
        case text([UInt8])
        /// 4 bytes of IPv4 (A), or 16 bytes of IPv6 (AAAA).
        case address([UInt8])
        /// The start of a zone (SOA), whose missing names may be kept for the record's lifetime.
        ///
        /// It is written, and read as `other`.
        case zone
        /// The sender understands EDNS, and takes packets of this size (OPT, RFC 6891 §6.1).
        ///
        /// The record's lifetime holds the high bits of the code, the version, and flags.
        case options(packetBytes: UInt16)
        /// A record that is not read.
        case other(DNSType)
    }

    package var name: DNSName
    /// For how many seconds the record may be kept.
    package var lifetime: UInt32
    package var content: Content

    var isOptions: Bool { if case .options = content { true } else { false } }
}

/// The kind of a record, or of a question.
package struct DNSType: Hashable, Sendable {
    package let rawValue: UInt16

    package static let address = DNSType(rawValue: 1)
    package static let server = DNSType(rawValue: 2)
    package static let zone = DNSType(rawValue: 6)
    package static let pointer = DNSType(rawValue: 12)
    package static let text = DNSType(rawValue: 16)
    package static let address6 = DNSType(rawValue: 28)
    package static let service = DNSType(rawValue: 33)
    package static let options = DNSType(rawValue: 41)
    /// In a question: the changes of a zone (IXFR), and the whole zone (AXFR).
    static let transfers: [DNSType] = [DNSType(rawValue: 251), DNSType(rawValue: 252)]
    /// In a question: records of all types.
    package static let any = DNSType(rawValue: 255)
}

/// The result that a response states (RFC 1035 §4.1.1).
package struct DNSResponseCode: Hashable, Sendable {
    /// 0 to 15.
    let rawValue: UInt8

    package static let noError = Self(rawValue: 0)
    package static let formatError = Self(rawValue: 1)
    package static let serverFailure = Self(rawValue: 2)
    package static let noSuchName = Self(rawValue: 3)
    package static let notImplemented = Self(rawValue: 4)
    package static let refused = Self(rawValue: 5)
}

/// Why a DNS message cannot be read.
package enum DNSError: Error, Equatable, Sendable {
    case truncated
    /// The name is too long, or leads to itself.
    case badName
    /// The content of a record does not fit its type.
    case badRecord
    case tooManyRecords
}
