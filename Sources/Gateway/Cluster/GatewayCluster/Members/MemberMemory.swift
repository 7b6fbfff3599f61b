// SPDX-License-Identifier: Apache-2.0

package import Journal
package import Memberlist
import Reactor
import Serf
import Synchronization
import Wire

/// Stores the addresses of members in the journal, so that the next start can join them.
///
/// Changes that come while the journal is busy wait for its next transaction. One member has only
/// its last change there. Changes that could not be written wait for the next change.
package final class MemberMemory: Sendable {
    /// Members with a waiting change; changes of further members are dropped.
    static let limit = 10_000

    private struct State: Sendable {
        /// The address by name; `nil` for a member that has left or was given up.
        var changes: [String: String?] = [:]
        var isBusy = false
    }

    private let journal: JournalStore
    private let state = Mutex(State())

    package init(_ journal: JournalStore) { self.journal = journal }

    /// The names and addresses of the members that were alive last, at most `limit`.
    package static func formerMembers(
        in journal: JournalStore,
        limit: Int
    ) async throws(JournalError) -> [(name: String, address: String)] {
        try await journal.perform(.members(limit: limit)).map { ($0.name, $0.address) }
    }

    /// Notes the change of a member; the gossip thread calls this.
    package func hear(_ news: NodeEvent) {
        switch news {
        case .changed(.joined(let member), isSelf: false),
            .changed(.updated(let member), isSelf: false),
            .changed(.recovered(let member), isSelf: false):
            note(member.name, member.address)
        case .changed(.left(let member), isSelf: false): note(member.name, nil)
        case .abandoned(let name): note(name, nil)
        case .serf(.report(.reaped(let member))): note(member.name.text, nil)
        case .changed, .received, .observed, .serf: break
        }
    }

    private func note(_ name: String, _ address: String?) {
        let isFirst = state.withLock { state in
            guard state.changes.count < Self.limit || state.changes[name] != nil else {
                return false
            }
            state.changes[name] = .some(address)
            defer { state.isBusy = true }
            return !state.isBusy
        }
        if isFirst { write() }
    }

    private func write() {
        let changes = state.withLock { state in
            defer { state.changes = [:] }
            if state.changes.isEmpty { state.isBusy = false }
            return state.changes
        }
        guard !changes.isEmpty else { return }
        var seen: [KnownMember] = []
        var left: [String] = []
        for (name, address) in changes {
            if let address {
                seen.append(KnownMember(name: name, address: address))
            } else {
                left.append(name)
            }
        }
        journal.perform(.updateMembers(seen: seen, left: left)) { [weak self] result in
            guard let self else { return }
            switch result {
            case .success: write()
            case .failure: keep(changes)
            }
        }
    }

    /// Returns changes to the waiting ones, which are newer.
    private func keep(_ changes: [String: String?]) {
        state.withLock { state in
            state.changes.merge(changes) { newer, _ in newer }
            state.isBusy = false
        }
    }
}
