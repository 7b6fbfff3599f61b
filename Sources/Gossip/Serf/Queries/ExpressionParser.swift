// SPDX-License-Identifier: Apache-2.0

/// Parses the syntax of RE2, as Go's package `regexp` has it.
///
/// Groups capture nothing, and lazy repetitions are the same as others: only whether an expression
/// is found matters.
struct ExpressionParser {
    private struct Flags {
        var ignoresCase = false
        var isMultiline = false
        var dotTakesNewline = false
    }

    /// The expression is not valid.
    private struct Invalid: Error {}

    static let mostRepetitions = 1_000

    /// The sets that the nodes refer to.
    private(set) var sets: [CharacterSet] = []
    private let text: [Unicode.Scalar]
    private var place = 0
    private var flags = Flags()
    private var depth = 0

    init(_ text: String) { self.text = Array(text.unicodeScalars) }

    /// Returns `nil` if the expression is not valid.
    mutating func parse() -> ExpressionNode? {
        guard let node = try? choice(), place == text.count else { return nil }
        return node
    }

    private var next: Unicode.Scalar? { place < text.count ? text[place] : nil }

    private mutating func take() throws(Invalid) -> Unicode.Scalar {
        guard let next else { throw Invalid() }
        place += 1
        return next
    }

    private mutating func skip(_ expected: String) -> Bool {
        var end = place
        for scalar in expected.unicodeScalars {
            guard end < text.count, text[end] == scalar else { return false }
            end += 1
        }
        place = end
        return true
    }

    // MARK: Structure

    private mutating func choice() throws(Invalid) -> ExpressionNode {
        var options = [try sequence()]
        while skip("|") { options.append(try sequence()) }
        return options.count == 1 ? options[0] : .choice(options)
    }

    private mutating func sequence() throws(Invalid) -> ExpressionNode {
        var nodes: [ExpressionNode] = []
        while let next, next != "|", next != ")" {
            if skip("\\Q") {
                while place < text.count, !skip("\\E") { nodes.append(literal(try take())) }
                // What follows repeats the last character only.
                if let last = nodes.popLast() { nodes.append(try repeated(last)) }
                continue
            }
            guard let atom = try atom() else { continue }
            nodes.append(try repeated(atom))
        }
        return .sequence(nodes)
    }

    /// Reads what may be repeated; `nil` for flags.
    private mutating func atom() throws(Invalid) -> ExpressionNode? {
        switch try take() {
        case "(": return try group()
        case "[": return characters(try bracket())
        case ".": return characters(flags.dotTakesNewline ? .any : .anyButNewline)
        case "^": return .anchor(flags.isMultiline ? .lineStart : .textStart)
        case "$": return .anchor(flags.isMultiline ? .lineEnd : .textEnd)
        case "\\": return try escape()
        case "*", "+", "?": throw Invalid()
        case let scalar: return literal(scalar)
        }
    }

    private mutating func characters(_ set: CharacterSet) -> ExpressionNode {
        sets.append(set)
        return .characters(sets.count - 1)
    }

    private mutating func literal(_ scalar: Unicode.Scalar) -> ExpressionNode {
        characters(CharacterSet([.range(scalar...scalar)], ignoringCase: flags.ignoresCase))
    }

    private mutating func group() throws(Invalid) -> ExpressionNode? {
        let outer = flags
        if skip("?P<") || skip("?<") {
            let start = place
            while try take() != ">" {}
            let name = text[start..<place - 1]
            guard !name.isEmpty, name.allSatisfy(CharacterSet.word.contains) else {
                throw Invalid()
            }
        } else if skip("?"), try readFlags() {
            return nil
        }
        depth += 1
        guard depth <= SerfLimits.expressionDepth else { throw Invalid() }
        let inner = try choice()
        depth -= 1
        guard skip(")") else { throw Invalid() }
        flags = outer
        return inner
    }

    /// Reads flags such as `i-s`; returns true if they hold for the rest of the group outside.
    private mutating func readFlags() throws(Invalid) -> Bool {
        var isOn = true
        while true {
            switch try take() {
            case "i": flags.ignoresCase = isOn
            case "m": flags.isMultiline = isOn
            case "s": flags.dotTakesNewline = isOn
            case "U": continue
            case "-":
                guard isOn else { throw Invalid() }
                isOn = false
            case ":": return false
            case ")": return true
            default: throw Invalid()
            }
        }
    }

    // MARK: Repetitions

    private mutating func repeated(_ atom: ExpressionNode) throws(Invalid) -> ExpressionNode {
        guard let bounds = try bounds() else { return atom }
        _ = skip("?")
        guard try self.bounds() == nil else { throw Invalid() }
        return .repetition(atom, least: bounds.least, most: bounds.most)
    }

    private mutating func bounds() throws(Invalid) -> (least: Int, most: Int?)? {
        if skip("*") { return (0, nil) }
        if skip("+") { return (1, nil) }
        if skip("?") { return (0, 1) }
        let start = place
        guard skip("{"), let least = number() else {
            place = start
            return nil
        }
        var most: Int? = least
        if skip(",") { most = number() }
        guard skip("}") else {
            // Without its end, this is text.
            place = start
            return nil
        }
        guard max(least, most ?? 0) <= Self.mostRepetitions, least <= most ?? least else {
            throw Invalid()
        }
        return (least, most)
    }

