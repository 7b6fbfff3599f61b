// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import HTTP1

/// Messages that one node relays to another.
@Suite(.scoped) struct ProxyFrameTests {
    private static let request = Head(
        .other("PURGE"),
        "/a%2Fb?c=%FF",
        fields: ["X-One": "1", "X-Two": "a\tb"],
        length: .bytes(5)
    )
    private static let response = Head(.ok, fields: ["ETag": "\"x\""], length: nil)

    private static func read(
        _ pieces: [[UInt8]],
        _ kind: ProxyFrameReader.Kind
    ) throws(ProxyFault) -> [ProxyEvent] {
        var reader = ProxyFrameReader(kind)
        var events: [ProxyEvent] = []
        for piece in pieces {
            reader.receive(piece)
            while let event = try reader.next() {
                if case .content(let more) = event, case .content(let last)? = events.last {
                    events[events.count - 1] = .content(last + more)
                } else {
                    events.append(event)
                }
            }
        }
        try reader.finish()
        return events
    }

    private func fault(_ bytes: [UInt8], _ kind: ProxyFrameReader.Kind) -> ProxyFault? {
        do throws(ProxyFault) {
            _ = try Self.read([bytes], kind)
            return nil
        } catch {
            return error
        }
    }

    @Test func `a request arrives as it was sent, wherever its bytes are cut`() throws {
        let bytes =
            try #require(ProxyFrameWriter.request(Self.request))
            + ProxyFrameWriter.content(Array("hello".utf8)[...])
            + ProxyFrameWriter.end(["X-Sum": "5"])
        let expected: [ProxyEvent] = [
            .request(Self.request), .content(ArraySlice("hello".utf8)),
            .end(trailers: ["X-Sum": "5"]),
        ]
        #expect(try Self.read([bytes], .request) == expected)
        #expect(try Self.read(bytes.map { [$0] }, .request) == expected)
        for cut in bytes.indices {
            #expect(
                try Self.read([Array(bytes[..<cut]), Array(bytes[cut...])], .request) == expected
            )
        }
    }

    @Test func `a sentence that is too long is cut behind a whole character`() throws {
        let refusal = ProxyRefusal(.broken, String(repeating: "\u{1F3D3}", count: 300) + "!")
        #expect(refusal.sentence == String(repeating: "\u{1F3D3}", count: 256))
        let bytes = ProxyFrameWriter.refusal(refusal)
        let kind = ProxyFrameReader.Kind.response(isToHead: false)
        #expect(try Self.read([bytes], kind) == [.refusal(refusal)])
        // Invalid UTF-8 is replaced, and the sentence does not exceed its limit.
        let odd: [UInt8] = [5, 0, 0, 4, 1, 5] + [UInt8](repeating: 0xFF, count: 1_024)
        guard case .refusal(let read)? = try Self.read([odd], kind).first else {
            Issue.record("no refusal")
            return
        }
        #expect(read.sentence.utf8.count == 1_023)
        #expect(try Self.read([ProxyFrameWriter.refusal(read)], kind) == [.refusal(read)])
    }

    @Test func `a response may be led by word to go on, or be a refusal`() throws {
        let kind = ProxyFrameReader.Kind.response(isToHead: false)
        let head = try #require(ProxyFrameWriter.response(Self.response))
        #expect(
            try Self.read([ProxyFrameWriter.proceed, head, ProxyFrameWriter.end()], kind)
                == [.proceed, .response(Self.response), .end(trailers: [:])]
        )
        let refusal = ProxyRefusal(.notAllowed, "No.")
        #expect(try Self.read([ProxyFrameWriter.refusal(refusal)], kind) == [.refusal(refusal)])
    }

    @Test func `what a hostile peer may send is refused by name`() throws {
        let request = try #require(ProxyFrameWriter.request(Self.request))
        let response = try #require(ProxyFrameWriter.response(Self.response))
        let content = ProxyFrameWriter.content([1][...])
        let toGet = ProxyFrameReader.Kind.response(isToHead: false)
        let cases: [(bytes: [UInt8], ProxyFrameReader.Kind, ProxyFault)] = [
            ([9], .request, .unexpectedType), (response, .request, .unexpectedType),
            (content, .request, .unexpectedType), (request + request, .request, .unexpectedType),
            (ProxyFrameWriter.proceed + ProxyFrameWriter.proceed, toGet, .unexpectedType),
            ([1, 0xFF, 0xFF, 0xFF, 0xFF], .request, .tooLarge),
            (request + ProxyFrameWriter.end(), .request, .length),
            (request + ProxyFrameWriter.content([1, 2, 3, 4, 5, 6]), .request, .length),
            (request + [3, 0, 0, 0, 0], .request, .malformed),
            (request, .request, .incomplete), ([], .request, .incomplete),
            (response + ProxyFrameWriter.end() + [1], toGet, .incomplete),
            (response + content + ProxyFrameWriter.end(), .response(isToHead: true), .length),
            ([1, 0, 0, 0, 1, 0], .request, .malformed),
            ([5, 0, 0, 0, 1, 99], toGet, .invalid),
        ]
        for (index, one) in cases.enumerated() {
            #expect(fault(one.bytes, one.1) == one.2, "case \(index)")
        }
    }

    @Test func `what would begin another line, or no field, is refused`() throws {
        let heads = [
            Head(.get, "/", fields: ["X": "a\r\nEvil: 1"]),
            Head(.get, "/", fields: ["X Y": "a"]),
            Head(.get, "/a b", fields: [:]), Head(.get, "x", fields: [:]),
            Head(.other("A B"), "/", fields: [:]),
            Head(.other("CONNECT"), "/", fields: [:]),
        ]
        for head in heads {
            #expect(fault(try #require(ProxyFrameWriter.request(head)), .request) == .invalid)
        }
    }

    @Test func `a head that cannot travel is not written`() {
        var head = Head(.get, "/", fields: [:])
        for number in 0...512 { head.changeFields { $0.append("X-\(number)", "") } }
        #expect(ProxyFrameWriter.request(head) == nil)
        head = Head(.get, "/", fields: ["X": String(repeating: "x", count: 70_000)])
        #expect(ProxyFrameWriter.request(head) == nil)
        #expect(ProxyFrameWriter.end(head.fields) == ProxyFrameWriter.end())
    }

    @Test func `fields of one connection stay there`() {
        let fields: HeaderFields = [
            "Connection": "close, X-Hop", "x-hop": "1", "Keep-Alive": "timeout=5", "A": "1",
            "Proxy-Authorization": "secret", "TE": "gzip, Trailers", "Upgrade": "h2c",
            "Transfer-Encoding": "chunked", "Content-Length": "3", "Trailer": "X-Sum", "B": "2",
        ]
        func forwardable(_ fields: HeaderFields) -> HeaderFields {
            Head(.get, "/", fields: fields).passedOn().fields
        }
        #expect(
            forwardable(fields) == ["A": "1", "Trailer": "X-Sum", "B": "2", "TE": "trailers"]
        )
        #expect(forwardable(["TE": "gzip"]).isEmpty)
    }

    @Test func `small pieces that wait go out as one, and no more than the window is under way`() {
        var sender = ProxyFrameSender(window: 100)
        sender.add([UInt8](repeating: 1, count: 90))
        #expect(sender.next()?.bytes.count == 95)
        for _ in 0..<20 { sender.add([2]) }
        #expect(sender.next() == nil)
        #expect(sender.held == 115)
        sender.taken(95)
        #expect(
            sender.next()?.bytes == ProxyFrameWriter.content([UInt8](repeating: 2, count: 20)[...])
        )
        sender.add([3])
        sender.close(with: ProxyFrameWriter.end())
        #expect(sender.next()?.bytes == ProxyFrameWriter.content([3]))
        #expect(sender.next()?.isLast == true)
        #expect(sender.next() == nil)
    }

    @Test func `what waits goes out whole and in order, however it came and was let go`() {
        var sender = ProxyFrameSender(window: 300)
        var (given, seen): ([UInt8], [UInt8]) = ([], [])
        for step in 0..<400 {
            let content = (0..<(step * 37 % 251)).map { UInt8(truncatingIfNeeded: $0 &+ step) }
            if !content.isEmpty { sender.add(content) }
            given += content
            while let piece = sender.next() {
                seen += piece.bytes.dropFirst(ProxyFrameWriter.overhead)
                if step % 3 == 0 { sender.taken(piece.bytes.count) }
            }
            #expect(sender.held == sender.outstanding + given.count - seen.count)
            if step % 7 == 0 { sender.taken(sender.outstanding) }
        }
        sender.taken(sender.outstanding)
        while let piece = sender.next() {
            seen += piece.bytes.dropFirst(ProxyFrameWriter.overhead)
            sender.taken(sender.outstanding)
        }
        #expect(seen == given)
    }

    @Test func `large pieces among small ones arrive whole, and keep the window`() throws {
        let window = 200_000
        var sender = ProxyFrameSender(window: window)
        var (given, written) = ([UInt8](), [try #require(ProxyFrameWriter.response(Self.response))])
        for (step, size) in [9_000, 1, 65_536, 65_537, 5, 150_000, 8_191, 8_192, 2].enumerated() {
            let content = [UInt8](repeating: UInt8(step), count: size)
            sender.add(content)
            given += content
        }
        sender.close(with: ProxyFrameWriter.end())
        for _ in 0..<10 {
            while let piece = sender.next() { written.append(piece.bytes) }
            #expect(sender.outstanding <= window)
            sender.taken(sender.outstanding)
        }
        #expect(written.contains([UInt8](repeating: 2, count: 65_536)))
        #expect(try Self.read(written, .response(isToHead: false)).contains(.content(given[...])))
    }
}

extension HeaderFields {
    fileprivate init(_ fields: HeaderFields) { self = fields }
}
