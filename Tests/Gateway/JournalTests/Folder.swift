// SPDX-License-Identifier: Apache-2.0

import Foundation
import Synchronization
import TestSupport
import Testing

@testable import Journal

/// A directory of one test, and the journal in it; it is gone afterwards.
final class Folder {
    let path: String
    private let clock = TestClock()

    /// The true time in milliseconds since 1970; more of it is time that passes.
    var wall: Int64 {
        get { clock.reading.withLock { $0.steady } }
        set { clock.reading.withLock { $0.pass(newValue - $0.steady) } }
    }

    /// What the machine's time of day is wrong by, in milliseconds.
    var clockError: Int64 {
        get { clock.reading.withLock { $0.wall - $0.steady } }
        set { clock.reading.withLock { $0.wall = $0.steady + newValue } }
    }

    /// Restarts the machine.
    func reboot() { clock.reading.withLock { $0.boot += 1 } }

    private final class TestClock: Sendable {
        let reading = Mutex(
            ClockReading(wall: 1_790_000_000_000, steady: 1_790_000_000_000, boot: 1)
        )
    }

    init() throws {
        let folder = try Temporary.folder()
        path = folder.path()
    }

    var data: String { path + "/data" }
    var database: String { data + "/journal.sqlite" }

    /// The random part of every identity of the outbox.
    static let random: UInt64 = 0xFEED01

    func open(
        _ limits: JournalLimits = JournalLimits(),
        as member: String = "one",
        firstSequence: UInt64 = 1,
        random: UInt64 = random
    ) throws(JournalError) -> JournalStore {
        try JournalStore(
            directory: data,
            member: member,
            limits: limits,
            identity: random,
            firstSequence: firstSequence,
            clock: { [clock] in clock.reading.withLock { $0 } }
        )
    }

    /// A connection to the database as another program has one.
    func outside() throws -> Connection {
        try Connection(path: database, busyMilliseconds: 0)
    }

    /// The words of the refusal to open it, which must come.
    func refusal(_ limits: JournalLimits = JournalLimits()) async -> JournalError? {
        do throws(JournalError) {
            await (try open(limits)).close()
            return nil
        } catch {
            return error
        }
    }

    /// Opens it, does something, and closes it.
    func once<Answer: Sendable>(
        _ limits: JournalLimits = JournalLimits(),
        _ body: (JournalStore) async throws -> Answer
    ) async throws -> Answer {
        let journal = try open(limits)
        do {
            let answer = try await body(journal)
            await journal.close()
            return answer
        } catch {
            await journal.close()
            throw error
        }
    }
}

extension ClockReading {
    mutating func pass(_ milliseconds: Int64) {
        wall += milliseconds
        steady += milliseconds
    }
}

extension JournalMessage {
    /// A message of which only the text matters.
    init(_ text: String, from sender: String? = "alpha") {
        self.init(
            receivedAtUnixMilliseconds: 1_790_000_000_000,
            sender: sender,
            carrier: "stream",
            payload: Array(text.utf8)
        )
    }

    var text: String { String(decoding: payload, as: UTF8.self) }
}

extension JournalStore {
    /// Every message of the inbox.
    func everything() async throws(JournalError) -> [JournalPage.Entry] {
        try await perform(.page(from: 0, limit: .max, payloadBytes: .max)).entries
    }

    /// Returns how many instructions of SQLite `body` takes.
    func steps(_ body: () async throws -> Void) async throws -> Int {
        let before = try await perform(.steps())
        try await body()
        return try await perform(.steps()) - before
    }

    /// Stores durable messages of one sender, and returns how many the inbox has taken.
    @discardableResult
    func deliver(_ texts: some Sequence<String>) async throws(JournalError) -> Int {
        let last = try await perform(.highest(of: "alpha", in: .outbox(1))) ?? 0
        let batch = zip(texts, (last + 1)...).map { text, number in
            let position = StreamPosition(peer: "alpha", stream: .outbox(1), sequence: number)
            return (JournalMessage(text), Optional(position))
        }
        return try await perform(.receive(batch)).count { $0 != .refused }
    }

    /// Leases messages for 30 s.
    @discardableResult
    func lease(_ limit: Int, to name: String = "jobs", topics: [String] = [])
        async throws(JournalError) -> Lease
    {
        let answer = try await perform(
            .lease(to: name, topics: topics, limit: limit, payloadBytes: .max, for: .seconds(30))
        )
        guard case .leased(let lease) = answer else { throw .closed }
        return lease
    }

    /// Leases and acknowledges everything, and returns the texts.
    func consume(as name: String = "jobs") async throws(JournalError) -> [String] {
        var texts: [String] = []
        while case let page = try await lease(333, to: name).entries, !page.isEmpty {
            let unknown = try await perform(.acknowledge(page.map(\.sequence), by: name))
            #expect(unknown.isEmpty)
            texts += page.map(\.message.text)
        }
        return texts
    }

    /// Stores a message of a peer's stream.
    func receive(
        _ message: JournalMessage,
        at position: StreamPosition
    ) async throws(JournalError) -> AppendResult? {
        try await perform(.receive([(message, position)])).first
    }

    /// Stores a message that belongs to no stream, and returns its number.
    @discardableResult
    func append(_ message: JournalMessage) async throws(JournalError) -> UInt64 {
        try await perform(.receive([(message, nil)])).sequence
    }

    func append(
        _ message: JournalMessage,
        _ completion: @escaping @Sendable (Result<UInt64, JournalError>) -> Void
    ) {
        perform(.receive([(message, nil)])) { completion($0.map(\.sequence)) }
    }
}

extension [AppendResult] {
    /// The number of the only message; 0, which no message has, if it was not stored.
    fileprivate var sequence: UInt64 {
        if count == 1, case .stored(let sequence) = self[0] { sequence } else { 0 }
    }
}

extension JournalOperation {
    /// Stores one message in the outbox.
    static func post(_ payload: [UInt8], to recipients: [String], as message: String, ttl: Duration)
        -> Self where Answer == OutboxAnswer
    {
        post([OutboxPost(payload, to: recipients, as: message, ttl: ttl)])
    }

    /// Instructions that SQLite has carried out.
    static func steps() -> Self where Answer == Int {
        .reading { journal throws(StorageFailure) in journal.connection.steps }
    }

    /// The highest number that is stored of a stream.
    static func highest(of peer: String, in stream: SenderStream) -> Self
    where Answer == UInt64? {
        .reading { journal throws(StorageFailure) in
            try journal.connection.row(
                "SELECT highest FROM stream WHERE peer = ? AND stream = ?",
                [.name(peer), .bytes(stream.bytes)]
            )?.number(0)
        }
    }
}

extension Connection {
    func execute(_ sql: String) throws { try runAll(sql) }
}
