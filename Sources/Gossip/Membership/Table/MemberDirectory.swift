// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// The member table at one moment, which the threads of a node's lanes read.
///
/// It shares the memory of the participant's table until that changes.
package final class MemberDirectory: Sendable {
    private let table: MemberTable
    private let awaited: AwaitedMembers

    fileprivate init(_ table: MemberTable, _ awaited: AwaitedMembers) {
        self.table = table
        self.awaited = awaited
    }

    /// All entries, this node's own first.
    package var all: [Member] { table.members }

    package subscript(name: MemberName) -> Member? { table[name] }

    /// Every other member that is alive or suspect, sorted by name.
    package var others: [Member] {
        table.members.dropFirst().filter { $0.state == .alive || $0.state == .suspect }
            .sorted { $0.name < $1.name }
    }

    /// See `Participant.awaitedUntil`.
    package func awaitedUntil(_ name: MemberName) -> Instant? { awaited[name] }

    /// Whether a member takes messages and calls: it lives, or may be restarting.
    package func isAddressable(_ member: Member, at now: Instant) -> Bool {
        switch member.state {
        case .alive, .suspect: true
        case .dead, .left: awaited[member.name].map { now < $0 } ?? false
        }
    }
}

extension Participant {
    package var directory: MemberDirectory { MemberDirectory(table, awaited) }

    /// Grows whenever `directory` would differ.
    package var directoryVersion: UInt64 { table.version + awaited.version }
}
