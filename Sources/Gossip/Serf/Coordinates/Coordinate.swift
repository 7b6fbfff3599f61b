// SPDX-License-Identifier: Apache-2.0

package import Wire

/// A member's place in a space where distances are round trips, in seconds
/// (docs/internals/serf-protocol.md §17).
///
/// Vivaldi of Dabek, Cox, Kaashoek and Morris (2004), with a height for the way to the network.
package struct Coordinate: Structure {
    static let dimensions = 8
    static let greatestError = 1.5
    static let leastHeight = 10e-6

    package var vector: [Double] = []
    package var height = 0.0
    /// How wrong this coordinate may be: 0 is sure.
    package var error = 0.0
    /// By how much recent round trips exceeded the distances, in seconds.
    package var adjustment = 0.0

    /// A coordinate without a place, which nothing can be calculated with.
    package init() {}

    /// Where every node begins.
    package static var origin: Coordinate {
        var origin = Coordinate()
        origin.vector = [Double](repeating: 0, count: dimensions)
        origin.height = leastHeight
        origin.error = greatestError
        return origin
    }

    /// The first byte of the payload of an ack.
    private static let version: UInt8 = 1

    /// Reads the payload of an ack; `nil` if it cannot be read.
    package init?(ackPayload: [UInt8]) {
        guard ackPayload.first == Self.version, let read = try? Self(ackPayload, at: 1) else {
            return nil
        }
        self = read
    }

    package var ackPayload: [UInt8] {
        var writer = MessagePackWriter()
        writer.raw([Self.version])
        write(to: &writer)
        return writer.bytes
    }

    /// Whether distances to this coordinate can be calculated.
    var isUsable: Bool {
        vector.count == Self.dimensions
            && (vector + [height, error, adjustment]).allSatisfy(\.isFinite)
    }

    /// The estimated round trip, in whole nanoseconds.
    package func distance(to other: Coordinate) -> Duration {
        let raw = rawDistance(to: other)
        let adjusted = raw + adjustment + other.adjustment
        let seconds = adjusted > 0 ? adjusted : raw
        // Beyond any round trip; a larger number would not fit.
        guard seconds < 1e9 else { return .seconds(1_000_000_000) }
        return .nanoseconds(Int64(seconds * 1e9))
    }

    func rawDistance(to other: Coordinate) -> Double {
        Self.length(zip(vector, other.vector).map { $0 - $1 }) + height + other.height
    }

    static func length(_ vector: [Double]) -> Double {
        vector.reduce(0) { $0 + $1 * $1 }.squareRoot()
    }

    package mutating func read(
        _ field: String,
        from reader: inout MessagePackReader
    ) throws(DecodeError) {
        switch field {
        case "Adjustment": adjustment = try reader.float()
        case "Error": error = try reader.float()
        case "Height": height = try reader.float()
        case "Vec": vector = try reader.list { (reader) throws(DecodeError) in try reader.float() }
        default: try reader.skip()
        }
    }

    package func write(to writer: inout MessagePackWriter) {
        writer.map(pairs: 4)
        writer.string("Adjustment")
        writer.float(adjustment)
        writer.string("Error")
        writer.float(error)
        writer.string("Height")
        writer.float(height)
        writer.field("Vec", list: vector) { $0.float($1) }
    }
}
