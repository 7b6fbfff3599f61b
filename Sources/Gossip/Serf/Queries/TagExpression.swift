// SPDX-License-Identifier: Apache-2.0

/// A regular expression in the syntax of RE2, found in time that grows with the text only
/// (docs/internals/serf-protocol.md §13.2).
///
/// Expressions come from the network, and a backtracking engine could be kept busy for hours. This
/// one follows all alternatives at once, as in Thompson's "Regular Expression Search Algorithm"
/// (1968). Scripts such as `\p{Greek}` are not known, and make an expression invalid.
///
/// Compiling and searching take their work from a `WorkBudget`, and throw when it is used up.
struct TagExpression: Sendable {
    /// One step of the program; numbers are those of other steps.
    enum Step: Sendable {
        /// Takes a character of the set with that index, and goes on with the next step.
        case take(Int)
        /// Goes on with the next step if the anchor matches at the present place.
        case assert(Anchor)
        /// Goes on with both.
        case fork(Int, Int)
        case jump(Int)
        case found
    }

    enum Anchor: Sendable {
        case textStart, textEnd, lineStart, lineEnd, wordBoundary, noWordBoundary
    }

    /// The work of parsing one byte.
    private static let parsingWork = 32
    /// The work of one step for one character.
    private static let stepWork = 2

    private let steps: [Step]
    private let sets: [CharacterSet]

    /// `nil` if the expression is not valid, or too large.
    init?(_ text: String, within budget: inout WorkBudget) throws(DropReason) {
        try budget.spend(text.utf8.count * Self.parsingWork)
        var parser = ExpressionParser(text)
        guard let node = parser.parse() else { return nil }
        var program = ExpressionProgram()
        try program.add(node, within: &budget)
        guard !program.isTooLarge else { return nil }
        steps = program.steps + [.found]
        sets = parser.sets
    }

    /// Whether the expression matches somewhere in the text.
    func isFound(in text: String, within budget: inout WorkBudget) throws(DropReason) -> Bool {
        try budget.spend(text.utf8.count + steps.count + sets.count)
        let scalars = Array(text.unicodeScalars)
        var present = StepSet(steps.count)
        var next = StepSet(steps.count)
        // A repetition puts one set into many steps; the set is asked once for each character.
        var answers = [(place: Int, contains: Bool)](repeating: (-1, false), count: sets.count)
        for place in 0...scalars.count {
            // A match may begin at any place.
            if follow(0, at: place, in: scalars, &present) { return true }
            try budget.spend(Self.stepWork * present.numbers.count)
            guard place < scalars.count else { return false }
            next.removeAll()
            for number in present.numbers {
                guard case .take(let set) = steps[number] else { continue }
                if answers[set].place != place {
                    try budget.spend(sets[set].work)
                    answers[set] = (place, sets[set].contains(scalars[place]))
                }
                guard answers[set].contains else { continue }
                if follow(number + 1, at: place + 1, in: scalars, &next) { return true }
            }
            swap(&present, &next)
        }
        return false
    }

    /// Adds a step, and all that follow it without taking a character; returns whether the end of
    /// the program is among them.
    private func follow(
        _ first: Int,
        at place: Int,
        in text: [Unicode.Scalar],
        _ reached: inout StepSet
    ) -> Bool {
        // The steps that this call adds are its queue.
        var position = reached.numbers.count
        reached.insert(first)
        while position < reached.numbers.count {
            let number = reached.numbers[position]
            position += 1
            switch steps[number] {
            case .take: continue
            case .assert(let anchor):
                if anchor.holds(at: place, in: text) { reached.insert(number + 1) }
            case .fork(let one, let other):
                reached.insert(one)
                reached.insert(other)
            case .jump(let target): reached.insert(target)
            case .found: return true
            }
        }
        return false
    }
}

/// The steps that a search has reached, each once.
private struct StepSet {
    private(set) var numbers: [Int] = []
    private var isReached: [Bool]

    init(_ count: Int) { isReached = [Bool](repeating: false, count: count) }

