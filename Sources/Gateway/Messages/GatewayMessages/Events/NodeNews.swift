// SPDX-License-Identifier: Apache-2.0

import Memberlist
import MessageBuffers

/// Converts what the node reports into the types that `Feed` keeps.
extension InboxMessage {
    init(_ received: ReceivedMessage, atUnixMilliseconds now: Int64) {
        self.init(
            receivedAtUnixMilliseconds: now,
            sender: received.sender,
            carrier: MessageCarrier(received.path),
            payload: received.payload,
            topic: received.topic?.name
        )
    }
}

extension MessageCarrier {
    fileprivate init(_ path: MessagePath) {
        self =
            switch path {
            case .stream: .stream
            case .lane: .lane
            case .packet: .packet
            case .local: .local
            }
    }
}

extension EventType {
    /// `nil` for a conflict of names, which changes no member.
    init?(_ event: MemberEvent) {
        switch event {
        case .joined: self = .memberJoin
        case .updated: self = .memberUpdate
        case .suspected: self = .memberSuspect
        case .recovered: self = .memberAlive
        case .died: self = .memberDead
        case .left: self = .memberLeave
        case .conflict: return nil
        }
    }
}
