// SPDX-License-Identifier: Apache-2.0

import CapturedVectors
import Determinism
import TestSupport
import Testing
import Wire

@testable import Serf

/// Replays coordinates.json: docs/internals/serf-protocol.md §17.
@Suite(.scoped) struct CoordinateVectorTests {
    struct Step: Decodable {
        let accepted: Bool
        let after: VectorValue
        let node: String
        let other: VectorValue
        let resets: Int
        let rttNs: Int64
        /// Whether the member was forgotten before.
        let forgetFirst: Bool?
    }

    struct Case: Decodable {
        let kind: String
        let a: VectorValue?
        let b: VectorValue?
        let ns: Int64?
        let random: [Double]?
        let start: VectorValue?
        let steps: [Step]?
        let after: VectorValue?
        let from: String?
        let payload: Hex?
        let remembered: VectorValue?
        let rttNs: Int64?
        let note: String?
    }

    /// Gives the numbers that the reference's source of chance gave.
    struct GivenNumbers: RandomNumberGenerator {
        var numbers: ArraySlice<Double>

        mutating func next() -> UInt64 {
            UInt64((numbers.popFirst() ?? 0) * 9_007_199_254_740_992) << 11
        }
    }

    static let cases = Vectors.cases("serf/coordinates", as: Case.self)

    @Test func `distances are those of Serf`() throws {
        for vector in Self.cases where vector.kind == "distance" {
            let distance = Coordinate(try #require(vector.a))
                .distance(to: Coordinate(try #require(vector.b)))
            #expect(abs(distance.nanoseconds - (try #require(vector.ns))) <= 2)
        }
    }

    @Test func `each observation moves the coordinate as in Serf`() throws {
        var count = 0
        for vector in Self.cases where vector.kind == "updates" {
            var estimator = CoordinateEstimator(at: Coordinate(try #require(vector.start)))
            var random = GivenNumbers(numbers: (vector.random ?? [])[...])
            for step in try #require(vector.steps) {
                if step.forgetFirst == true { estimator.forget(MemberName(step.node)) }
                let isAccepted = estimator.observe(
                    .nanoseconds(step.rttNs),
                    to: MemberName(step.node),
                    at: Coordinate(step.other),
                    using: &random
                )
                #expect(isAccepted == step.accepted)
                #expect(estimator.resets == step.resets)
                expectSame(estimator.coordinate, Coordinate(step.after))
                count += 1
            }
        }
        #expect(count > 100)
    }

    @Test func `a coordinate that comes with an ack is remembered if it can be meant`() throws {
        for vector in Self.cases where vector.kind == "ack" {
            let from = MemberName(try #require(vector.from))
            var table = CoordinateTable(of: "self")
            table.estimator.coordinate = Coordinate(try #require(vector.start))
            var random = GivenNumbers(numbers: (vector.random ?? [])[...])
            _ = table.observe(
                try #require(vector.payload).bytes,
                from: from,
                roundTrip: .nanoseconds(try #require(vector.rttNs)),
                using: &random
            )
            expectSame(try #require(table["self"]), Coordinate(try #require(vector.after)))
            let remembered = vector.remembered.flatMap { $0.isNull ? nil : Coordinate($0) }
            #expect(table[from] == remembered, "\(vector.note ?? "")")
        }
    }

    private func expectSame(_ a: Coordinate, _ b: Coordinate) {
        let pairs = zip(
            a.vector + [a.height, a.error, a.adjustment],
            b.vector + [b.height, b.error, b.adjustment]
        )
        for (a, b) in pairs {
            #expect(abs(a - b) <= max(1e-15, 1e-9 * abs(b)), "\(a) is not \(b)")
        }
        #expect(a.vector.count == b.vector.count)
    }
}
