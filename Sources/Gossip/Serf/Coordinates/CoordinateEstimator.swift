// SPDX-License-Identifier: Apache-2.0

package import Wire

/// Finds this node's coordinate from round trips to others (docs/internals/serf-protocol.md §17).
package struct CoordinateEstimator: Sendable {
    private static let threshold = 1e-6
    /// How far one observation may move the coordinate, and change its error.
    private static let tuning = 0.25
    private static let gravity = 150.0
    private static let filterSize = 3
    private static let adjustmentWindow = 20
    private static let longestRoundTrip = Duration.seconds(10)

    package internal(set) var coordinate: Coordinate
    /// How often the coordinate had to start over.
    package private(set) var resets = 0
    /// The last round trips to each member, in seconds.
    private var roundTrips: [MemberName: [Double]] = [:]
    private var adjustments = [Double](repeating: 0, count: Self.adjustmentWindow)
    private var nextAdjustment = 0

    package init(at coordinate: Coordinate = .origin) { self.coordinate = coordinate }

    /// Moves the coordinate after a round trip; returns false if the observation is implausible.
    package mutating func observe(
        _ roundTrip: Duration,
        to member: MemberName,
        at other: Coordinate,
        using random: inout some RandomNumberGenerator
    ) -> Bool {
        guard other.isUsable, roundTrip >= .zero, roundTrip <= Self.longestRoundTrip else {
            return false
        }
        let time = median(Self.seconds(roundTrip), of: member)
        attract(to: other, time: time, using: &random)
        adjustments[nextAdjustment] = time - coordinate.rawDistance(to: other)
        nextAdjustment = (nextAdjustment + 1) % Self.adjustmentWindow
        coordinate.adjustment = adjustments.reduce(0, +) / Double(2 * Self.adjustmentWindow)
        pullToOrigin(using: &random)
        if !coordinate.isUsable {
            coordinate = .origin
            resets += 1
        }
        return true
    }

    mutating func forget(_ member: MemberName) { roundTrips[member] = nil }

    private static func seconds(_ duration: Duration) -> Double {
        let (seconds, attoseconds) = duration.components
        return Double(seconds) + Double(attoseconds) / 1e18
    }

    /// Leaves out single late packets.
    private mutating func median(_ time: Double, of member: MemberName) -> Double {
        let recent = (roundTrips[member, default: []] + [time]).suffix(Self.filterSize)
        roundTrips[member] = Array(recent)
        return recent.sorted()[recent.count / 2]
    }

    /// Moves towards or away from `other`, the less the surer this coordinate is.
    private mutating func attract(
        to other: Coordinate,
        time: Double,
        using random: inout some RandomNumberGenerator
    ) {
        let distance = Self.seconds(coordinate.distance(to: other))
        let time = max(time, Self.threshold)
        let wrongness = abs(distance - time) / time
        let errors = max(coordinate.error + other.error, Self.threshold)
        let weight = Self.tuning * coordinate.error / errors
        coordinate.error = min(
            weight * wrongness + coordinate.error * (1 - weight),
            Coordinate.greatestError
        )
        push(weight * (time - distance), from: other, using: &random)
    }

    /// Keeps the whole cluster from drifting away.
    private mutating func pullToOrigin(using random: inout some RandomNumberGenerator) {
        let origin = Coordinate.origin
        let distance = Self.seconds(origin.distance(to: coordinate)) / Self.gravity
        push(-distance * distance, from: origin, using: &random)
    }

    /// Moves the coordinate by `force` seconds away from `other`.
    private mutating func push(
        _ force: Double,
        from other: Coordinate,
        using random: inout some RandomNumberGenerator
    ) {
        var direction = zip(coordinate.vector, other.vector).map { $0 - $1 }
        let gap = Coordinate.length(direction)
        if gap > Self.threshold {
            direction = direction.map { $0 * (1 / gap) }
            let heights = coordinate.height + other.height
            coordinate.height = max(
                heights * force / gap + coordinate.height,
                Coordinate.leastHeight
            )
        } else {
            direction = Self.randomDirection(using: &random)
        }
        coordinate.vector = zip(coordinate.vector, direction).map { $0 + $1 * force }
    }

    private static func randomDirection(
        using random: inout some RandomNumberGenerator
    ) -> [Double] {
        // 53 bits are all that a Double holds.
        let vector = (0..<Coordinate.dimensions).map { _ in
            Double(random.next() >> 11) / 9_007_199_254_740_992 - 0.5
        }
        let length = Coordinate.length(vector)
        guard length > threshold else {
            return [1] + [Double](repeating: 0, count: Coordinate.dimensions - 1)
        }
        return vector.map { $0 * (1 / length) }
    }
}

/// The coordinates that this node has heard from those that it has probed, and its own.
package struct CoordinateTable: Sendable {
    private let name: MemberName
    package internal(set) var estimator = CoordinateEstimator()
    private var remembered: [MemberName: Coordinate] = [:]

    init(of name: MemberName) { self.name = name }

    /// The coordinate of a member; `nil` if this node has not probed it, or it tells none.
    package subscript(member: MemberName) -> Coordinate? {
        member == name ? estimator.coordinate : remembered[member]
    }

    /// The estimated round trip between two members.
    package func roundTrip(from one: MemberName, to other: MemberName) -> Duration? {
        guard let one = self[one], let other = self[other] else { return nil }
        return one.distance(to: other)
    }

    /// Takes the payload of an ack to a direct probe; returns false if it is implausible.
    mutating func observe(
        _ payload: [UInt8],
        from member: MemberName,
        roundTrip: Duration,
        using random: inout some RandomNumberGenerator
    ) -> Bool {
        guard let other = Coordinate(ackPayload: payload),
            estimator.observe(roundTrip, to: member, at: other, using: &random)
        else { return false }
        remembered[member] = other
        return true
    }

    mutating func forget(_ member: MemberName) {
        remembered[member] = nil
        estimator.forget(member)
    }
}

extension SerfParticipant {
    /// The payload for every ack to a ping that came in a packet.
    package var ackPayload: [UInt8] { coordinates.estimator.coordinate.ackPayload }

    /// A direct probe was answered in time.
    package mutating func probed(
        _ member: MemberName,
        roundTrip: Duration,
        ackPayload: [UInt8]
    ) {
        // Members without coordinates send nothing, and a member that is gone is not remembered.
        guard !ackPayload.isEmpty, table[member] != nil else { return }
        let isPlausible = coordinates.observe(
            ackPayload,
            from: member,
            roundTrip: roundTrip,
            using: &random
        )
        if !isPlausible { count(.badCoordinate) }
    }
}
