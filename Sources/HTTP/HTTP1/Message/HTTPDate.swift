// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The value of a Date field (RFC 9110 §5.6.7): `Sun, 06 Nov 1994 08:49:37 GMT`.
package struct HTTPDate: Equatable, Sendable {
    /// The line end before the field, its name and its value.
    let field: [UInt8]

    package var text: String { String(decoding: field.dropFirst(Self.name.count), as: UTF8.self) }

    static let name = Array("\r\nDate: ".utf8)

    /// Replaces a negative number by 0.
    package init(secondsSince1970: Int64) {
        let seconds = max(0, secondsSince1970)
        let (days, rest) = seconds.quotientAndRemainder(dividingBy: 86_400)
        let date = CivilDate(daysSince1970: days)
        let weekday = Self.weekdays[Int((days + 4) % 7)]
        let clock = [rest / 3_600, rest / 60 % 60, rest % 60].map(Self.two)
        let text =
            "\(weekday), \(Self.two(date.day)) \(Self.months[Int(date.month - 1)]) \(date.year) "
            + clock.joined(separator: ":") + " GMT"
        field = Self.name + text.utf8
    }

    /// Reads a date in this form, and returns its seconds since 1970.
    package static func seconds(of text: String) -> Int64? {
        let parts = text.split { $0 == " " || $0 == ":" }
        guard parts.count == 8, parts[7] == "GMT",
            let month = months.firstIndex(of: String(parts[2])),
            case let numbers = [1, 3, 4, 5, 6].compactMap({ UInt16(parts[$0]).map(Int64.init) }),
            numbers.count == 5,
            let date = CivilDate(year: numbers[1], month: Int64(month + 1), day: numbers[0])
        else { return nil }
        return date.daysSince1970 * 86_400 + numbers[2] * 3_600 + numbers[3] * 60 + numbers[4]
    }

    private static func two(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }

    private static let weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
    private static let months = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]
}
