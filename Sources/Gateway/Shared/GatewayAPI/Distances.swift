// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// The answer to `GET /coordinates`: how far the members are from this node.
package struct CoordinatesBody: APIBody {
    private enum CodingKeys: String, CodingKey {
        case localName = "self"
        case estimated, members
    }

    /// A member with its distance.
    package struct Member: APIBody {
        package var name: String
        /// The round trip from this node in milliseconds; `nil` for this node itself.
        package var rttMs: Double?
        /// The member's network coordinate; `nil` outside a Serf cluster.
        package var coordinate: CoordinateBody?

        package init(name: String, rttMs: Double?, coordinate: CoordinateBody? = nil) {
            self.name = name
            self.rttMs = rttMs
            self.coordinate = coordinate
        }
    }

    /// The name of the node that answers (`self`).
    package var localName: String
    /// Whether distances come from coordinates; otherwise this node has measured them.
    package var estimated: Bool
    /// The members whose distance is known, sorted by name.
    package var members: [Member]

    package init(localName: String, estimated: Bool, members: [Member]) {
        self.localName = localName
        self.estimated = estimated
        self.members = members
    }
}

/// A member's network coordinate, as Serf has it; all numbers are seconds.
package struct CoordinateBody: APIBody {
    /// A point in 8 dimensions.
    package var vector: [Double]
    package var height: Double
    /// How wrong the coordinate may be: 0 is sure.
    package var error: Double
    package var adjustment: Double

    package init(vector: [Double], height: Double, error: Double, adjustment: Double) {
        self.vector = vector
        self.height = height
        self.error = error
        self.adjustment = adjustment
    }

    /// Written by hand, because thousandths of a second are too coarse.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.key("vector")
        json.openArray()
        for number in vector { json.number(number) }
        json.closeArray()
        json.key("height")
        json.number(height)
        json.key("error")
        json.number(error)
        json.key("adjustment")
        json.number(adjustment)
        json.closeObject()
    }
}

extension JSONWriter {
    /// Writes a number with all its digits; infinity and NaN become 0.
    fileprivate mutating func number(_ value: Double) {
        raw(Array("\(value.isFinite ? value : 0)".utf8)[...])
    }
}

/// The answer to `GET /rtt`: the round trip between two members.
package struct RoundTripBody: APIBody {
    package var from: String
    package var to: String
    package var rttMs: Double
    /// Whether the round trip was calculated from coordinates; otherwise it was measured.
    package var estimated: Bool
    /// When the last measurement ended, or the estimate was made; RFC 3339, UTC.
    package var at: String

    package init(from: String, to: String, rttMs: Double, estimated: Bool, at: String) {
        self.from = from
        self.to = to
        self.rttMs = rttMs
        self.estimated = estimated
        self.at = at
    }
}
