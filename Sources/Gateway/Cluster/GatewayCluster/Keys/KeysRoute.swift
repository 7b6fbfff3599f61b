// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
package import HTTPServer

/// `/keys`: the gossip keyring of this node, or with `scope=cluster` those of all members.
///
/// The names of the keys do not reveal the keys.
package struct KeysRoute: Sendable {
    /// How long this node may take to write its keyring.
    private static let ownTimeout: Duration = .seconds(10)

    private let editor: KeyringEditor
    private let cluster: ClusterKeyrings
    private let file: @Sendable () -> String?

    package init(_ keys: ClusterKeys, access: NodeAccess) {
        editor = keys.editor
        cluster = ClusterKeyrings(access: access, editor: keys.editor, envelope: keys.envelope)
        file = keys.file
    }

    package func add(to router: inout Router) {
        router.on(.get, "/keys", for: .operate, handle: list)
        router.on(.post, "/keys", for: .operate, handle: change)
        router.on(.delete, "/keys", for: .operate, handle: remove)
    }

    private func list(_ request: Request) throws(Problem) -> Handling {
        perform(.list, in: try KeysScope(request.query))
    }

    private func change(_ request: Request) throws(Problem) -> Handling {
        let scope = try KeysScope(request.query)
        try request.requireJSON()
        return perform(try KeyringChange(json: request.body), in: scope)
    }

    private func remove(_ request: Request) throws(Problem) -> Handling {
        let scope = try KeysScope(request.query, beside: "id")
        guard let id = try request.query.single("id") else {
            throw .invalidRequest(
                field: "id",
                reason: "The parameter id is missing; write DELETE /keys?id=…. GET /keys lists the "
                    + "ids."
            )
        }
        return perform(.remove(id: id), in: scope)
    }

    private func perform(_ change: KeyringChange, in scope: KeysScope) -> Handling {
        guard case .cluster(let isForced, let timeout) = scope else {
            return .task(Deadline(Self.ownTimeout, or: .nodeUnresponsive)) {
                () async throws(Problem) in
                var ring: KeysBody = try await editor.perform(change)
                ring.file = file()
                return Response(json: ring)
            }
        }
        // The members are asked twice.
        let deadline = Deadline(timeout * 2 + Self.ownTimeout, or: .nodeUnresponsive)
        return .task(deadline) { () async throws(Problem) in
            Response(json: try await cluster.perform(change, isForced: isForced, within: timeout))
        }
    }
}

/// Whose keyrings a request to `/keys` is about.
enum KeysScope: Equatable {
    /// Those of this node.
    case node
    /// Those of all members. Each of them has the time `timeout` to answer.
    case cluster(isForced: Bool, timeout: Duration)

    /// Reads `scope` and what goes with it; `other` is a further parameter of the request.
    init(_ query: Query, beside other: String? = nil) throws(Problem) {
        let known = (other.map { [$0] } ?? []) + ["scope", "force", "timeout"]
        let scope = try query.single("scope")
        guard scope == "cluster" else {
            guard scope == nil || scope == "node" else {
                throw .invalidRequest(field: "scope", reason: "scope must be node or cluster.")
            }
            for pair in query.pairs where pair.name != "scope" && pair.name != other {
                guard pair.name == "force" || pair.name == "timeout" else {
                    throw .unknownParameter(pair.name, known: known)
                }
                throw .invalidRequest(
                    field: pair.name,
                    reason: "\(pair.name) works only for all members; add scope=cluster."
                )
            }
            self = .node
            return
        }
        for pair in query.pairs where !known.contains(pair.name) {
            throw .unknownParameter(pair.name, known: known)
        }
        let isForced: Bool = try query.flag("force") ?? false
        let timeout = try query.single("timeout")
        self = .cluster(
            isForced: isForced,
            timeout: try timeout.map(Duration.timeout) ?? .seconds(10)
        )
    }
}
