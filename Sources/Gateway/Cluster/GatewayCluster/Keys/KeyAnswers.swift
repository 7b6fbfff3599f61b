// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import JSONText
import Memberlist
import Serf

/// What a member has made of an order about its keyring.
enum KeyAnswer: Equatable, Sendable {
    /// The member has done it. `ring` is what it has told of its keys, the primary first.
    case done(ring: [KeysBody.Key]? = nil, isSaved: Bool? = nil, remark: String? = nil)
    /// The member has not done it; a sentence says why.
    case failed(String)
    /// No answer has come in time. The member may have done it.
    case silent
    /// The member cannot be asked; a sentence says why.
    case unable(String)

    /// The keys that the member is known to have.
    var ring: [KeysBody.Key]? {
        if case .done(let ring, _, _) = self { ring } else { nil }
    }

    /// Whether the member has its keys after a restart; `nil` if it has not told.
    var isSaved: Bool? {
        if case .done(_, let isSaved, _) = self { isSaved } else { nil }
    }
}

/// The answers of all live members to one order about their keyrings.
struct KeyAnswers: Equatable, Sendable {
    /// By the members' names.
    var members: [String: KeyAnswer] = [:]
    /// Keys by their names, as far as members have told them.
    var keys: [String: [UInt8]] = [:]

    /// Refuses a change of a key that no member has; and unless it `isForced`, one that would cut
    /// members off.
    func check(_ change: KeyringChange, isForced: Bool) throws(Problem) {
        guard let id = change.id else { return }
        if case .install = change { return }
        let rings = members.compactMapValues(\.ring)
        guard rings.values.contains(where: { $0.contains { $0.id == id } }) else {
            throw .keyOfNobody(id)
        }
        guard !isForced else { return }
        let concerned = rings.filter { _, ring in
            if case .use = change { return !ring.contains { $0.id == id } }
            return ring.contains { $0.id == id && $0.primary }
        }
        let unheard = members.keys.filter { rings[$0] == nil }
        guard !concerned.isEmpty || !unheard.isEmpty else { return }
        throw .wouldCutOff(change, concerned.keys.sorted(), unheard: unheard.sorted())
    }

    /// Adds whether members keep their keys over a restart, by the members' names.
    mutating func note(_ saving: [String: Bool]) {
        for (name, isSaved) in saving {
            guard case .done(let ring, _, let remark)? = members[name] else { continue }
            members[name] = .done(ring: ring, isSaved: isSaved, remark: remark)
        }
    }

    /// The answer to the client; `snapshot` is the roster, which tells who is away.
    func body(for change: KeyringChange, in snapshot: MemberSnapshot) -> ClusterKeysBody {
        let entries = members.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
            .map { ClusterKeysBody.Member($0.key, $0.value) }
        var body = ClusterKeysBody(
            id: change.id,
            complete: entries.allSatisfy { $0.status == ClusterKeysBody.Status.done },
            members: entries,
            dead: snapshot.members.filter { $0.state == .dead }.map(\.name),
            left: snapshot.members.filter { $0.state == .left }.map(\.name)
        )
        body.undone = snapshot.undoneByKeyChange
        return body
    }
}

extension ClusterKeysBody.Member {
    fileprivate init(_ name: String, _ answer: KeyAnswer) {
        self.init(name: name, status: ClusterKeysBody.Status.done)
        switch answer {
        case .done(let ring, let isSaved, let remark):
            keys = ring
            saved = isSaved
            reason = remark
        case .failed(let sentence): (status, reason) = (ClusterKeysBody.Status.failed, sentence)
        case .silent:
            status = ClusterKeysBody.Status.silent
            reason = "It did not respond in time."
        case .unable(let sentence): (status, reason) = (ClusterKeysBody.Status.unable, sentence)
        }
    }
}

// MARK: - Of Serf's queries

extension KeyAnswers {
    /// Takes a member's answer to a query about keys.
    mutating func add(_ payload: [UInt8], of member: String, isList: Bool) {
        guard let response = KeyResponse(payload: payload) else {
            members[member] = .failed("Its response cannot be read.")
            return
        }
        guard response.succeeded else {
            members[member] = .failed(response.message.asSentence)
            return
        }
        let ring = response.keys.prefix(Self.keyLimit).compactMap(Base64.decode)
        var keys = [KeysBody.Key](ring: ring)
        // Serf names the primary key since 0.9.4; earlier agents list it first.
        if !response.primaryKey.isEmpty {
            let primary = Base64.decode(response.primaryKey).map(Node.keyID)
            for index in keys.indices { keys[index].primary = keys[index].id == primary }
        }
        for (key, secret) in zip(keys, ring) { self.keys[key.id] = secret }
        members[member] = .done(
            ring: isList ? keys : nil,
            remark: response.message.isEmpty ? nil : response.message.asSentence
        )
    }

    /// Keys of one member that are read; a packet has room for fewer.
    private static let keyLimit = 64
}

extension String {
    /// A phrase of Serf as a sentence; it comes from another member, so its length is limited.
    fileprivate var asSentence: String {
        let text = String(prefix(256))
        guard let first = text.first else { return "It gave no reason." }
        return first.uppercased() + text.dropFirst() + (text.hasSuffix(".") ? "" : ".")
    }
}

// MARK: - Of calls

extension KeyAnswer {
    /// Reads what a call of `pingd.keys` came to.
    init(_ result: CallResult) {
        switch result {
        case .success(let bytes): self = Self(reply: bytes)
        case .failure(.busy): self = .failed("It has too many calls at the moment.")
        case .failure(.notCapable): self = .unable("It does not run pingd, or has --no-lanes.")
        case .failure(.unknownMethod), .failure(.failed), .failure(.tooLarge): self = .notServed
        case .failure: self = .silent
        }
    }

    private static let notServed = KeyAnswer.unable("It does not let other nodes change its keys.")

    private init(reply bytes: [UInt8]) {
        guard let answer = RemoteAnswer(bytes) else {
            self = .notServed
            return
        }
        if answer.status == .ok, let body = try? KeysBody(json: answer.body) {
            self = .done(ring: body.keys, isSaved: body.saved)
        } else if let problem = try? ProblemBody(json: answer.body) {
            self = .failed(problem.detail)
        } else {
            self = .notServed
        }
    }
}
