// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Memberlist
import Messaging
import Serf

/// Lets other members list and change this node's keyring: by Serf's queries
/// (docs/serf-protocol.md §15), and by calls over lanes (docs/lane-protocol.md §8).
///
/// Every member may do so, since each has the keys: `--http-allow` is for clients of the API. A
/// node that refused would be cut off by the next change.
final class ClusterKeys: Sendable {

    private let access: NodeAccess
    let editor: KeyringEditor

    /// `save` writes the keys to the file of the keyring, if there is one.
    init(access: NodeAccess, save: (@Sendable ([[UInt8]]) -> String?)?) {
        self.access = access
        editor = KeyringEditor(access: access, save: save)
    }

    /// Carries out what a query of Serf wants, and answers it; for `SerfLink.serve`.
    func handle(_ request: SerfLink.Request) {
        guard case .keys(let operation, let key, let query) = request, let serf = access.serf
        else { return }
        editor.perform(operation, key) { response in
            Task {
                _ = await serf { participant, now in
                    // The asker may have stopped waiting.
                    (try? participant.answerKeys(query, response, at: now)) ?? []
                }
            }
        }
    }

    /// Has the node answer the calls of other members with the response of `/keys`.
    func answerCalls() {
        access.answer(.keys) { [editor] body, _ in
            let response: Response
            do throws(Problem) {
                let change = try KeyringChange(call: body)
                response = Response(json: try await editor.performAsMember(change))
            } catch {
                response = error.response
            }
            return RemoteAnswer(response).bytes
        }
    }
}
