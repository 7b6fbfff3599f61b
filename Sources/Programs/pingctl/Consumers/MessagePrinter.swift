// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// `pingctl consume NAME` without a command: shows messages, and acknowledges them.
struct MessagePrinter {
    private typealias Page = NodeClient.DecodedReply<LeaseBody>

    private let consumer: ConsumerLink
    private let session: CommandContext
    private var polling: Polling
    private var table: MessageTable
    private var printer: PagePrinter

    init(_ consumer: ConsumerLink) {
        self.consumer = consumer
        session = consumer.session
        polling = Polling(consumer.client, consumer.reconnection)
        table = MessageTable(session.console)
        printer = PagePrinter(session, isFinite: consumer.options.isFinite)
    }

    /// Runs until there have been enough messages, or until SIGINT or SIGTERM comes.
    mutating func run() throws(PingctlError) {
        var left: Int = consumer.options.count ?? .max
        while left > 0 {
            // Messages that a slow reader has not got belong to a drain too.
            let isOwed: Bool = printer.returnTime.map { $0 > .now } ?? false
            session.console.endIfUnread()
            let request: TransferRequest = consumer.leasing(limit: min(left, printer.limit))
            guard let page = try polling.next(request, for: LeaseBody.self) else { return }
            consumer.complain(page.body.missed)
            guard page.body.messages.isEmpty else {
                left -= min(left, try show(page))
                continue
            }
            if consumer.options.drain, page.body.missed.isEmpty, !isOwed { return }
            polling.slowDown()
        }
    }

    /// Shows and acknowledges messages; returns how many.
    private mutating func show(_ page: Page) throws(PingctlError) -> Int {
        let messages: [MessageBody] = page.body.messages.map(\.message)
        var printer: PagePrinter = printer
        defer { self.printer = printer }
        return try printer.show(
            page.bytes,
            listing: "messages",
            rows: session.format == .table ? table.rendered(messages, for: session.console) : "",
            count: messages.count,
            lease: consumer.options.consumer.leaseOrDefault
        ) { range throws(PingctlError) in try acknowledge(messages[range]) }
    }

    private mutating func acknowledge(_ messages: ArraySlice<MessageBody>) throws(PingctlError) {
        // Neither a signal nor the end of the reader stops this: the messages have been dealt with.
        let client: NodeClient = consumer.client
        client.pool.output = nil
        defer { client.pool.output = session.console }
        let result = try polling.next(
            client.acknowledging(messages.map(\.seq), by: consumer.name),
            for: AckResultBody.self,
            isStoppable: false
        )
        consumer.complain(result?.body.missed(by: consumer.name) ?? [])
    }
}
