// SPDX-License-Identifier: Apache-2.0

/// The characters that one place of a `TagExpression` accepts.
struct CharacterSet: Sendable {
    enum Part: Sendable {
        case range(ClosedRange<Unicode.Scalar>)
        case set(CharacterSet)
        /// A general category such as `Lu`, or a group of them such as `L`.
        case category(String)
    }

    var parts: [Part] = []
    var isNegated = false
    var ignoresCase = false

    init(_ parts: [Part] = [], negated: Bool = false, ignoringCase: Bool = false) {
        self.parts = parts
        isNegated = negated
        ignoresCase = ignoringCase
    }

    init(_ ranges: ClosedRange<Unicode.Scalar>...) { parts = ranges.map(Part.range) }

    var negated: CharacterSet { CharacterSet([.set(self)], negated: true) }

    /// What `contains` takes at most, in the units of `WorkBudget`.
    var work: Int {
        let once = parts.reduce(1) { sum, part in
            switch part {
            case .range: sum + 2
            case .set(let set): sum + set.work
            case .category: sum + 8
            }
        }
        return ignoresCase ? 3 * once + 48 : once
    }

    func contains(_ scalar: Unicode.Scalar) -> Bool {
        var isIn = holds(scalar)
        if ignoresCase, !isIn { isIn = Self.otherCases(of: scalar).contains(where: holds) }
        return isIn != isNegated
    }

    private func holds(_ scalar: Unicode.Scalar) -> Bool {
        parts.contains { part in
            switch part {
            case .range(let range): range.contains(scalar)
            case .set(let set): set.contains(scalar)
            case .category(let name): Self.category(of: scalar).hasPrefix(name)
            }
        }
    }

    private static func otherCases(of scalar: Unicode.Scalar) -> [Unicode.Scalar] {
        let mappings = [scalar.properties.lowercaseMapping, scalar.properties.uppercaseMapping]
        return mappings.compactMap { mapping in
            let scalars = mapping.unicodeScalars
            return scalars.count == 1 ? scalars.first : nil
        }
    }

    static let digit = CharacterSet("0"..."9")
    static let word = CharacterSet("0"..."9", "A"..."Z", "a"..."z", "_"..."_")
    static let space = CharacterSet("\t"..."\n", "\u{0C}"..."\r", " "..." ")
    static let any = CharacterSet("\0"..."\u{10FFFF}")
    static let anyButNewline = CharacterSet("\n"..."\n").negated

    /// The classes in double brackets, like `[[:alpha:]]`.
    static let named: [String: CharacterSet] = [
        "alnum": CharacterSet("0"..."9", "A"..."Z", "a"..."z"),
        "alpha": CharacterSet("A"..."Z", "a"..."z"),
        "ascii": CharacterSet("\0"..."\u{7F}"),
        "blank": CharacterSet("\t"..."\t", " "..." "),
        "cntrl": CharacterSet("\0"..."\u{1F}", "\u{7F}"..."\u{7F}"),
        "digit": digit,
        "graph": CharacterSet("!"..."~"),
        "lower": CharacterSet("a"..."z"),
        "print": CharacterSet(" "..."~"),
        "punct": CharacterSet("!"..."/", ":"..."@", "["..."`", "{"..."~"),
        "space": CharacterSet("\t"..."\r", " "..." "),
        "upper": CharacterSet("A"..."Z"),
        "word": word,
        "xdigit": CharacterSet("0"..."9", "A"..."F", "a"..."f"),
    ]

    /// The names of general categories and their groups.
    static let categories: Set<String> = [
        "C", "Cc", "Cf", "Co", "Cs", "L", "Ll", "Lm", "Lo", "Lt", "Lu", "M", "Mc", "Me", "Mn", "N",
        "Nd", "Nl", "No", "P", "Pc", "Pd", "Pe", "Pf", "Pi", "Po", "Ps", "S", "Sc", "Sk", "Sm",
        "So", "Z", "Zl", "Zp", "Zs",
    ]

    private static func category(of scalar: Unicode.Scalar) -> String {
        switch scalar.properties.generalCategory {
        case .control: "Cc"
        case .format: "Cf"
        case .privateUse: "Co"
        case .surrogate: "Cs"
        case .lowercaseLetter: "Ll"
        case .modifierLetter: "Lm"
        case .otherLetter: "Lo"
        case .titlecaseLetter: "Lt"
        case .uppercaseLetter: "Lu"
        case .spacingMark: "Mc"
        case .enclosingMark: "Me"
        case .nonspacingMark: "Mn"
        case .decimalNumber: "Nd"
        case .letterNumber: "Nl"
        case .otherNumber: "No"
        case .connectorPunctuation: "Pc"
        case .dashPunctuation: "Pd"
        case .closePunctuation: "Pe"
        case .finalPunctuation: "Pf"
        case .initialPunctuation: "Pi"
        case .otherPunctuation: "Po"
        case .openPunctuation: "Ps"
        case .currencySymbol: "Sc"
        case .modifierSymbol: "Sk"
        case .mathSymbol: "Sm"
        case .otherSymbol: "So"
        case .lineSeparator: "Zl"
        case .paragraphSeparator: "Zp"
        case .spaceSeparator: "Zs"
        case .unassigned: ""
        @unknown default: ""
        }
    }
}
