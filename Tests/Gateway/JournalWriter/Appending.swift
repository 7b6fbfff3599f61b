// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import Journal
import Reactor
import Synchronization

/// Sends the messages of a stream, some dozens at a time, until it is killed.
final class Appending: Sendable {
    private static let atOnce = 48

    private let journal: JournalStore
    private let stream: UInt64
    private let next = Mutex<UInt64>(0)

    init(_ journal: JournalStore, stream: UInt64) {
        self.journal = journal
        self.stream = stream
    }

    func start(with first: UInt64) {
        next.withLock { $0 = first }
        for _ in 0..<Self.atOnce { send() }
    }

    private func send() {
        // The stream's order is that of the journal's queue.
        next.withLock { next in
            let number = next
            next += 1
            let place = StreamPosition(peer: "child", stream: .outbox(stream), sequence: number)
            journal.perform(.receive([(message(number), place)])) { result in
                switch result.map(\.first) {
                case .success(.stored(let sequence)): Lines.write("stored \(number) \(sequence)")
                case .success: Lines.write("repeated \(number)")
                case .failure(let error): Lines.write("failed \(number): \(error)")
                }
                self.send()
            }
        }
    }

    /// Of a length that only its number says, so that pages of the database fill unevenly.
    private func message(_ number: UInt64) -> JournalMessage {
        var chance = SplitMix64(seed: number)
        let length = chance.index(below: 10) == 0 ? 9_000 : chance.index(below: 300)
        return JournalMessage(
            receivedAtUnixMilliseconds: Clock.wall,
            sender: "child",
            carrier: "\(number)",
            payload: [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: length)
        )
    }
}

/// The time of day.
enum Clock {
    /// Milliseconds since 1970-01-01T00:00:00Z.
    static var wall: Int64 { UnixTime.now.milliseconds }

    static func open(
        _ directory: String,
        _ limits: JournalLimits = JournalLimits()
    ) throws(JournalError) -> JournalStore {
        try JournalStore(directory: directory, member: "one", limits: limits, identity: 7)
    }
}

/// Standard output, a line in one write, so that whoever is killed has said what was said.
enum Lines {
    static func write(_ line: String) {
        let bytes = Array((line + "\n").utf8)
        _ = Glibc.write(STDOUT_FILENO, bytes, bytes.count)
    }
}
