// SPDX-License-Identifier: Apache-2.0

/// The body of `pingd.test`, with which the doctor has a member try its links.
package struct LinkTestRequest: Equatable, Sendable {
    private static let shortestLimit: Duration = .milliseconds(20)

    package let targets: [String]
    package let isThorough: Bool
    package let limit: Duration

    /// Leaves out names that are too long for the request.
    package init(_ targets: [String], isThorough: Bool, limit: Duration) {
        self.targets = targets.filter { $0.utf8.count <= UInt8.max }
        self.isThorough = isThorough
        self.limit = max(Self.shortestLimit, min(limit, LinkTestSize.longest))
    }

    /// Returns `nil` for a name that is cut short or is not UTF-8, and for too many names.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count >= 3 else { return nil }
        var names = [String]()
        var rest = bytes[3...]
        while let length = rest.popFirst().map(Int.init) {
            guard length <= rest.count, names.count < DoctorRun.targetLimit,
                let name = String(validating: rest.prefix(length), as: UTF8.self)
            else { return nil }
            names.append(name)
            rest = rest.dropFirst(length)
        }
        targets = names
        isThorough = bytes[0] & 1 == 1
        limit = max(Self.shortestLimit, .milliseconds(Int(bytes[1]) << 8 | Int(bytes[2])))
    }

    package var size: LinkTestSize { LinkTestSize(isThorough: isThorough, limit: limit) }

    package var encoded: [UInt8] {
        let milliseconds = Int(limit / .milliseconds(1))
        return [isThorough ? 1 : 0, UInt8(milliseconds >> 8), UInt8(milliseconds & 0xFF)]
            + targets.flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
    }
}

/// The bytes of a link test are few, so that a reply passes a link that loses large packets.
extension LinkTest {
    package static let encodedBytes: Int = 15
    /// Three bytes of microseconds that stand for no round trip.
    private static let noTime: Int = 0xFF_FFFF

    package var encoded: [UInt8] {
        let results = [connection, bulk].map { ConnectionResult.allCases.firstIndex(of: $0) ?? 0 }
        let numbers = [small, large, segments].flatMap { [$0.sent, $0.lost] } + results
        let times = [roundTrip, connectionRoundTrip].flatMap { time in
            let micro = time.map { min(Int($0 / .microseconds(1)), Self.noTime - 1) } ?? Self.noTime
            return [16, 8, 0].map { UInt8(truncatingIfNeeded: micro >> $0) }
        }
        let flags: UInt8 = (isHeard ? 1 : 0) | (isStalled ? 2 : 0) | (connectsLate ? 4 : 0)
        return numbers.map { UInt8(clamping: $0) } + [flags] + times
    }

    /// Returns `nil` for numbers that contradict each other.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.encodedBytes else { return nil }
        let numbers = bytes.map(Int.init)
        let tallies = [0, 2, 4].map { PacketTally(sent: numbers[$0], lost: numbers[$0 + 1]) }
        guard tallies.allSatisfy({ $0.lost <= $0.sent }) else { return nil }
        func result(_ number: Int) -> ConnectionResult {
            ConnectionResult.allCases.dropFirst(number).first ?? .notTried
        }
        func time(at index: Int) -> Duration? {
            let micro = numbers[index..<index + 3].reduce(0) { $0 << 8 | $1 }
            return micro == Self.noTime ? nil : .microseconds(micro)
        }
        self.init()
        small = tallies[0]
        large = tallies[1]
        segments = tallies[2]
        (connection, bulk) = (result(numbers[6]), result(numbers[7]))
        isHeard = numbers[8] & 1 != 0
        isStalled = numbers[8] & 2 != 0
        connectsLate = numbers[8] & 4 != 0
        (roundTrip, connectionRoundTrip) = (time(at: 9), time(at: 12))
    }
}
