// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import JSONText
import Memberlist

/// Finds a JSON request to `POST /send` that was posted as bytes.
///
/// Clients such as aiohttp label encoded JSON `application/octet-stream` by themselves. Without a
/// parameter, the whole request with its `to` would be the payload for every member.
enum MislabelledRequest {
    /// Refuses bytes that are a valid request whose `to` finds a member, in any state.
    static func refuse(_ bytes: [UInt8], by access: NodeAccess) throws(Problem) {
        guard hasFieldsOfRequest(bytes), let request = try? SendRequest(json: bytes),
            findsMember(request.recipients, by: access)
        else { return }
        throw .invalidRequest(
            field: "to",
            reason: "The body is a JSON request with recipients, but as application/octet-stream "
                + "it would go to every member; send it with Content-Type: application/json, or "
                + "add ?reliable=true to send these bytes to all."
        )
    }

    /// Whether the bytes begin with an object that has `to`, and no unknown field before it.
    ///
    /// Other payloads end this look at their first byte or field, and no value is copied.
    private static func hasFieldsOfRequest(_ bytes: [UInt8]) -> Bool {
        var reader = JSONReader(bytes, maximumDepth: JSONBodyReader.maximumDepth)
        do {
            reader.restart(in: try BodyText.json(in: bytes.indices, of: bytes))
            try reader.enterObject()
            while let name = try reader.nextKey(), SendRequest.fieldNames.contains(name) {
                if name == "to" { return true }
                try reader.skip()
            }
            return false
        } catch {
            return false
        }
    }

    private static func findsMember(_ recipients: SendRecipients, by access: NodeAccess) -> Bool {
        guard case .named(let names)? = try? recipients.members(by: access) else { return false }
        let snapshot: MemberSnapshot = access.roster.soFar.snapshot
        return names.contains { snapshot.member(named: $0) != nil }
    }
}
