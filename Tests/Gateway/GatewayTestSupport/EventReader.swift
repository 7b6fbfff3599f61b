// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport

/// A reader of `GET /events`, which may leave at any byte.
final class EventReader {
    /// What a block of the stream says.
    struct Event: Equatable {
        /// `nil` for a block without data: it only says how far the reader has come.
        var type: String?
        var id: UInt64?
        var data = ""
    }

    let head: String
    private let connection: TestConnection
    private var content: [UInt8] = []
    private(set) var hasEnded = false
    /// What a browser would send as `Last-Event-ID`.
    private(set) var lastID = ""

    init(_ address: String, _ target: String = "/events", fields: [String] = []) throws {
        connection = try TestConnection(address)
        let lines = ["GET \(target) HTTP/1.1", "Host: localhost"] + fields
        try connection.send(Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8))
        head = String(try connection.head().dropLast(2))
    }

    /// The next block; `nil` at the end of the stream.
    func nextBlock() throws -> Event? {
        let end = Array("\n\n".utf8)
        while true {
            if let split = content.firstRange(of: end) {
                let text = String(decoding: content[..<split.lowerBound], as: UTF8.self)
                content.removeSubrange(..<split.upperBound)
                return event(text)
            }
            guard !hasEnded else { return nil }
            let chunk = try connection.chunk()
            content += chunk
            hasEnded = chunk.isEmpty
        }
    }

    /// The next so many events that have data.
    func next(_ count: Int) throws -> [Event] {
        var events: [Event] = []
        while events.count < count, let event = try nextBlock() {
            if event.type != nil { events.append(event) }
        }
        return events
    }

    private func event(_ text: String) -> Event {
        var event = Event()
        for line in text.utf8.split(separator: UInt8(ascii: "\n")) {
            // A comment begins with the colon.
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")), colon > line.startIndex
            else { continue }
            let value = String(line[line.index(after: colon)...].drop { $0 == 0x20 }) ?? ""
            switch String(line[..<colon]) {
            case "event": event.type = value
            case "id": (event.id, lastID) = (UInt64(value), value)
            case "data": event.data = value
            default: break
            }
        }
        return event
    }
}
