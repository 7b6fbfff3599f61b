// SPDX-License-Identifier: Apache-2.0

import Determinism
package import GatewayRequests
package import HTTPServer
package import Memberlist
import Reactor
import Synchronization
import Wire

/// The one list of members that the API server knows, which `GET /members` shows.
///
/// The node's own table forgets members half a minute after they died or left, and is almost empty
/// before the node has joined. So it is private to this type. Code that promises something about
/// all members calls `complete()`, which refuses while they are not known.
package final class Roster: Sendable {
    /// How long members that are expected may stay unheard of, before the list is complete.
    ///
    /// It is shorter than `Startup.limit`, so that no early request fails for a silent member.
    package static let usualSearchTime: Duration = .seconds(3)

    private struct Hooks: Sendable {
        var whenDead: @Sendable (Member) -> Void
        var whenComplete: @Sendable () -> Void
    }

    /// Woken for each new version.
    package let topic = Topic()
    package let records = RecordStore()
    package let startup: Startup
    let waiters = RestartWaiters()
    /// Whether a witness has told its former members, or all have been asked in vain.
    let hasAskedWitnesses = Atomic(false)
    /// `nil` if the source is no node.
    let routes: LaneRoutes?
    private let source: any MemberSource
    let history: MemberHistory
    private let search: ClusterSearch
    private let searchTime: Duration
    /// True if the node has had a cluster, and so goes on alone when no member answers.
    private let mayResume: Bool
    /// Set for good: a node that loses its members later lists them as dead.
    private let hasCompleted = Atomic(false)
    private let hooks = Mutex<Hooks?>(nil)
    private let timeout = Alarm()
    private let merged = Mutex(RosterMerger())
    private let catalog = Mutex<ServiceCatalog?>(nil)

    package init(
        _ source: any MemberSource,
        history: MemberHistory,
        search: ClusterSearch = .joinList,
        searchTime: Duration = usualSearchTime,
        startup: Startup = Startup()
    ) {
        self.startup = startup
        self.source = source
        routes = (source as? any ClusterNode)?.routes
        self.history = history
        self.search = search
        self.searchTime = searchTime
        mayResume = source is any ClusterNode && search != .joinOnce && history.earlier.hadCluster
    }

    // MARK: Reading

    /// Whether the member is dead, or was dead here before Serf told of its leave.
    package func hasDied(_ member: Member) -> Bool {
        member.state == .dead || member.state == .left && history.hasDied(member.name)
    }

    /// The members that died, left or were forgotten, by their names.
    package var formerMembers: [String: FormerMembers.Entry] { history.formerMembers }

    /// All members, in any state; throws while some may be missing.
    package func complete() throws(Problem) -> MemberSnapshot {
        let roster = soFar
        if let doubt = roster.doubt { throw doubt }
        return roster.snapshot
    }

    /// The members that are known by now, for readers that say whether the list is complete.
    package var soFar: RosterSnapshot {
        // Read first: a complete list is never made of an earlier table.
        let (isComplete, silent): (Bool, [String]) = (isComplete, silentAddresses)
        // A member that returns enters the table, and then leaves the former members. Between the
        // two reads it could do both, and be missing; so they are repeated after a change.
        while true {
            if var roster = merge(unlessChangedSince: history.changeCount, isComplete) {
                // The first other member brings a new version, so what is cached by it stays true.
                if roster.snapshot.byName.count == 1 { roster.silentAddresses = silent }
                return roster
            }
        }
    }

    private var silentAddresses: [String] {
        let readiness: Node.Readiness = source.readiness
        return mayResume || readiness.hasJoined ? [] : readiness.unreachedAddresses.sorted()
    }

    private func merge(unlessChangedSince changes: UInt64, _ isComplete: Bool) -> RosterSnapshot? {
        let snapshot = source.snapshot
        let version = self.version(snapshot.version, changes, isComplete)
        guard history.hasFormerMembers else {
            guard history.changeCount == changes else { return nil }
            return RosterSnapshot(snapshot, version: version, isComplete: isComplete)
        }
        if let known = merged.withLock(\.latest), known.snapshot.version == version { return known }
        let former = history.formerMembers
        guard history.changeCount == changes else { return nil }
        return merged.withLock {
            $0.merge(snapshot, former, changes: changes, version: version, isComplete: isComplete)
        }
    }

    /// The services of all members; throws while the node has not found its cluster.
    package func services() throws(Problem) -> ServiceCatalog {
        let catalog = servicesSoFar
        guard catalog.isComplete else { throw .membersNotKnown }
        return catalog
    }

    /// The services of the members that are known by now, computed once for each version.
    package var servicesSoFar: ServiceCatalog {
        // Other threads wait here: making the same catalogue beside this one would take as long.
        catalog.withLock { known in
            if let known, known.version == version { return known }
            // The records are read last, so they are at least as new as the version.
            let next = ServiceCatalog(soFar, records.contents, after: known)
            known = next
            return next
        }
    }

    /// The version of `soFar`, which costs less.
    package var version: UInt64 {
        let isComplete = isComplete
        return version(source.snapshotVersion, history.changeCount, isComplete)
    }

    /// Grows with each of its parts.
    private func version(_ table: UInt64, _ changes: UInt64, _ isComplete: Bool) -> UInt64 {
        table &+ changes &+ records.changeCount &- (isComplete ? 0 : 1)
    }

    /// Finds a member in any state; throws for an unknown name, with 503 before the join.
    package func member(named name: String) throws(Problem) -> Member {
        if let member = source.snapshot.member(named: name), member.isPresent { return member }
        return try soFar.member(named: name)
    }

    /// Whether a member of that name is known to be alive or suspect.
    package func isPresent(_ name: String) -> Bool {
        source.snapshot.member(named: name)?.isPresent ?? false
    }

    package var localName: String { source.snapshot.localName }

    /// Whether this is the node's own name; `==` would also take a name that only looks like it.
    package func isLocal(_ name: String) -> Bool {
        MemberName(name) == MemberName(localName)
    }

    /// This node as the other members see it.
    package var localMember: Member? {
        let snapshot = source.snapshot
        return snapshot.member(named: snapshot.localName)
    }

    /// Why nothing was sent to these names, which the node's table lacks.
    package func problem(withMissing names: [String]) -> Problem {
        let roster = soFar
        if let doubt = roster.doubt { return doubt }
        let unknown = names.filter { roster.snapshot.member(named: $0) == nil }
        return unknown.isEmpty ? .membersNotAlive(names) : .unknownMembers(unknown)
    }

    // MARK: Finding the cluster

    package var readiness: Node.Readiness { source.readiness }

    /// Whether the node takes requests: it has found its cluster, and is not leaving.
    package var isReady: Bool {
        let readiness: Node.Readiness = source.readiness
        return (mayResume ? !readiness.isKeptOut : readiness.isReady) && isComplete
    }

    /// Whether the node goes on with the cluster that it had before its restart.
    ///
    /// It may have reached no member since. It is then cut off, as it could have been before.
    package var hasResumed: Bool { mayResume && isComplete }

    /// Whether the node has found its cluster, and knows the fate of the members that it remembers.
    package var isComplete: Bool {
        guard source.isCurrent else { return false }
        if hasCompleted.load(ordering: .acquiring) { return true }
        let readiness = source.readiness
        guard mayComplete(readiness), readiness.hasJoined || search != .discovery else {
            return false
        }
        guard !readiness.isCheckingKeys else { return false }
        // The first node to answer may have just started too, and know no other member.
        guard !readiness.isDialling || mayResume && readiness.hasJoined else { return false }
        let snapshot = source.snapshot
        guard history.earlier.living.allSatisfy({ snapshot.member(named: $0) != nil }) else {
            return false
        }
        hasCompleted.store(true, ordering: .releasing)
        return true
    }

    /// Whether the node has joined, or has no address that it must reach.
    private func mayComplete(_ readiness: Node.Readiness) -> Bool {
        readiness.hasJoined || readiness.isFirst || !readiness.wantsToJoin && search != .joinOnce
    }

    /// Whether the list is complete after `searchTime`, even if no member has answered.
    ///
    /// Members that reject the node are not silent: they serve, and this node is set up wrongly.
    private var mayEndSearch: Bool {
        let readiness: Node.Readiness = source.readiness
        return mayComplete(readiness) || mayResume && !readiness.isRejected
    }

    /// Begins to wait for the expected members; both hooks run on the gossip thread.
    ///
    /// - `whenDead`: gets each member from before a restart that has not been heard of in time.
    /// - `whenComplete`: runs if the list has become complete because that time is over.
    package func start(
        whenDead: @escaping @Sendable (Member) -> Void,
        whenComplete: @escaping @Sendable () -> Void
    ) {
        hooks.withLock { $0 = Hooks(whenDead: whenDead, whenComplete: whenComplete) }
        source.expectBack(formerMembers.values.filter { $0.ending != .removed }.map(\.member))
        setTimeout()
    }

    /// Follows a new snapshot or readiness, on the gossip thread.
    package func nodeHasPublished() {
        if history.hasFormerMembers { history.removeMembers(returnedIn: source.snapshot) }
        setTimeout()
    }

    /// Sets the time limit for the expected members, once the node has come far enough.
    func setTimeout() {
        guard isSearching, startup.hasBegunJoin, mayEndSearch else { return }
        timeout.set(to: MonotonicClock.now + searchTime) { [weak self] in
            guard let self, mayEndSearch else { return }
            source.expectBack(history.unheardMembers)
            source.perform { [weak self] in self?.endSearch() }
        }
    }

    /// A member that is only awaited completes the list, and still needs its verdict.
    private var isSearching: Bool { !isComplete || history.hasUnheardMembers }

    private func endSearch() {
        guard isSearching, source.isCurrent, let hooks = hooks.withLock({ $0 }) else { return }
        history.declareUnheardMembersDead().forEach(hooks.whenDead)
        hasCompleted.store(true, ordering: .releasing)
        hooks.whenComplete()
    }
}

extension RosterSnapshot {
    /// Finds a member in any state; throws for an unknown name, with 503 before the join.
    func member(named name: String) throws(Problem) -> Member {
        if let member = snapshot.member(named: name) { return member }
        throw doubt ?? .noSuchMember(name, in: snapshot)
    }
}
