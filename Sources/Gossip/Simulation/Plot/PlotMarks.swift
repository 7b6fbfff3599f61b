// SPDX-License-Identifier: Apache-2.0

/// The colours of a ``Plot``, for light and dark pages.
///
/// The colours of the lines are those of Okabe and Ito, which people with the common colour
/// deficiencies can distinguish, and lighter ones for dark pages.
enum PlotColours {
    static var count: Int { light.count }

    private static let light = ["#d55e00", "#0072b2", "#009e73", "#aa4499", "#333333", "#b07a00"]
    private static let dark = ["#ff9e57", "#5eb6f0", "#4fd3a8", "#e69ad0", "#e6e6e6", "#f0c44c"]

    static var styleSheet: String {
        shapes + rules(light, page: "#ffffff", text: "#1f2328", faint: "#59636e", grid: "#d9dee3")
            + " @media (prefers-color-scheme: dark) { "
            + rules(dark, page: "#0d1117", text: "#e6edf3", faint: "#9198a1", grid: "#30363d")
            + " }"
    }

    private static let shapes =
        ".title { font-size: 17px; font-weight: 600 } .note, .tick { font-size: 12px } "
        + ".axis, .key { font-size: 13px } .grid { stroke-width: 1 } "
        + ".line { stroke-width: 2; fill: none } .dashed { stroke-dasharray: 6 4 } "

    private static func rules(
        _ lines: [String],
        page: String,
        text: String,
        faint: String,
        grid: String
    ) -> String {
        var rules = [
            ".page { fill: \(page) }", ".title, .axis, .key { fill: \(text) }",
            ".note, .tick { fill: \(faint) }", ".grid { stroke: \(grid) }",
        ]
        for (number, colour) in lines.enumerated() {
            rules.append(
                ".line.s\(number) { stroke: \(colour) } .mark.s\(number) { fill: \(colour) }"
            )
        }
        return rules.joined(separator: " ")
    }
}

/// The mark at a point; each line has another shape, for readers who do not see its colour.
enum PlotMark {
    static func svg(_ number: Int, x: Double, y: Double) -> String {
        let place = "translate(\(PlotNumber.text(x)) \(PlotNumber.text(y)))"
        let shape = shapes[number % shapes.count]
        return "<path class=\"mark s\(number % PlotColours.count)\" transform=\"\(place)\" "
            + "d=\"\(shape)\"/>"
    }

    /// Ring, square, triangle, diamond and downward triangle, about nine units wide.
    ///
    /// The ring is wider, so that the mark of an equal line can be seen in it.
    private static let shapes = [
        "M-7.5 0A7.5 7.5 0 0 0 7.5 0A7.5 7.5 0 0 0-7.5 0ZM-5.5 0A5.5 5.5 0 0 1 5.5 0"
            + "A5.5 5.5 0 0 1-5.5 0Z",
        "M-4-4H4V4H-4Z",
        "M0-5.2L4.8 3.6H-4.8Z",
        "M0-5.5L5.5 0L0 5.5L-5.5 0Z",
        "M0 5.2L4.8-3.6H-4.8Z",
    ]
}

/// Formats numbers, the same on every machine.
package enum PlotNumber {
    /// With at most two decimals, for positions on the page.
    static func text(_ value: Double) -> String { decimal(value, digits: 2, separator: "") }

    /// With at most three decimals, and commas between thousands.
    package static func label(_ value: Double) -> String {
        decimal(value, digits: 3, separator: ",")
    }

    private static func decimal(_ value: Double, digits: Int, separator: String) -> String {
        guard value.isFinite, abs(value) < 1e15 else { return "\(value)" }
        let scale = (0..<digits).reduce(1) { scale, _ in scale * 10 }
        let scaled = Int((abs(value) * Double(scale)).rounded())
        var fraction = String(String(scale + scaled % scale).dropFirst())
        while fraction.last == "0" { fraction.removeLast() }
        let whole = grouped(scaled / scale, by: separator)
        let sign = value < 0 && scaled > 0 ? "-" : ""
        return sign + whole + (fraction.isEmpty ? "" : "." + fraction)
    }

    private static func grouped(_ whole: Int, by separator: String) -> String {
        var rest = String(whole)
        var groups: [String] = []
        while rest.count > 3, !separator.isEmpty {
            groups.append(String(rest.suffix(3)))
            rest.removeLast(3)
        }
        return ([rest] + groups.reversed()).joined(separator: separator)
    }
}

/// One line of a ``Plot``.
package struct PlotSeries: Equatable, Sendable {
    package struct Point: Equatable, Sendable {
        package let x: Double
        package let y: Double

        package init(x: Double, y: Double) {
            self.x = x
            self.y = y
        }
    }

    package enum Style: Equatable, Sendable {
        /// A line with a mark at each point.
        case measured
        /// A dashed line without marks, for comparison.
        case reference
    }

    package let name: String
    package let style: Style
    package let points: [Point]

    package init(_ name: String, style: Style = .measured, points: [Point]) {
        self.name = name
        self.style = style
        self.points = points
    }
}
