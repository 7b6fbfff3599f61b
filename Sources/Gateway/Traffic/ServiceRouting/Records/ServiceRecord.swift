// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Names one state of a member's instances, without a clock.
///
/// Versions of different runs have no order. The member's tag says which run is the present one.
package struct RecordVersion: Equatable, Sendable {
    /// Stands in the tag of a node that has not written its first record yet.
    package static let pending = RecordVersion(chance: 0)
    /// Bytes of `text`: six digits for the run and five for the number, in base 36.
    static let bytes: Int = 11

    private static let numbers: UInt64 = 36 * 36 * 36 * 36 * 36
    private static let runs: UInt64 = numbers * 36

    private let value: UInt64

    /// The version before the first record of a process; `chance` is a random number.
    package init(chance: UInt64) { value = chance % Self.runs * Self.numbers }

    init?(_ digits: some Collection<UInt8>) {
        guard digits.count == Self.bytes, digits.allSatisfy(ServiceTag.isDigit),
            let value = UInt64(String(decoding: digits, as: UTF8.self), radix: 36)
        else { return nil }
        self.value = value
    }

    private init(value: UInt64) { self.value = value }

    /// After the last number, another run begins.
    package var next: RecordVersion { Self(value: (value + 1) % (Self.runs * Self.numbers)) }

    var text: String {
        let digits = String(value, radix: 36)
        return String(repeating: "0", count: Self.bytes - digits.utf8.count) + digits
    }

    func hasRun(of other: Self) -> Bool { value / Self.numbers == other.value / Self.numbers }

    /// Whether this is `other`, or a later version of the same run.
    package func covers(_ other: Self) -> Bool { hasRun(of: other) && value >= other.value }
}

/// All instances of one member (docs/internals/formats.md#the-record).
///
///     k3x9a200007
///     api:hfit3n1x0a:3000 blue 100 v2,canary api.example.com
package final class ServiceRecord: Sendable {
    package static let maximumBytes: Int = 256 << 10
    /// What a line needs at most beside its name, id, host, tags and hostnames.
    private static let lineBytes: Int = 30

    package let version: RecordVersion
    package let offers: [ServiceOffer]
    /// The bytes as the member wrote them, so that fields of later releases are passed on.
    package let bytes: [UInt8]

    package init(_ offers: [ServiceOffer], version: RecordVersion) {
        var text: String = version.text
        for offer in offers {
            text += "\n\(ServiceTag.entry(offer)) \(offer.id?.text ?? "") \(offer.weight) "
            text += offer.tags.joined(separator: ",")
            if !offer.hostnames.isEmpty { text += " " + offer.hostnames.joined(separator: ",") }
        }
        self.version = version
        self.offers = offers
        bytes = Array(text.utf8)
    }

    /// Reads any member's record; `nil` if a part of it is malformed or beyond a limit.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count <= Self.maximumBytes else { return nil }
        let lines: [ArraySlice<UInt8>] = bytes.split(
            separator: UInt8(ascii: "\n"),
            maxSplits: ServiceOffer.limit + 1,
            omittingEmptySubsequences: false
        )
        guard lines.count <= ServiceOffer.limit + 1, let version = RecordVersion(lines[0]) else {
            return nil
        }
        var offers: [ServiceOffer] = []
        var seen: Set<ServiceOffer.Identity> = []
        for line in lines.dropFirst() {
            guard let offer = Self.offer(in: line), seen.insert(offer.identity).inserted else {
                return nil
            }
            offers.append(offer)
        }
        self.version = version
        self.offers = offers
        self.bytes = bytes
    }

    /// The most bytes that a record of these instances has, whatever their health.
    package static func size(of offers: [ServiceOffer]) -> Int {
        var size: Int = RecordVersion.bytes
        for offer in offers {
            size += lineBytes + offer.name.text.utf8.count + (offer.id?.text.utf8.count ?? 0)
            size += offer.endpoint?.host?.utf8.count ?? 0
            for tag in offer.tags { size += tag.utf8.count + 1 }
            for name in offer.hostnames { size += name.utf8.count + 1 }
        }
        return size
    }

    /// Roughly the bytes of memory that the record and its instances in the catalogue take.
    var footprint: Int { 2 * bytes.count + 1_024 * offers.count }

    private static func offer(in line: ArraySlice<UInt8>) -> ServiceOffer? {
        let fields: [String] = String(decoding: line, as: UTF8.self)
            .parts(separatedBy: " ", atMost: 6)
        guard fields.count >= 4, var offer = ServiceTag.offer(in: fields[0]),
            let weight = Int(fields[2]), ServiceOffer.weights.contains(weight)
        else { return nil }
        offer.id = InstanceID(fields[1])
        offer.weight = weight
        if !fields[3].isEmpty {
            // A tag too many leaves a comma in the last one, which is then refused.
            offer.tags = fields[3].parts(separatedBy: ",", atMost: ServiceOffer.tagLimit)
        }
        if fields.count > 4 {
            offer.hostnames = fields[4].parts(separatedBy: ",", atMost: ServiceOffer.hostnameLimit)
                .filter(ServiceOffer.isHostname)
        }
        guard offer.id != nil || fields[1].isEmpty, offer.tags.allSatisfy(ServiceOffer.isTag) else {
            return nil
        }
        return offer
    }
}

extension ServiceOffer {
    /// Distinguishes the instances of one member.
    package struct Identity: Hashable, Sendable {
        let name: ServiceName
        let id: InstanceID?
    }

    package var identity: Identity { Identity(name: name, id: id) }
}
