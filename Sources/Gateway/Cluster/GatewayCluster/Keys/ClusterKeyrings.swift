// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import Memberlist
import Serf
import Wire

/// Lists and changes the keyrings of all members from this node.
///
/// A member of an encrypted Serf cluster asks by Serf's queries, every other node by calls over
/// lanes. Queries carry the keys themselves, so they must not travel in open gossip.
struct ClusterKeyrings: Sendable {
    /// The longest wait for the members of a Serf cluster to say whether they store their keys.
    private static let savingTimeout = Duration.seconds(3)
    /// Bytes of the names in a query; if more members are silent, all are asked again.
    private static let filterBytes = 512

    let access: NodeAccess
    /// Changes this node's own ring.
    let editor: KeyringEditor
    let envelope: GossipEnvelope

    private var usesQueries: Bool {
        access.node.speaksSerf && envelope.encrypts && envelope.verifies
    }

    /// Asks the members for their rings, and unless `isForced` refuses a change that would cut one
    /// of them off; then has all of them make the change.
    ///
    /// The members have the time `timeout` to answer, each of the two times.
    func perform(
        _ change: KeyringChange,
        isForced: Bool,
        within timeout: Duration
    ) async throws(Problem) -> ClusterKeysBody {
        // Without keys of its own the node must not ask: nothing would be encrypted.
        _ = try await editor.perform(.list)
        let snapshot: MemberSnapshot = try keyHolders()
        var rings = try await ask(.list, in: snapshot, within: timeout)
        let saving = await membersThatSave(rings, in: snapshot, within: timeout)
        rings.note(saving)
        guard change != .list else { return rings.body(for: .list, in: snapshot) }
        try rings.check(change, isForced: isForced)
        var answers = try await ask(change, in: snapshot, knowing: rings, within: timeout)
        answers.note(saving)
        return answers.body(for: change, in: snapshot)
    }

    /// The members that need the keys: in open gossip, only those with lanes.
    private func keyHolders() throws(Problem) -> MemberSnapshot {
        let all: MemberSnapshot = try access.roster.complete()
        guard !envelope.encrypts, !envelope.verifies else { return all }
        let members: [Member] = all.members.filter { $0.hasLanes || all.isLocal($0) }
        return MemberSnapshot(version: all.version, localName: all.localName, members: members)
    }

    private func ask(
        _ change: KeyringChange,
        in snapshot: MemberSnapshot,
        knowing rings: KeyAnswers = KeyAnswers(),
        within timeout: Duration
    ) async throws(Problem) -> KeyAnswers {
        var answers: KeyAnswers
        if !usesQueries {
            // Only members that have told their rings get a change, so that a new key reaches no
            // program that does not manage keys.
            let members = snapshot.otherLiveMembers.filter { name in
                change == .list || rings.members[name]?.ring != nil
            }
            answers = rings
            answers.members.merge(await call(change, of: members, within: timeout)) { $1 }
        } else {
            answers = try await query(change, knowing: rings, within: timeout)
        }
        // If this node stops meanwhile, the answers end without those of the other members.
        for member in snapshot.members where member.isPresent {
            if answers.members[member.name] == nil { answers.members[member.name] = .silent }
        }
        return answers
    }

    // MARK: Serf

    private func query(
        _ change: KeyringChange,
        knowing rings: KeyAnswers,
        within timeout: Duration
    ) async throws(Problem) -> KeyAnswers {
        let operation = KeyOperation(change)
        var question = Question(operation, key: try Self.key(of: change, knowing: rings))
        question.timeout = timeout / 2
        var answers = KeyAnswers()
        let silent = try await collect(question, isList: operation == .list, in: &answers)
        guard !silent.isEmpty else { return answers }
        // Gossip misses a member now and then, and each of these operations may be repeated.
        if silent.reduce(0, { $0 + $1.utf8.count + 3 }) <= Self.filterBytes {
            question.filters = [.names(silent.map { MemberName($0) })]
        }
        _ = try await collect(question, isList: operation == .list, in: &answers)
        return answers
    }

    /// Adds the answers to one query, and returns the members that gave none.
    private func collect(
        _ question: Question,
        isList: Bool,
        in answers: inout KeyAnswers
    ) async throws(Problem) -> [String] {
        let replies: AsyncStream<SerfReply>
        switch await access.node.ask(question) {
        case nil: return []
        case .failure?: throw .tooManyKeyChanges
        case .success(let stream)?: replies = stream
        }
        for await reply in replies {
            switch reply {
            case .answered(let member, let payload):
                answers.add(payload, of: member, isList: isList)
            case .ended(let silent):
                for name in silent where answers.members[name] == nil {
                    answers.members[name] = .silent
                }
                return silent
            }
        }
        return []
    }

    /// Asks the pingd nodes of a Serf cluster whether they keep their keys over a restart.
    ///
    /// Serf's answer does not say so: a member without a file for its keys reports success too.
    private func membersThatSave(
        _ rings: KeyAnswers,
        in snapshot: MemberSnapshot,
        within timeout: Duration
    ) async -> [String: Bool] {
        guard usesQueries else { return [:] }
        let nodes = snapshot.otherLiveMembers.filter { name in
            rings.members[name]?.ring != nil && snapshot.member(named: name)?.hasLanes == true
        }
        let answers = await call(.list, of: nodes, within: min(timeout, Self.savingTimeout))
        return answers.compactMapValues(\.isSaved)
    }

    /// Serf's queries carry the key itself, not its name.
    private static func key(
        of change: KeyringChange,
        knowing rings: KeyAnswers
    ) throws(Problem) -> [UInt8] {
        switch change {
        case .list: return []
        case .install(let key): return key
        case .use(let id), .remove(let id):
            guard let key = rings.keys[id] else { throw .keyOfNobody(id) }
            return key
        }
    }

    // MARK: Lanes

    /// Has other members, and then this node, make a change.
    private func call(
        _ change: KeyringChange,
        of members: [String],
        within timeout: Duration
    ) async -> [String: KeyAnswer] {
        var answers = await access.callEach(.keys, of: members, body: change.call, within: timeout)
            .mapValues { KeyAnswer($0) }
        // This node comes last: the others understand the former key until then.
        do throws(Problem) {
            let ring = try await editor.performAsMember(change)
            answers[access.roster.localName] = .done(ring: ring.keys, isSaved: ring.saved)
        } catch {
            answers[access.roster.localName] = .failed(error.body.detail)
        }
        return answers
    }
}

extension KeyOperation {
    fileprivate init(_ change: KeyringChange) {
        self =
            switch change {
            case .list: .list
            case .install: .install
            case .use: .use
            case .remove: .remove
            }
    }
}
