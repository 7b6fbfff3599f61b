// SPDX-License-Identifier: Apache-2.0

import Simulation
import TestSupport
import Testing

/// The doctor on drawn faults; `scripts/soak --doctor` runs such draws with real nodes.
@Suite(.scoped) struct DoctorTests {
    private static func scores(faults: Int, seeds: ClosedRange<UInt64>) -> [DoctorDraw.Score] {
        seeds.map { seed in
            let draw = DoctorDraw(seed: seed, faults: faults, members: 7)
            return draw.score(SimulatedDoctor.answer(to: draw))
        }
    }

    @Test(.whenAsked) func `one fault is named, and is never called well`() {
        let scores = Self.scores(faults: 1, seeds: 1...40)
        let judged = scores.filter(\.isJudged)
        #expect(judged.count >= 20 && judged.count(where: \.isRight) * 100 >= judged.count * 95)
        #expect(!scores.contains { $0.isWronglyWell || $0.blamesHealthy })
    }

    @Test func `a healthy cluster has no finding, also during a rolling restart`() {
        #expect(Self.scores(faults: 0, seeds: 1...10).allSatisfy { $0.isRight })
    }

    @Test func `the judge fails a doctor that says all is well, or names another member`() throws {
        let draws = (1...40).map { DoctorDraw(seed: $0, faults: 1, members: 7) }
        let draw = try #require(
            draws.first { $0.faults[0].who == .asker && $0.faults[0].when == .later }
        )
        var answer = DoctorDraw.Answer()
        (answer.isWell, answer.known) = (true, Set(0..<draw.members))
        #expect(draw.score(answer).isWronglyWell && !draw.score(answer).isRight)
        answer.findings = [("unreachable", [(draw.asker + 1) % draw.members])]
        #expect(draw.score(answer).blamesHealthy && !draw.score(answer).isRight)
    }
}
