// SPDX-License-Identifier: Apache-2.0

/// A day of the proleptic Gregorian calendar, for the dates of HTTP and of RFC 3339.
///
/// The calculations count from 0000-03-01, so that a leap day ends its year.
@usableFromInline
package struct CivilDate: Equatable, Sendable {
    @usableFromInline package let year: Int64
    /// From 1 to 12.
    @usableFromInline package let month: Int64
    /// From 1 to 31.
    @usableFromInline package let day: Int64

    /// Days from 0000-03-01 to 1970-01-01.
    @inlinable static var epoch: Int64 { 719_468 }

    /// Returns `nil` for a day that the calendar does not have, and before the year 1.
    package init?(year: Int64, month: Int64, day: Int64) {
        let length: Int64 =
            switch month {
            case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
            case 4, 6, 9, 11: 30
            default: 31
            }
        guard year > 0, (1...12).contains(month), (1...length).contains(day) else { return nil }
        self.year = year
        self.month = month
        self.day = day
    }

    /// Finds the date of a day in the year 1 or later.
    @inlinable
    package init(daysSince1970: Int64) {
        // The calendar repeats itself after an era of 400 years.
        let (era, ofEra) = (daysSince1970 + Self.epoch).quotientAndRemainder(dividingBy: 146_097)
        let yearOfEra = (ofEra - ofEra / 1_460 + ofEra / 36_524 - ofEra / 146_096) / 365
        let ofYear = ofEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let marchMonth = (5 * ofYear + 2) / 153
        day = ofYear - (153 * marchMonth + 2) / 5 + 1
        month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
        year = yearOfEra + era * 400 + (marchMonth < 10 ? 0 : 1)
    }

    package var daysSince1970: Int64 {
        let (marchYear, marchMonth) = month > 2 ? (year, month - 3) : (year - 1, month + 9)
        let leapDays = marchYear / 4 - marchYear / 100 + marchYear / 400
        return marchYear * 365 + leapDays + (153 * marchMonth + 2) / 5 + day - 1 - Self.epoch
    }
}
