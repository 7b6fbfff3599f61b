// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
import HTTP1
package import HTTPServer
package import Memberlist
package import Serf

/// Lets other members list and change this node's keyring: by Serf's queries
/// (docs/internals/serf-protocol.md §15), and by calls over lanes
/// (docs/internals/lane-protocol.md §8).
///
/// Every member may do so, since each has the keys: `--http-allow` is for clients of the API. A
/// node that refused would be cut off by the next change.
package final class ClusterKeys: NodeFeature {
    private let access: NodeAccess
    package let editor: KeyringEditor
    let envelope: GossipEnvelope
    let file: @Sendable () -> String?

    /// - `save`: writes the keys to the file of the keyring, if there is one.
    /// - `file`: returns the path from which `pingctl invite` reads the key.
    package init(
        access: NodeAccess,
        _ envelope: GossipEnvelope,
        save: (@Sendable ([[UInt8]]) -> String?)?,
        file: @escaping @Sendable () -> String?
    ) {
        self.access = access
        self.envelope = envelope
        self.file = file
        editor = KeyringEditor(access: access, save: save)
    }

    package func add(to router: inout Router) {
        KeysRoute(self, access: access).add(to: &router)
    }

    package func add(to methods: inout PeerMethods) {
        methods.on(.keys, answer)
    }

    /// Carries out what a query of Serf asks for, and answers it; call this on the gossip thread.
    package func take(_ operation: KeyOperation, _ key: [UInt8], for query: QueryKey) {
        editor.perform(operation, key) { [node = access.node] response in
            Task {
                // The asker may have stopped waiting.
                _ = await node.withSerf { serf, now throws(SerfRefusal) in
                    ((), try serf.answerKeys(query, response, at: now))
                }
            }
        }
    }

    /// Answers the call of another member with the response of `/keys`.
    package func answer(_ body: [UInt8], _: CallRequest) async -> [UInt8] {
        do throws(Problem) {
            let ring = try await editor.performAsMember(try KeyringChange(call: body))
            return RemoteAnswer(Response(json: ring)).bytes
        } catch {
            return RemoteAnswer(error.response).bytes
        }
    }
}
