// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// Whether a change of keys is for all members.
struct KeyScopeOptions: ParsableArguments {
    @Flag(help: "Apply the change to all members, not only this node.")
    var all = false

    @Flag(help: "With --all, make the change even if it cuts off members.")
    var force = false

    func validate() throws {
        guard all || !force else { throw ValidationError("--force needs --all") }
    }
}

/// `pingctl keys rotate`: /keys?scope=cluster, step by step.
struct RotateKeysCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "rotate",
        abstract: "Replaces the keys of the whole cluster with a new one.",
        discussion: """
            pingctl generates a new key, installs it on all members, makes it the primary key, and \
            removes all other keys. Each step starts only when all members have finished the \
            previous one. If a member fails, pingctl reports it and exits with 2. All members can \
            still read each other's gossip, so you can run the command again later.

            Members that are dead or have left do not get the new key, and pingctl lists them. \
            Before you restart them, copy another member's keyring to them.

            Each pingd needs --data-dir or --keyring, so that the new key survives a restart. \
            Otherwise pingctl changes nothing, and exits with 1.

            In a Consul cluster, pingctl also changes nothing and exits with 1, because only \
            consul keyring updates the servers' WAN pool as well.

            EXAMPLES
              pingctl keys rotate
            """
    )

    @Flag(
        help:
            """
            In Consul, replace the keys of the LAN pool, even though the WAN pool keeps its old \
            ones.
            """
    )
    var lanOnly = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let before = try node.allKeys()
        guard before.body.complete else {
            _ = session.showRings(before)
            session.console.complain(
                "nothing was changed, because the keys of some members are unknown; see REMARK"
            )
            return .no
        }
        for sentence in before.body.undone ?? [] { session.console.complain(sentence) }
        guard before.body.undone == nil || lanOnly else {
            _ = session.showRings(before)
            session.console.complain("nothing was changed; to continue anyway, add --lan-only")
            return .no
        }
        let unsaved: [String] = before.body.members.filter { $0.saved == false }.map(\.name)
        guard unsaved.isEmpty else {
            session.console.complain(
                "nothing was changed, because these members would lose the new key at their next "
                    + "restart: \(unsaved.joined(separator: ", ")); give them a --data-dir or a "
                    + "--keyring"
            )
            return .no
        }
        session.warn(of: before.body)
        var rotation = KeyRotation(of: before.body, at: node, session)
        return try rotation.run() ? .done : .partly
    }
}

/// Replaces the keys of the members that were alive at its beginning, and shows each step.
private struct KeyRotation {
    /// If a ring has this many of its 16 keys, the rotation first removes the unused keys.
    private static let crowdedRing = 5

    /// The members and their keys before the first step.
    private let before: ClusterKeysBody
    private let node: NodeClient
    private let session: CommandContext
    private var table: Table
    private var isBegun = false

    init(of before: ClusterKeysBody, at node: NodeClient, _ session: CommandContext) {
        self.before = before
        self.node = node
        self.session = session
        table = Table(header: ["STEP", "KEY", "MEMBERS"], for: session.console)
        table.reserve([9, 16])
    }

    /// Returns false if it has stopped because of a member.
    mutating func run() throws(PingctlError) -> Bool {
        let rings = before.members.compactMap(\.keys)
        let former = Set(rings.joined().map(\.id))
        // Rotations that were interrupted have left these.
        let unused =
            rings.contains { $0.count >= Self.crowdedRing }
            ? former.subtracting(rings.joined().filter(\.primary).map(\.id)) : []
        guard try remove(unused) else { return false }
        let key = Upload.json(KeyFile.installation(ofKey: KeyFile.generated(bytes: 32)))
        let installed = try node.changeAllKeys(uploading: key)
        guard let id = installed.body.id else { return false }
        guard take(installed, "installed") else {
            // No member encrypts with the new key yet. If it stays, a later rotation removes it.
            _ = try? node.changeAllKeys(removing: id, isForced: true)
            return false
        }
        let used = try node.changeAllKeys(uploading: KeyFile.use(of: id))
        // From here on members encrypt with the new key, also if a step fails.
        defer { session.warn(of: used.body, after: before) }
        guard take(used, "used") else { return false }
        return try remove(former.subtracting(unused))
    }

    private mutating func remove(_ ids: Set<String>) throws(PingctlError) -> Bool {
        for id in ids.sorted() {
            guard take(try node.changeAllKeys(removing: id), "removed") else { return false }
        }
        return true
    }

    /// Shows one step; returns false if a member has not done it.
    private mutating func take(
        _ answer: NodeClient.DecodedReply<ClusterKeysBody>,
        _ step: String
    ) -> Bool {
        let body = answer.body
        let session = session
        // A node that has restarted meanwhile may know none of them, and call the step complete.
        let missing = Set(before.members.map(\.name)).subtracting(body.members.map(\.name))
        session.show(answer.bytes) {
            let done = body.members.count { $0.status == ClusterKeysBody.Status.done }
            let row: [Table.Cell] = [
                "\(step)", "\(body.id ?? "")", "\(done) of \(body.members.count + missing.count)",
            ]
            return isBegun ? table.continued([row]) : table.rendered([row])
        }
        isBegun = true
        guard !body.complete || !missing.isEmpty else { return true }
        for member in body.members where member.status != ClusterKeysBody.Status.done {
            session.console.complain("\(member.name): \(member.reason ?? member.status)")
        }
        for name in missing.sorted() {
            session.console.complain("\(name): The node does not see it alive any more.")
        }
        session.console.complain(
            "stopped here; the members can still read what the others send. Correct this, and run "
                + "pingctl keys rotate again"
        )
        return false
    }
}

