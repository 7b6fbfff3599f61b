// SPDX-License-Identifier: Apache-2.0

/// Asks many members at the same time; every question to all members goes through here.
package enum FanOut {
    /// Runs `ask` for each element, `limit` at a time, and hands each answer to `take` as it comes.
    package static func ask<Element: Sendable, Answer: Sendable>(
        _ elements: some Sequence<Element>,
        atMost limit: Int = .max,
        _ ask: @escaping @Sendable (Element) async -> Answer,
        take: (Element, Answer) -> Void
    ) async {
        await withTaskGroup(of: (Element, Answer).self) { group in
            for (index, element) in elements.enumerated() {
                if index >= limit, let (asked, answer) = await group.next() { take(asked, answer) }
                group.addTask { (element, await ask(element)) }
            }
            for await (asked, answer) in group { take(asked, answer) }
        }
    }

    /// The same, for a caller that needs all answers at the end.
    package static func answers<Element: Hashable & Sendable, Answer: Sendable>(
        of elements: some Sequence<Element>,
        atMost limit: Int = .max,
        _ ask: @escaping @Sendable (Element) async -> Answer
    ) async -> [Element: Answer] {
        var answers: [Element: Answer] = [:]
        await Self.ask(elements, atMost: limit, ask) { answers.updateValue($1, forKey: $0) }
        return answers
    }
}
