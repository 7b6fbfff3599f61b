// SPDX-License-Identifier: Apache-2.0

import Memberlist
import ServiceRouting
import Wire

/// Reads changed tags and records in a task, so that the gossip thread does not have to.
package struct CatalogFollower: Sendable {
    /// The least time between two rounds.
    private static let pause: Duration = .milliseconds(5)
    /// The same for each member; a round costs little, but waking a thread for it does not.
    private static let pauseForMember: Duration = .milliseconds(1)
    /// Further members do not make the pause longer.
    private static let pausingMembers: Int = 1_000
    /// How much longer the pause gets when rounds are slow, because the machine is overloaded.
    private static let overloadFactor: Int = 10

    private weak var roster: Roster?
    private weak var driver: RecordDriver?
    private let whenChanged: @Sendable (MemberServices) -> Void
    private let whenStored: @Sendable () -> Void
    /// The catalogue's members and the store's count in the last round.
    private var former = NameMap<MemberServices>()
    private var changeCount: UInt64 = 0
    /// The members that are alive or suspect, by their latest events.
    private var present: [String: Member] = [:]

    /// Both hooks run in the follower's task.
    ///
    /// - `whenChanged`: gets a member after each of its changes, in their order.
    /// - `whenStored`: runs after a change that the source of the members knows nothing of.
    package init(
        _ roster: Roster,
        _ driver: RecordDriver?,
        whenChanged: @escaping @Sendable (MemberServices) -> Void,
        whenStored: @escaping @Sendable () -> Void
    ) {
        self.whenChanged = whenChanged
        self.whenStored = whenStored
        self.roster = roster
        self.driver = driver
    }

    /// Follows the roster for as long as it exists.
    package func start() {
        guard let news = roster?.records.news else { return }
        Task {
            var follower: CatalogFollower = self
            for await _ in news {
                let time: Duration = ContinuousClock().measure { follower.catchUp() }
                let members: Int = min(follower.former.count, Self.pausingMembers)
                let least: Duration = max(Self.pause, Self.pauseForMember * members)
                try? await Task.sleep(for: max(least, min(time * 50, least * Self.overloadFactor)))
            }
        }
    }

    private mutating func catchUp() {
        guard let roster else { return }
        let count: UInt64 = roster.records.changeCount
        let catalog: ServiceCatalog = roster.servicesSoFar
        driver?.follow(catalog.members.changes(since: former, isSame: ===), in: catalog)
        if count != changeCount { whenStored() }
        former = catalog.members
        changeCount = count

        let changes: [RecordStore.Change] = roster.records.takeChanges()
        var records: RecordStore.Contents = roster.records.contents
        let local: Member? = roster.localMember
        for change in changes {
            let isLocal: Bool = change.name == local?.name
            guard let member = change.member ?? present[change.name] ?? (isLocal ? local : nil)
            else { continue }
            present[change.name] = member.isPresent ? member : nil
            records.own = change.own
            whenChanged(MemberServices(member, isLocal: isLocal, records))
        }
    }
}
