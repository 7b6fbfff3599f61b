// SPDX-License-Identifier: Apache-2.0

package import Determinism
package import Wire

/// The member table at one moment, which the threads of a node's lanes read.
package final class MemberDirectory: Sendable {
    /// All entries, this node's own too.
    package let byName: NameMap<Member>
    private let local: MemberName
    private let awaited: AwaitedMembers

    fileprivate init(_ byName: NameMap<Member>, local: MemberName, _ awaited: AwaitedMembers) {
        (self.byName, self.local, self.awaited) = (byName, local, awaited)
    }

    package subscript(name: MemberName) -> Member? { byName[name] }

    /// Every other member that is alive or suspect, sorted by name.
    package var others: [Member] {
        byName.values.filter { ($0.state == .alive || $0.state == .suspect) && $0.name != local }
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
    package var directory: MemberDirectory { MemberDirectory(table.byName, local: name, awaited) }

    /// From now on, a `directory` shares all that is unchanged with the one before.
    package mutating func shareDirectory() { table.share() }

    /// Grows whenever `awaitedUntil` would differ.
    package var awaitedVersion: UInt64 { awaited.version }

    /// Grows whenever `directory` would differ.
    package var directoryVersion: UInt64 { table.version + awaited.version }
}
