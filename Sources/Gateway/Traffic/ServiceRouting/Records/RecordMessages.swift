// SPDX-License-Identifier: Apache-2.0

/// The body of the method `pingd.record`: asks for a version of a member's record, or a later one.
package struct RecordRequest: Equatable, Sendable {
    /// A member with lanes has a name of at most 255 bytes.
    package static let maximumBytes: Int = RecordVersion.bytes + 255

    package let member: String
    package let version: RecordVersion

    package init(of member: String, _ version: RecordVersion) {
        self.member = member
        self.version = version
    }

    package init?(_ bytes: [UInt8]) {
        guard bytes.count <= Self.maximumBytes,
            let version = RecordVersion(bytes.prefix(RecordVersion.bytes)),
            let member = String(validating: bytes.dropFirst(RecordVersion.bytes), as: UTF8.self)
        else { return nil }
        self.init(of: member, version)
    }

    package var bytes: [UInt8] { Array((version.text + member).utf8) }
}

/// How a call of `pingd.record` ends.
package enum RecordReply: Sendable {
    case record(ServiceRecord)
    /// The callee has not got the record in time.
    case missing
    /// The callee has found the member's record malformed.
    case rejected
    /// The reply itself is malformed or too long.
    case malformed
    /// The callee is of a release without records.
    case unsupported
    /// The callee has not replied.
    case failed

    private static let rejection: [UInt8] = Array("!".utf8)

    package init(_ bytes: [UInt8]) {
        self =
            switch bytes {
            case []: .missing
            case Self.rejection: .rejected
            default: ServiceRecord(bytes).map(Self.record) ?? .malformed
            }
    }

    package var bytes: [UInt8] {
        switch self {
        case .record(let record): record.bytes
        case .rejected: Self.rejection
        case .missing, .malformed, .unsupported, .failed: []
        }
    }
}

/// What this node has of another member's record.
package struct CachedServiceRecord: Equatable, Sendable {
    /// Why the version that the member announces is missing.
    package enum Fault: Sendable {
        /// Several requests have brought no record.
        case late
        case malformed
        /// The records of other members take all the memory that records may have.
        case noRoom
    }

    package var record: ServiceRecord?
    package var fault: Fault?

    package init(_ record: ServiceRecord? = nil, fault: Fault? = nil) {
        self.record = record
        self.fault = fault
    }

    package static func == (one: Self, other: Self) -> Bool {
        one.record === other.record && one.fault == other.fault
    }
}
