// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import JSONText
import Memberlist

/// Writes the change of a member for the log of events.
extension MemberEvent {
    /// - `address`: where the API server of this node listens.
    func data(isSelf: Bool, at now: Int64, address: String?) -> [UInt8] {
        var json = JSONWriter(capacity: 512)
        json.openObject()
        json.member("at", Timestamp.rfc3339(unixMilliseconds: now))
        json.key("member")
        MemberWriter(localHTTP: address).write(member, isSelf: isSelf, to: &json)
        json.closeObject()
        return json.bytes
    }
}
