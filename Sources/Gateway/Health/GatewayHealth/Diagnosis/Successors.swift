// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayCluster
import Inspection
import Memberlist
import TextForms

/// Finds dead members that run again under another name, for a node and for an observer.
struct Successors: Sendable {
    /// How long before a death is noticed the successor may have joined, in milliseconds.
    private static let overlap: Int64 = 120_000

    /// The cluster's program, which only an observer knows.
    var program: GossipProgram?

    /// Returns the names of the dead members that have a living successor.
    func replaced(among members: [Member]) -> [String] {
        let dead: [Member] = members.filter { $0.state == .dead }
        guard !dead.isEmpty else { return [] }
        let living: [Member] = members.filter { $0.state == .alive }
        let addresses = Set<String>(dead.map(\.address))
        let heirs: [Member] = living.filter { addresses.contains($0.address) }
        let inPlace: Set<String> = MemberIndex((dead + heirs).map { MemberFacts($0) }).replaced
        guard program == .dskit else { return inPlace.sorted() }
        let byStem: [String?: [Member]] = Dictionary(grouping: living) { Self.stem(of: $0.name) }
        let moved: [Member] = dead.filter { old in
            guard let stem = Self.stem(of: old.name), let namesakes = byStem[stem] else {
                return false
            }
            return namesakes.count == 1 && Self.hasMoved(old, to: namesakes[0])
        }
        return inPlace.union(moved.map(\.name)).sorted()
    }

    /// A namesake at another port of the same machine, or an older one, is another process.
    private static func hasMoved(_ old: Member, to new: Member) -> Bool {
        HostPort(authority: old.address).host != HostPort(authority: new.address).host
            && new.sinceUnixMilliseconds >= old.sinceUnixMilliseconds - overlap
    }

    /// A name of dskit without its random part; `nil` if the name was not drawn.
    private static func stem(of name: String) -> String? {
        let isDrawn: Bool = name.dropLast(8).last == "-" && name.suffix(8).allSatisfy(\.isHexDigit)
        return isDrawn ? String(name.dropLast(9)) : nil
    }
}
