// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// Finds where the newest messages of an inbox begin; the API lists the oldest first.
struct NewestMessages {
    /// How many messages are searched first with a filter; each further search takes more.
    private static let firstSpan: UInt64 = 1_000
    private static let growth: UInt64 = 8

    let client: GatewayClient
    /// The parameters of every request.
    let query: QueryText
    /// Whether they choose some of the messages, by a key or by topics.
    let isFiltered: Bool

    /// Returns the number after which the newest `count` messages come.
    func start(count: Int, before next: UInt64) throws(PingctlError) -> UInt64 {
        guard isFiltered else { return Self.number(UInt64(count), before: next) }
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
        var (numbers, place) = ([] as [UInt64], start)
        while page.next > place + 1 {
            numbers += page.messages.map(\.seq)
            place = page.next - 1
            page = try self.page(after: place)
        }
        return (numbers, oldest)
    }

    private func page(after place: UInt64) throws(PingctlError) -> MessagesBody {
        var query = query
        query.append("after", "\(place)")
        query.append("limit", "\(InboxReader.pageLimit)")
        return try client.ask("/messages" + query.text, for: MessagesBody.self).body
    }
}

/// Where the inbox of a node ends, and whether the node knows `peek`; 0.3.0 does not.
struct InboxEnd {
    /// The number of the next message.
    private(set) var next: UInt64
    private(set) var canPeek: Bool

    init(at client: GatewayClient) throws(PingctlError) {
        // No message has this number, so the answer is empty and tells the next one.
        let target = "/messages?after=\(UInt64.max)"
        do throws(PingctlError) {
            next = try client.ask(target + "&peek=true", for: MessagesBody.self).body.next
            canPeek = true
        } catch {
            guard case .problem(let problem) = error, problem.field == "peek" else { throw error }
            (next, canPeek) = (try client.ask(target, for: MessagesBody.self).body.next, false)
        }
    }
}