    private mutating func number() -> Int? {
        var value: Int?
        while let next, CharacterSet.digit.contains(next) {
            value = min((value ?? 0) * 10 + Int(next.value - 0x30), Self.mostRepetitions + 1)
            place += 1
        }
        return value
    }

    // MARK: Characters

    private mutating func escape() throws(Invalid) -> ExpressionNode {
        switch next {
        case "A": place += 1; return .anchor(.textStart)
        case "z": place += 1; return .anchor(.textEnd)
        case "b": place += 1; return .anchor(.wordBoundary)
        case "B": place += 1; return .anchor(.noWordBoundary)
        default: break
        }
        if let set = try escapedClass() {
            return characters(CharacterSet([.set(set)], ignoringCase: flags.ignoresCase))
        }
        return literal(try escapedCharacter())
    }

    /// Reads what follows a backslash if it stands for several characters.
    private mutating func escapedClass() throws(Invalid) -> CharacterSet? {
        guard let next else { throw Invalid() }
        let set: CharacterSet
        switch next {
        case "d": set = .digit
        case "D": set = CharacterSet.digit.negated
        case "w": set = .word
        case "W": set = CharacterSet.word.negated
        case "s": set = .space
        case "S": set = CharacterSet.space.negated
        case "p", "P":
            place += 1
            return try category(negated: next == "P")
        default: return nil
        }
        place += 1
        return set
    }

    private mutating func category(negated: Bool) throws(Invalid) -> CharacterSet {
        var isNegated = negated
        var name = ""
        let first = try take()
        if first == "{" {
            if skip("^") { isNegated.toggle() }
            while true {
                let scalar = try take()
                if scalar == "}" { break }
                name.unicodeScalars.append(scalar)
            }
        } else {
            name.unicodeScalars.append(first)
        }
        if name == "Any" { return isNegated ? CharacterSet.any.negated : .any }
        guard CharacterSet.categories.contains(name) else { throw Invalid() }
        return CharacterSet([.category(name)], negated: isNegated)
    }

    /// Reads what follows a backslash if it stands for one character.
    private mutating func escapedCharacter() throws(Invalid) -> Unicode.Scalar {
        let scalar = try take()
        switch scalar {
        case "a": return "\u{07}"
        case "f": return "\u{0C}"
        case "n": return "\n"
        case "r": return "\r"
        case "t": return "\t"
        case "v": return "\u{0B}"
        case "x": return try hexadecimal()
        case "0"..."7": return try octal(scalar)
        default:
            // Letters have a meaning, or may get one.
            guard scalar.isASCII, !CharacterSet.word.contains(scalar) || scalar == "_" else {
                throw Invalid()
            }
            return scalar
        }
    }

    private mutating func hexadecimal() throws(Invalid) -> Unicode.Scalar {
        var digits = ""
        if skip("{") {
            while !skip("}") { digits.unicodeScalars.append(try take()) }
        } else {
            digits.unicodeScalars.append(try take())
            digits.unicodeScalars.append(try take())
        }
        guard digits.utf8.allSatisfy({ $0 != UInt8(ascii: "+") }),
            let value = UInt32(digits, radix: 16), let scalar = Unicode.Scalar(value)
        else { throw Invalid() }
        return scalar
    }

    /// Reads an octal number; a single digit but 0 would refer to a group, which RE2 does not have.
    private mutating func octal(_ first: Unicode.Scalar) throws(Invalid) -> Unicode.Scalar {
        let octal = CharacterSet("0"..."7")
        var value = first.value - 0x30
        var digits = 1
        while digits < 3, let next, octal.contains(next) {
            value = value * 8 + next.value - 0x30
            place += 1
            digits += 1
        }
        guard first == "0" || digits > 1, let scalar = Unicode.Scalar(value) else {
            throw Invalid()
        }
        return scalar
    }

    /// Reads a set in brackets, after the first one.
    private mutating func bracket() throws(Invalid) -> CharacterSet {
        var set = CharacterSet([], ignoringCase: flags.ignoresCase)
        set.isNegated = skip("^")
        var isFirst = true
        while isFirst || !skip("]") {
            isFirst = false
            if skip("[:") {
                set.parts.append(.set(try namedClass()))
                continue
            }
            if next == "\\" {
                place += 1
                if let escaped = try escapedClass() {
                    set.parts.append(.set(escaped))
                    continue
                }
                place -= 1
            }
            let low = try bracketCharacter()
            var high = low
            if next == "-", place + 1 < text.count, text[place + 1] != "]" {
                place += 1
                high = try bracketCharacter()
            }
            guard low <= high else { throw Invalid() }
            set.parts.append(.range(low...high))
        }
        return set
    }

    private mutating func bracketCharacter() throws(Invalid) -> Unicode.Scalar {
        let scalar = try take()
        return scalar == "\\" ? try escapedCharacter() : scalar
    }

    private mutating func namedClass() throws(Invalid) -> CharacterSet {
        let isNegated = skip("^")
        var name = ""
        while !skip(":]") { name.unicodeScalars.append(try take()) }
        guard let set = CharacterSet.named[name] else { throw Invalid() }
        return isNegated ? set.negated : set
    }
}
