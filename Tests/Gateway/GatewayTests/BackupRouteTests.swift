// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import Journal
import TestSupport
import Testing

@testable import GatewayTestSupport

/// `POST /backup`, and a data directory that is not there any more.
@Suite(.scoped) struct BackupRouteTests {
    private func with(
        _ body: (Station, JournalStore, DataFolder) async throws -> Void
    ) async throws {
        let folder = try DataFolder()
        let journal = try folder.open()
        let station = try await Station.start("node1", journal: journal)
        try await body(station, journal, folder)
        await station.stop()
        await journal.close()
    }

    /// Reads a response to its end, byte for byte.
    private func read(_ connection: TestConnection) throws -> (head: String, body: Data) {
        var all: [UInt8] = []
        while case let piece = try connection.receive(), !piece.isEmpty { all += piece }
        let end = try #require(all.firstRange(of: Array("\r\n\r\n".utf8)))
        let head = String(decoding: all[..<end.lowerBound], as: UTF8.self)
        return (head, Data(all[end.upperBound...]))
    }

    @Test func `a backup is a whole journal, however large`() async throws {
        try await with { station, _, _ in
            // More than fits into the buffers of a connection.
            let text = String(repeating: "x", count: 60_000)
            for _ in 0..<100 { station.served.feed.hear(text) }
            while try station.served.ask("GET /self").decoded(SelfBody.self)
                .queues["inbox-messages"] != 100
            {}
            let (head, body) = try read(try station.served.open("POST /backup"))
            #expect(head.hasPrefix("HTTP/1.1 200 OK\r\n"))
            #expect(head.contains("application/vnd.sqlite3"))
            #expect(head.lowercased().contains("content-length: \(body.count)"))
            #expect(body.count > 6_000_000)

            let other = try DataFolder()
            try FileManager.default.createDirectory(
                atPath: other.path + "/data",
                withIntermediateDirectories: false
            )
            try body.write(to: URL(filePath: other.path + "/data/journal.sqlite"))
            let restored = try other.open()
            let page = JournalOperation.page(from: 0, limit: 1_000, payloadBytes: .max)
            #expect(try await restored.perform(page).entries.count == 100)
            await restored.close()
        }
    }

    @Test func `there is one backup at a time, and a client that leaves ends its own`()
        async throws
    {
        try await with { station, journal, _ in
            // Link previews and prefetches send GET.
            #expect(try station.served.ask("GET /backup").status == 405)
            let backup = try #require(try journal.backUp())
            let refusal = try station.served.ask("POST /backup")
            #expect(refusal.status == 429)
            #expect(try refusal.decoded(ProblemBody.self).retryable)
            backup.end()
            for _ in 0..<3 {
                // The connection is closed when its first bytes have come.
                _ = try station.served.open("POST /backup").receive()
            }
            try eventually { try station.served.ask("POST /backup").status == 200 }
        }
    }

    @Test func `a node whose data directory was deleted is not ready, and stores nothing`()
        async throws
    {
        try await with { station, _, folder in
            #expect(try station.served.ask("GET /readyz").status == 200)
            try FileManager.default.removeItem(atPath: folder.path + "/data")
            let answer = try station.served.ask("GET /readyz")
            #expect(answer.status == 503)
            #expect(try answer.decoded(HealthBody.self).reason?.contains("directory") == true)
            let sent = try station.served.post(#"{"to":"node1","text":"a","durable":true}"#)
            #expect(sent.status == 503)
            #expect(try sent.decoded(ProblemBody.self).code == "journal-unavailable")
        }
    }
}
