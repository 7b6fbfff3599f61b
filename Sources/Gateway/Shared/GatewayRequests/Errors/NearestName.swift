// SPDX-License-Identifier: Apache-2.0

package import Memberlist
import TextForms

/// Finds the name that a mistyped one probably means.
package enum NearestName {
    /// Bytes of the longest names that are compared, because a comparison takes time in proportion.
    static let longestName = 128
    /// Names that are compared at most, so that a wrong name does not hold up an HTTP thread.
    static let comparedNames = 10_000

    /// The nearest of `names`, at most two edits away; `nil` if none is near.
    ///
    /// Upper and lower case are equal. If no name is that near, a name with or without a domain
    /// counts: `db-1` for `db-1.example.com`.
    package static func find(_ name: String, among names: some Collection<String>) -> String? {
        guard (1...longestName).contains(name.utf8.count) else { return nil }
        let names = names.prefix(comparedNames).lazy.filter { $0.utf8.count <= longestName }
        // Two letters that were exchanged are two edits.
        let limit = min(2, (name.utf8.count + 1) / 2)
        let nearest = Spelling.nearest(to: name, among: names, atMost: limit) {
            $0.utf8.map(folded)
        }
        return nearest ?? names.first { host(of: $0).elementsEqual(host(of: name)) }
    }

    private static func folded(_ byte: UInt8) -> UInt8 {
        (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte + 32 : byte
    }

    /// The bytes before the first full stop, in lower case.
    private static func host(of name: String) -> some Sequence<UInt8> {
        name.utf8.lazy.prefix { $0 != UInt8(ascii: ".") }.map(folded)
    }
}

extension Problem {
    /// The problem of a request for a member that `snapshot` does not have; names the nearest one.
    package static func noSuchMember(_ name: String, in snapshot: MemberSnapshot) -> Problem {
        let names = snapshot.members.lazy.map(\.name)
        return .noSuchMember(name, nearest: NearestName.find(name, among: names))
    }
}
