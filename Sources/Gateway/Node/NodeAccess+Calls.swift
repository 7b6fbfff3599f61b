// SPDX-License-Identifier: Apache-2.0

import Memberlist

/// Calls of one method of many members.
extension NodeAccess {
    /// Members that are called at the same time.
    private static let callsAtOnce = 64

    /// Calls a method of each member, and returns how the calls ended, by the members' names.
    ///
    /// `timeout` is the time for all calls together.
    func callEach(
        of members: [String],
        _ method: String,
        body: [UInt8],
        replyLimit limit: Int,
        within timeout: Duration
    ) async -> [String: CallOrder.Outcome] {
        let (end, start) = (ContinuousClock.now + timeout, call)
        return await withTaskGroup(of: (String, CallOrder.Outcome).self) { group in
            var outcomes: [String: CallOrder.Outcome] = [:]
            for (index, member) in members.enumerated() {
                if index >= Self.callsAtOnce, let (name, outcome) = await group.next() {
                    outcomes[name] = outcome
                }
                group.addTask {
                    let left = max(.milliseconds(1), end - .now)
                    let order = CallOrder(member, method, body: body, timeout: left)
                    return (member, await order.reply(atMost: limit, by: start))
                }
            }
            for await (name, outcome) in group { outcomes[name] = outcome }
            return outcomes
        }
    }
}
