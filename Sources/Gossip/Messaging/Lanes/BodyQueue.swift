// SPDX-License-Identifier: Apache-2.0

import DequeModule

/// The bodies that wait for room on a lane.
///
/// Shares take turns, and so do the bodies of one share. So a page of one service does not wait
/// behind a thousand downloads of another.
struct BodyQueue: Equatable, Sendable {
    private var turns: Deque<String?> = []
    private var calls: [String?: Deque<LaneCallID>] = [:]

    var isEmpty: Bool { turns.isEmpty }

    mutating func append(_ call: LaneCallID, of share: String?) {
        if calls[share] == nil { turns.append(share) }
        calls[share, default: []].append(call)
    }

    mutating func popFirst() -> LaneCallID? {
        guard let share = turns.popFirst() else { return nil }
        let call: LaneCallID? = calls[share]?.popFirst()
        if calls[share]?.isEmpty == true { calls[share] = nil } else { turns.append(share) }
        return call
    }
}