extension NodeClient {
    /// The longest time that a node gives its members to answer.
    private static let longestTimeout = Duration.seconds(60)

    /// Asks which member has which keys.
    func allKeys() throws(PingctlError) -> DecodedReply<ClusterKeysBody> { try askAll() }

    /// Installs or uses a key on all members.
    func changeAllKeys(
        uploading upload: Upload,
        _ scope: KeyScopeOptions? = nil
    ) throws(PingctlError) -> DecodedReply<ClusterKeysBody> {
        try askAll(uploading: upload, isForced: scope?.force ?? false)
    }

    /// Removes a key from all members.
    func changeAllKeys(
        removing id: String,
        isForced: Bool = false
    ) throws(PingctlError) -> DecodedReply<ClusterKeysBody> {
        try askAll(method: "DELETE", id: id, isForced: isForced)
    }

    private func askAll(
        method: String? = nil,
        id: String? = nil,
        uploading upload: Upload? = nil,
        isForced: Bool = false
    ) throws(PingctlError) -> DecodedReply<ClusterKeysBody> {
        let memberTimeout = min(timeout, Self.longestTimeout)
        let query = QueryText([
            "id": id, "scope": "cluster", "force": isForced ? "true" : nil,
            "timeout": memberTimeout.text,
        ])
        // The node asks its members twice.
        return try ask(
            "/keys" + query.text,
            method: method,
            uploading: upload,
            for: ClusterKeysBody.self,
            waiting: memberTimeout + Self.grace * 2
        )
    }
}

extension CommandContext {
    /// Shows which member has which keys.
    func showRings(_ answer: NodeClient.DecodedReply<ClusterKeysBody>) -> ExitStatus {
        show(answer.bytes, listing: "members") {
            console.table(
                ["MEMBER", "ENCRYPTS WITH", "ALSO HAS", "REMARK"],
                answer.body.members.map { member in
                    let keys = member.keys ?? []
                    let others = keys.filter { !$0.primary }.map(\.id)
                    return [
                        "\(member.name)", "\(keys.first { $0.primary }?.id ?? "")",
                        "\(others.joined(separator: ","))",
                        Table.Cell(member.reason ?? "", colour: member.colour),
                    ]
                }
            )
        }
        return answer.body.exitStatus
    }

    /// Shows what the members have made of a change, and what may cut one off later.
    func showChanged(_ answer: NodeClient.DecodedReply<ClusterKeysBody>) -> ExitStatus {
        show(answer.bytes, listing: "members") {
            console.table(
                ["MEMBER", "STATUS", "REMARK"],
                answer.body.members.map { member in
                    [
                        "\(member.name)", Table.Cell(member.status, colour: member.colour),
                        "\(member.reason ?? "")",
                    ]
                }
            )
        }
        warn(of: answer.body)
        return answer.body.exitStatus
    }

    /// Says what a change of all members' keys will not change, before it begins.
    func announceKeyChange(at node: NodeClient) throws(PingctlError) {
        for sentence in try node.allKeys().body.undone ?? [] { console.complain(sentence) }
    }

    /// Names the members that come back with their former keys, unless `earlier` has named them.
    func warn(of body: ClusterKeysBody, after earlier: ClusterKeysBody? = nil) {
        let said: [String] = earlier.map(Self.warnings) ?? []
        for sentence in Self.warnings(of: body) where !said.contains(sentence) {
            console.complain(sentence)
        }
    }

    private static func warnings(of body: ClusterKeysBody) -> [String] {
        var sentences: [String] = []
        let unsaved = body.members.filter { $0.saved == false }.map(\.name)
        if !unsaved.isEmpty {
            sentences.append(
                "these members lose the change when they restart, because they have no file for "
                    + "their keys (pingd --data-dir): \(unsaved.joined(separator: ", "))"
            )
        }
        let untold = body.members.filter { member in
            member.saved == nil && member.status == ClusterKeysBody.Status.done
        }
        if !untold.isEmpty {
            sentences.append(
                "these members do not say whether they keep the change when they restart; a Consul "
                    + "agent keeps it by default, a Serf agent only with -keyring-file: "
                    + untold.map(\.name).joined(separator: ", ")
            )
        }
        for (names, words) in [(body.dead, "dead"), (body.left, "stopped")]
        where !names.isEmpty {
            sentences.append(
                "these \(words) members still have their old keys; copy the keyring of another "
                    + "member to them before they start again: \(names.joined(separator: ", "))"
            )
        }
        return sentences
    }
}

extension ClusterKeysBody {
    fileprivate var exitStatus: ExitStatus {
        guard !complete else { return .done }
        return members.contains { $0.status == Status.done } ? .partly : .no
    }
}

extension ClusterKeysBody.Member {
    fileprivate var colour: Table.Colour {
        switch status {
        case ClusterKeysBody.Status.done: .green
        case ClusterKeysBody.Status.failed: .red
        default: .yellow
        }
    }
}