    mutating func insert(_ number: Int) {
        guard !isReached[number] else { return }
        isReached[number] = true
        numbers.append(number)
    }

    mutating func removeAll() {
        for number in numbers { isReached[number] = false }
        numbers.removeAll(keepingCapacity: true)
    }
}

extension TagExpression.Anchor {
    func holds(at place: Int, in text: [Unicode.Scalar]) -> Bool {
        switch self {
        case .textStart: place == 0
        case .textEnd: place == text.count
        case .lineStart: place == 0 || text[place - 1] == "\n"
        case .lineEnd: place == text.count || text[place] == "\n"
        case .wordBoundary: Self.isBoundary(place, text)
        case .noWordBoundary: !Self.isBoundary(place, text)
        }
    }

    private static func isBoundary(_ place: Int, _ text: [Unicode.Scalar]) -> Bool {
        let before = place > 0 && CharacterSet.word.contains(text[place - 1])
        let after = place < text.count && CharacterSet.word.contains(text[place])
        return before != after
    }
}

/// Turns a parsed expression into steps.
struct ExpressionProgram {
    /// The work of one visit of a node.
    private static let nodeWork = 8

    private(set) var steps: [TagExpression.Step] = []
    /// Set when there are more steps or repetitions than allowed; nothing is added any more.
    private(set) var isTooLarge = false
    /// How often the present node may still be repeated; as in Go, nested counts are multiplied.
    private var repetitions = ExpressionParser.mostRepetitions

    /// Each visit of a node is work, also that of an empty group, which adds no step.
    mutating func add(_ node: ExpressionNode, within budget: inout WorkBudget) throws(DropReason) {
        try budget.spend(Self.nodeWork)
        switch node {
        case .characters(let set): append(.take(set))
        case .anchor(let anchor): append(.assert(anchor))
        case .sequence(let nodes):
            for node in nodes where !isTooLarge { try add(node, within: &budget) }
        case .choice(let nodes): try addChoice(nodes, &budget)
        case .repetition(let node, let least, let most):
            let allowed = repetitions
            let count = max(1, most ?? least)
            if count > allowed { isTooLarge = true }
            repetitions /= count
            defer { repetitions = allowed }
            for _ in 0..<least where !isTooLarge { try add(node, within: &budget) }
            try addOptional(node, times: most.map { $0 - least }, &budget)
        }
    }

    private mutating func addChoice(
        _ nodes: [ExpressionNode],
        _ budget: inout WorkBudget
    ) throws(DropReason) {
        var exits: [Int] = []
        for node in nodes.dropLast() {
            guard !isTooLarge else { return }
            let start = steps.count
            append(.jump(0))
            try add(node, within: &budget)
            exits.append(steps.count)
            append(.jump(0))
            steps[start] = .fork(start + 1, steps.count)
        }
        if let last = nodes.last { try add(last, within: &budget) }
        for exit in exits { steps[exit] = .jump(steps.count) }
    }

    /// `times` is `nil` if there is no limit.
    private mutating func addOptional(
        _ node: ExpressionNode,
        times: Int?,
        _ budget: inout WorkBudget
    ) throws(DropReason) {
        var starts: [Int] = []
        for _ in 0..<(times ?? 1) where !isTooLarge {
            let start = steps.count
            starts.append(start)
            append(.jump(0))
            try add(node, within: &budget)
            if times == nil { append(.jump(start)) }
        }
        for start in starts { steps[start] = .fork(start + 1, steps.count) }
    }

    private mutating func append(_ step: TagExpression.Step) {
        steps.append(step)
        if steps.count > SerfLimits.expressionSteps { isTooLarge = true }
    }
}

/// A part of an expression.
indirect enum ExpressionNode: Sendable {
    /// The index of one of the parser's `sets`.
    case characters(Int)
    case anchor(TagExpression.Anchor)
    case sequence([ExpressionNode])
    case choice([ExpressionNode])
    /// `most` is `nil` if there is no limit.
    case repetition(ExpressionNode, least: Int, most: Int?)
}
