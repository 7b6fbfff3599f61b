// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Finds where the newest messages of an inbox begin; the API lists the oldest first.
struct NewestMessages {
    /// How many messages are searched first with a filter; each further search takes more.
    private static let firstSpan: UInt64 = 1_000
    private static let growth: UInt64 = 8

    let client: NodeClient
    let filter: MessageFilter

    /// Returns the number after which the newest `count` messages come.
    func start(count: Int) throws(PingctlError) -> UInt64 {
        // No message has this number, so the answer is empty and tells the next one.
        let next = try page(after: .max).next
        guard filter.key != nil || !filter.topics.isEmpty else {
            return Self.number(UInt64(count), before: next)
        }
        var span = Self.firstSpan
        while true {
            let start = Self.number(span, before: next)
            let found = try search(from: start)
            if found.numbers.count >= count || start < found.oldest {
                return found.numbers.suffix(count).first.map { $0 - 1 } ?? start
            }
            span *= Self.growth
        }
    }

    /// The number that lies one before the last `count` messages; 0 stands for all.
    private static func number(_ count: UInt64, before next: UInt64) -> UInt64 {
        next > count ? next - 1 - count : 0
    }

    private func search(
        from start: UInt64
    ) throws(PingctlError) -> (numbers: [UInt64], oldest: UInt64) {
        var page = try page(after: start)
        // Later pages come from memory, which may hold fewer messages than the journal.
        let oldest = page.oldest
        var numbers = [] as [UInt64]
        var place = start
        while page.next > place + 1 {
            numbers += page.messages.map(\.seq)
            place = page.next - 1
            page = try self.page(after: place)
        }
        return (numbers, oldest)
    }

    private func page(after place: UInt64) throws(PingctlError) -> MessagesBody {
        let target = filter.target(after: place, limit: InboxReader.pageLimit)
        return try client.ask(target, for: MessagesBody.self).body
    }
}

/// Which messages of an inbox are wanted.
struct MessageFilter {
    /// Only messages of the ping/pong game with this key.
    let key: String?
    /// Only messages with one of these topics, unless it is empty.
    let topics: [String]
    /// True if reading does not mark messages as read.
    var isPeeking: Bool

    /// The target of a request for one page.
    func target(after place: UInt64?, limit: Int, wait: Duration? = nil) -> String {
        var query = QueryText([
            "after": place.map { "\($0)" }, "limit": "\(limit)", "key": key, "wait": wait?.text,
            "peek": isPeeking ? "true" : nil,
        ])
        for topic in topics { query.append("topic", topic) }
        return "/messages" + query.text
    }
}
