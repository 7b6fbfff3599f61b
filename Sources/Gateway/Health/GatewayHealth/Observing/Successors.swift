// SPDX-License-Identifier: Apache-2.0

import Inspection
import Memberlist
import TextForms

/// Finds dead members that run again under another name.
///
/// Alertmanager and dskit draw a name at each start, so the old name would stay dead for days.
struct Successors: Sendable {
    /// How long before a death is noticed the successor may have joined, in milliseconds.
    private static let overlap: Int64 = 120_000

    let program: GossipProgram?

    /// Returns the names of the dead members that have a living successor.
    func replaced(among members: [Member]) -> [String] {
        let dead: [Member] = members.filter { $0.state == .dead && stem(of: $0.name) != nil }
        guard !dead.isEmpty else { return [] }
        let living: [Member] = members.filter { $0.state == .alive }
        let addresses = Set<String>(living.map(\.address))
        let byStem: [String?: [Member]] = Dictionary(grouping: living) { stem(of: $0.name) }
        return dead.filter { old in
            if addresses.contains(old.address) { return true }
            // Alertmanager's names say nothing of the host.
            guard program == .dskit, let namesakes = byStem[stem(of: old.name)] else {
                return false
            }
            return namesakes.count == 1 && Self.hasMoved(old, to: namesakes[0])
        }.map(\.name)
    }

    /// A namesake at another port of the same machine, or an older one, is another process.
    private static func hasMoved(_ old: Member, to new: Member) -> Bool {
        HostPort(authority: old.address).host != HostPort(authority: new.address).host
            && new.sinceUnixMilliseconds >= old.sinceUnixMilliseconds - overlap
    }

    /// The name without its random part; `nil` if the name was not drawn.
    private func stem(of name: String) -> String? {
        switch program {
        case .dskit:
            let isDrawn: Bool =
                name.dropLast(8).last == "-" && name.suffix(8).allSatisfy(\.isHexDigit)
            return isDrawn ? String(name.dropLast(9)) : nil
        case .alertmanager:
            let isULID: Bool = name.count == 26 && name.allSatisfy { $0.isNumber || $0.isUppercase }
            return isULID ? "" : nil
        default: return nil
        }
    }
}
