// SPDX-License-Identifier: Apache-2.0

/// Durations as the API, the flags and the configuration file write them: `500ms`, `1.5s`, `1h30m`.
extension Duration {
    /// The longest duration of a setting or a wait: 1,000 hours.
    package static let longestText = Duration.seconds(3_600_000)
    /// The longest that is read, in milliseconds; its sum with a time since 1970 cannot overflow.
    private static let longestReadable: Int64 = 10_000_000_000 * 3_600_000
    /// Milliseconds of each unit.
    private static let units: [String: Int64] = [
        "ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000,
    ]

    /// Reads a duration of at most `longestText`.
    package init?(text: String) {
        guard let duration = Duration(unlimited: text), duration <= Self.longestText else {
            return nil
        }
        self = duration
    }

    /// Reads numbers with units, the largest unit first; `nil` for anything else, and for parts of
    /// a millisecond.
    package init?(unlimited text: String) {
        var rest = Array(text.utf8)[...]
        var total = Int64(0)
        var lastUnit = Int64.max
        repeat {
            guard let number = DecimalNumber(takenFrom: &rest) else { return nil }
            let letters = rest.prefix { !DecimalNumber.isDigit($0) }
            rest = rest[letters.endIndex...]
            guard let unit = Self.units[String(decoding: letters, as: UTF8.self)], unit < lastUnit,
                let part = number.times(unit), part <= Self.longestReadable - total
            else { return nil }
            total = total + part
            lastUnit = unit
        } while !rest.isEmpty
        self = .milliseconds(total)
    }

    /// A whole number and one unit, which every release reads; parts of a millisecond are cut off.
    package var text: String {
        let (seconds, attoseconds) = components
        let milliseconds = attoseconds / 1_000_000_000_000_000
        if milliseconds != 0 { return "\(seconds * 1_000 + milliseconds)ms" }
        if seconds != 0, seconds % 3_600 == 0 { return "\(seconds / 3_600)h" }
        if seconds != 0, seconds % 60 == 0 { return "\(seconds / 60)m" }
        return "\(seconds)s"
    }
}

/// Sizes as people type them: `65536`, `64KiB`, `1.5GiB`, `10MB`.
package enum TypedSize {
    /// Bytes of each unit; `k`, `m` and `g` are missing, because programs disagree about them.
    private static let units: [String: Int64] = [
        "": 1, "b": 1, "kb": 1_000, "mb": 1_000_000, "gb": 1_000_000_000,
        "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30,
    ]

    /// Returns the bytes; `nil` for any other text, and for parts of a byte.
    package static func read(_ text: String) -> Int? {
        if let plain = Int(text) { return plain < 0 ? nil : plain }
        var rest = Array(text.utf8)[...]
        guard let number = DecimalNumber(takenFrom: &rest) else { return nil }
        if rest.first == UInt8(ascii: " ") { rest.removeFirst() }
        let unit = units[String(decoding: rest, as: UTF8.self).lowercased()]
        return unit.flatMap(number.times).flatMap { Int(exactly: $0) }
    }
}

/// A number such as `12` or `1.5`, kept exactly.
private struct DecimalNumber {
    /// The number is `digits` divided by `scale`.
    private let digits: Int64
    private let scale: Int64

    static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    init?(takenFrom text: inout ArraySlice<UInt8>) {
        let whole = text.prefix(while: Self.isDigit)
        text = text[whole.endIndex...]
        var fraction: ArraySlice<UInt8> = []
        if text.first == UInt8(ascii: ".") {
            fraction = text.dropFirst().prefix(while: Self.isDigit)
            guard !fraction.isEmpty else { return nil }
            text = text[fraction.endIndex...]
        }
        // Eighteen digits cannot overflow.
        guard !whole.isEmpty, whole.count + fraction.count <= 18 else { return nil }
        digits = (whole + fraction).reduce(0) { $0 * 10 + Int64($1 - 0x30) }
        scale = fraction.reduce(1) { scale, _ in scale * 10 }
    }

    /// The product; `nil` if it is too large or no whole number.
    func times(_ unit: Int64) -> Int64? {
        let (product, overflows) = digits.multipliedReportingOverflow(by: unit)
        return overflows || !product.isMultiple(of: scale) ? nil : product / scale
    }
}
