// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTPServer
import JSONText
import Journal
import MessageBuffers
import Messaging
import Synchronization

/// One request to `GET /messages` without a consumer, which may wait for messages.
///
/// It reads from memory while it keeps up. After a burst, memory lacks its next messages; then it
/// asks the journal in a task, so that it reports no gap for messages that are stored.
final class PageRequest: Sendable {
    private enum Progress: Sendable {
        /// Can go to asking.
        case idle
        /// The journal is reading a page. Can go to answered.
        case asking
        /// Can go to idle, if the page is empty.
        case answered(Result<InboxPage, JournalError>)
    }

    private struct State: Sendable {
        /// The last message that was looked at, so that no message is read twice for the request.
        var after: UInt64?
        var progress: Progress = .idle
    }

    private let query: MessagesQuery
    private let feed: Feed
    private let state: Mutex<State>

    init(_ query: MessagesQuery, of feed: Feed) {
        self.query = query
        self.feed = feed
        state = Mutex(State(after: query.after))
    }

    /// Returns the response, or `nil` if the request waits on; with `isLast` there is always one.
    func response(isLast: Bool) -> Response? {
        let result: Result<InboxPage, JournalError>? = state.withLock { state in
            if case .answered(let result) = state.progress {
                guard case .success(let page) = result, page.isEmpty else { return result }
                state.after = page.next - 1
                state.progress = .idle
            }
            let page = nextPage(&state)
            return isLast || !page.isEmpty ? .success(page) : nil
        }
        switch result {
        case .success(let page)?: return response(page)
        case .failure(let error)?: return Problem.journal(error).response
        case nil: return nil
        }
    }

    /// The response with this page, whose messages then count as fetched.
    func response(_ page: InboxPage) -> Response {
        let numbers: [UInt64] = page.entries.map(\.sequence)
        if !query.isPeeking {
            feed.noteFetch(of: page.withheld.isEmpty ? numbers : (numbers + page.withheld).sorted())
        }
        let payloads = page.entries.reduce(0) { $0 + $1.message.payloadBytes }
        var json = JSONWriter(capacity: 128 + 192 * page.entries.count + 3 * payloads)
        json.write(page)
        return Response(json: json)
    }

    /// Reads from memory; the page is empty while the journal is asked.
    private func nextPage(_ state: inout State) -> InboxPage {
        let after = state.after
        // Memory is read first: it may drop the next message at any moment.
        let page = feed.page(query, after: after, payloadBytes: MessagesRoute.payloadBytes)
        guard let history = feed.history(for: query, after: after) else {
            if page.isEmpty { state.after = page.next - 1 }
            return page
        }
        if case .idle = state.progress {
            state.progress = .asking
            Task { await ask(history, after: after) }
        }
        return InboxPage(next: (after ?? 0) + 1, oldest: history.oldest, gap: false)
    }

    private func ask(_ history: InboxHistory, after: UInt64?) async {
        let result: Result<InboxPage, JournalError>
        do { result = .success(try await history.page(query, after: after)) } catch {
            result = .failure(error)
        }
        state.withLock { $0.progress = .answered(result) }
        feed.inboxTopic.wake()
    }
}

extension InboxPage {
    /// Whether a waiting client goes on waiting.
    fileprivate var isEmpty: Bool { entries.isEmpty && !gap }
}

/// Reads older messages from the journal, which memory does not hold any more.
struct InboxHistory: Sendable {
    /// Pieces of the inbox that are searched for one response.
    private static let pieces: Int = 16
    /// Messages of one piece.
    private static let pieceMessages: Int = 1_000

    let journal: JournalStore

    /// The number of the oldest stored message; the next number if the inbox is empty.
    var oldest: UInt64 { journal.statistics.messages.first ?? journal.statistics.inboxNext }

    /// Returns the same page as `Inbox.page`.
    ///
    /// With a key, the search may end early, even without a message; the client goes on from
    /// `next`.
    func page(_ query: MessagesQuery, after: UInt64?) async throws(JournalError) -> InboxPage {
        var page = InboxPage(next: (after ?? 0) + 1, oldest: 0, gap: false)
        for _ in 1...Self.pieces {
            let piece = try await journal.perform(
                .page(
                    from: page.next,
                    limit: query.key == nil ? query.limit : Self.pieceMessages,
                    payloadBytes: MessagesRoute.payloadBytes,
                    transient: query.pings,
                    topics: query.topics
                )
            )
            // Numbers below the first belong to an earlier journal, so they leave no gap.
            let start = page.next == 1 ? piece.first : page.next
            // Messages that are deleted further on are no gap in a page that skips no number.
            page.gap =
                page.gap
                || start <= piece.deleted && start + UInt64(piece.entries.count) < piece.next
            page.next = piece.next
            page.oldest = piece.oldest
            for entry in piece.entries {
                guard page.entries.count < query.limit else {
                    page.next = entry.sequence
                    break
                }
                guard !entry.message.isDamaged else {
                    page.withheld.append(entry.sequence)
                    page.gap = true
                    continue
                }
                let message = InboxMessage(entry.message)
                if let key = query.key, message.pingPong?.key != key { continue }
                page.entries.append(InboxPage.Entry(sequence: entry.sequence, message: message))
            }
            let searchesOn: Bool = query.key != nil || !page.withheld.isEmpty
            if !searchesOn || !page.entries.isEmpty || piece.entries.isEmpty { break }
        }
        return page
    }
}
