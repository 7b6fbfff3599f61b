// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Points in time as the API writes them.
package enum Timestamp {
    /// 9999-12-31T23:59:59.999Z, the last that RFC 3339 can write.
    private static let latest: Int64 = 253_402_300_799_999

    /// RFC 3339 in UTC with milliseconds: `2026-11-22T10:00:00.000Z`.
    ///
    /// Times before 1970 and after 9999 are shown as the nearest that can be.
    package static func rfc3339(unixMilliseconds: Int64) -> String {
        let time = min(max(0, unixMilliseconds), latest)
        let days = time / 86_400_000
        let ofDay = time % 86_400_000
        let date = CivilDate(daysSince1970: days)
        // Every received message gets such a text; interpolation takes nearly three times as long.
        return String(unsafeUninitializedCapacity: 24) { text in
            var end = 0
            func append(_ number: Int64, width: Int, _ separator: Unicode.Scalar) {
                var rest = number
                for index in (end..<end + width).reversed() {
                    text[index] = UInt8(ascii: "0") + UInt8(rest % 10)
                    rest /= 10
                }
                text[end + width] = UInt8(ascii: separator)
                end += width + 1
            }
            append(date.year, width: 4, "-")
            append(date.month, width: 2, "-")
            append(date.day, width: 2, "T")
            append(ofDay / 3_600_000, width: 2, ":")
            append(ofDay / 60_000 % 60, width: 2, ":")
            append(ofDay / 1_000 % 60, width: 2, ".")
            append(ofDay % 1_000, width: 3, "Z")
            return end
        }
    }

    /// Reads a time of RFC 3339, with any offset from UTC; `nil` for anything else.
    ///
    /// What is finer than a millisecond is cut off.
    package static func unixMilliseconds(rfc3339 text: String) -> Int64? {
        var rest = Array(text.utf8)[...]
        guard let year = number(4, "-", &rest), let month = number(2, "-", &rest),
            let day = number(2, "Tt ", &rest), let hour = number(2, ":", &rest),
            let minute = number(2, ":", &rest), let second = number(2, "", &rest),
            let date = CivilDate(year: year, month: month, day: day),
            hour < 24, minute < 60, second <= 60
        else { return nil }
        let fraction = takeFraction(&rest)
        guard let fraction, let offset = offsetMinutes(rest) else { return nil }
        let minutes = date.daysSince1970 * 1_440 + hour * 60 + minute - offset
        return (minutes * 60 + second) * 1_000 + fraction
    }

    /// Takes a fraction of a second, in milliseconds; 0 if there is none, `nil` for a full stop
    /// without digits.
    private static func takeFraction(_ text: inout ArraySlice<UInt8>) -> Int64? {
        guard text.first == UInt8(ascii: ".") else { return 0 }
        let digits = text.dropFirst().prefix { (0x30...0x39).contains($0) }
        text = text[digits.endIndex...]
        let zeros = [UInt8](repeating: 0x30, count: 3)
        return digits.isEmpty
            ? nil : (digits.prefix(3) + zeros).prefix(3).reduce(0) { $0 * 10 + Int64($1 - 0x30) }
    }

    /// Reads `Z`, or `+01:00`, which a query may have made to ` 01:00`.
    private static func offsetMinutes(_ text: ArraySlice<UInt8>) -> Int64? {
        guard let sign = text.first else { return nil }
        var rest = text.dropFirst()
        if sign == UInt8(ascii: "Z") || sign == UInt8(ascii: "z") { return rest.isEmpty ? 0 : nil }
        guard "+- ".utf8.contains(sign), let hours = number(2, ":", &rest),
            let minutes = number(2, "", &rest), rest.isEmpty, hours < 24, minutes < 60
        else { return nil }
        return (hours * 60 + minutes) * (sign == UInt8(ascii: "-") ? -1 : 1)
    }

    /// Takes so many digits and one of the separators, if there are any.
    private static func number(
        _ width: Int,
        _ separators: String,
        _ text: inout ArraySlice<UInt8>
    ) -> Int64? {
        let digits = text.prefix(width)
        guard digits.count == width, digits.allSatisfy({ (0x30...0x39).contains($0) }) else {
            return nil
        }
        text = text.dropFirst(width)
        if !separators.isEmpty {
            guard let next = text.popFirst(), separators.utf8.contains(next) else { return nil }
        }
        return digits.reduce(0) { $0 * 10 + Int64($1 - 0x30) }
    }
}

/// How `Via` names a node that has handed on a request or its answer (RFC 9110 §7.6.3).
package enum ViaName {
    /// Returns a member's name as a token; characters that no token has are percent-encoded.
    package static func token(of member: String) -> String {
        PercentEncoding.encode(member, except: "!#$&'*+-.^_`|~")
    }
}
