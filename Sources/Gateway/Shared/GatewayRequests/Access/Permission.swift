// SPDX-License-Identifier: Apache-2.0

import HTTPServer

/// What clients may do, by the names in `--http-allow` and in a token's file.
package enum Permission: String, CaseIterable, Sendable {
    /// See members, messages, events and counts.
    case read
    /// Send messages to other members.
    case send
    /// Change the node: join, leave, tags, keys.
    case operate

    /// What a route requires; `nil` when everybody may use it.
    init?(_ group: RouteGroup) {
        switch group {
        case .open: return nil
        case .status, .read: self = .read
        case .send: self = .send
        case .operate: self = .operate
        }
    }

    /// The routes that need this permission.
    var group: RouteGroup {
        switch self {
        case .read: .read
        case .send: .send
        case .operate: .operate
        }
    }
}
