// SPDX-License-Identifier: Apache-2.0

import Wire

@testable import Serf

/// The expression of a query's filter, and behind a zero byte the value of the tag.
///
/// The fuzzer also limits the time of each input, which shows work that no budget counts.
enum FilterProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let expression = String(decoding: input.prefix { $0 != 0 }, as: UTF8.self)
        let value = String(decoding: input.drop { $0 != 0 }.dropFirst().prefix(512), as: UTF8.self)
        if let isFound = matches(.tag("t", expression: expression), value, work: 1_000) {
            let again = matches(.tag("t", expression: expression), value)
            try hold(again == isFound, "the result does not depend on the budget")
        } else {
            _ = matches(.tag("t", expression: expression), value)
        }
        try hold(matches(.tag("t", is: value), value) == true, "a value matches its own filter")
        try hold(matches(.tag("t", is: value), value + "x") == false, "and no longer value does")
    }

    /// `nil` if the work does not suffice; a small budget gives the fuzzer many runs.
    private static func matches(
        _ filter: QueryFilter,
        _ value: String,
        work: Int = 100_000
    ) -> Bool? {
        var budget = WorkBudget(work)
        return try? CompiledFilter(filter, within: &budget).matches(
            "n",
            ["t": value],
            within: &budget
        )
    }
}
