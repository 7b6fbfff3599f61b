// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import JSONText
import Journal
import Memberlist
import TextForms

/// Asks the other members what waits for one member in their outboxes, for `ForgetRoute`.
struct OutboxInquiry: Sendable {
    /// For each node that has such messages: what `forget` cancels there, and how many it keeps.
    var waiting: [String: (cancelled: Amount, kept: Int)] = [:]
    /// The nodes that may have an outbox, and have not told of it; sorted by name.
    private(set) var notKnown: [String] = []

    init(
        about name: String,
        of snapshot: MemberSnapshot,
        _ access: NodeAccess,
        within time: Duration
    )
        async
    {
        let target = Array("/outbox?to=\(PercentEncoding.encode(name))".utf8)
        let others = snapshot.otherLiveMembers
        let replies = await access.callEach(.read, of: others, body: target, within: time)
        for (node, reply) in replies {
            switch reply {
            case .success(let bytes): read(RemoteAnswer(bytes)?.response, of: node)
            // The member is no pingd, or one whose `forget` cancels nothing.
            case .failure(.unknownMethod), .failure(.notCapable): break
            case .failure: notKnown.append(node)
            }
        }
        notKnown.sort()
    }

    private mutating func read(_ response: Response?, of node: String) {
        func number(_ name: String) -> Int? {
            // No outbox is that large, and so the differences cannot overflow.
            response?.body.member(name, { $0.plainUnsigned() }).map { Int(min($0, 1 << 48)) }
        }
        guard let messages = number("messages"), let bytes = number("bytes") else {
            let code = response?.body.member("code") { try? $0.string() }
            if code != "no-journal", code != "not-found" { notKnown.append(node) }
            return
        }
        guard messages > 0 else { return }
        let kept = Amount(messages: number("following") ?? 0, bytes: number("followingBytes") ?? 0)
        let cancelled = Amount.max(.zero, Amount(messages: messages, bytes: bytes) - kept)
        waiting[node] = (cancelled, kept.messages)
    }
}
