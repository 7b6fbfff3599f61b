// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing
import TextForms

@Suite(.scoped) struct CivilDateTests {
    @Test(
        arguments: [
            (0, [1970, 1, 1]), (11_016, [2000, 2, 29]), (47_541, [2100, 3, 1]),
            (-719_162, [1, 1, 1]),
            (2_932_896, [9999, 12, 31]),
        ] as [(Int64, [Int64])]
    )
    func `days and dates convert both ways`(days: Int64, parts: [Int64]) throws {
        let date = try #require(CivilDate(year: parts[0], month: parts[1], day: parts[2]))
        #expect(CivilDate(daysSince1970: days) == date)
        #expect(date.daysSince1970 == days)
    }

    @Test(
        arguments: [
            [2100, 2, 29], [2023, 2, 29], [2024, 4, 31], [2024, 13, 1], [2024, 1, 0], [0, 1, 1],
        ] as [[Int64]]
    )
    func `a day that the calendar lacks is refused`(parts: [Int64]) {
        #expect(CivilDate(year: parts[0], month: parts[1], day: parts[2]) == nil)
    }
}
