// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPClient
import HTTPServer
import Logging
import Synchronization
import TestSupport

@testable import Memberlist

/// An application that is asked through the proxy.
final class Upstream: Sendable {
    let server: Server
    /// Heads that came, the target and the fields.
    let heads = Mutex<[(target: String, fields: HeaderFields)]>([])
    let left = Counted()
    /// The one who waits in `/events`.
    let events = Mutex<RemoteClient?>(nil)
    /// The one who posts to `/sips`, of whom is taken what the test wants.
    let sips = Mutex<Sips?>(nil)

    private init(_ server: Server, _ box: Box) {
        self.server = server
        box.upstream.withLock { $0 = self }
    }

    private final class Box: Sendable {
        let upstream = Mutex<Upstream?>(nil)
        func note(_ request: Request) {
            let target = request.rawPath + (request.rawQuery.map { "?" + $0 } ?? "")
            upstream.withLock { $0 }?.heads.withLock { $0.append((target, request.fields)) }
        }
    }

    static func start() throws -> Upstream {
        let box = Box()
        var router = Router()
        add(to: &router, box)
        var settings = ServerSettings(address: .tcp(host: "127.0.0.1", port: TestPort.next()))
        // However slowly a test sends, under a sanitizer too.
        (settings.limits.bodyTime, settings.limits.bodyProgress) = (.seconds(900), .seconds(900))
        let server = try Server.start(
            settings,
            router: router,
            logger: .silent
        )
        TestScope.atEnd { await server.shutdown(grace: .zero) }
        return Upstream(server, box)
    }

    private static func add(to router: inout Router, _ box: Box) {
        router.onStreamed("/echo", for: .open) { request, passage in
            box.note(request)
            return .open(timeout: .seconds(60), Echo(passage, request).hear)
        }
        router.onStreamed("/zeros", for: .open) { request, passage in
            .open(timeout: .seconds(60), Zeros(passage, Int(request.rawQuery ?? "0") ?? 0).hear)
        }
        router.onStreamed("/events", for: .open) { request, passage in
            box.note(request)
            passage.perform(
                .begin(Response(fields: ["Content-Type": "text/event-stream"]), length: nil)
            )
            box.upstream.withLock { $0 }?.events.withLock { $0 = passage }
            return .open(timeout: .seconds(60)) { event in
                if event == .left { box.upstream.withLock { $0 }?.left.add() }
            }
        }
        router.onStreamed("/sips", for: .open) { _, passage in
            let sips = Sips(passage)
            box.upstream.withLock { $0 }?.sips.withLock { $0 = sips }
            return .open(timeout: .seconds(60), sips.hear)
        }
        router.onStreamed("/never", for: .open) { request, passage in
            box.note(request)
            passage.perform(.want(1))
            return .open(timeout: .seconds(60)) { event in
                if event == .left { box.upstream.withLock { $0 }?.left.add() }
            }
        }
        router.onStreamed("/dies", for: .open) { request, passage in
            passage.perform([
                .begin(Response(), length: request.rawQuery.flatMap { Int($0) }),
                .write(ArraySlice("half".utf8)), .fail,
            ])
            return .open(timeout: .seconds(60)) { _ in }
        }
        // Answers with the fields of the query.
        router.onStreamed("/fields", for: .open) { request, _ in
            box.note(request)
            var fields = HeaderFields()
            for pair in request.query.pairs { fields.append(pair.name, pair.value) }
            return .now(
                Response(HTTPStatus(fields.contains("Location") ? 302 : 200), fields: fields)
            )
        }
        // Speaks a protocol in which it sends back what it gets, and `bye` at the end.
        router.onStreamed("/mirror", for: .open) { request, passage in
            box.note(request)
            guard request.fields.wantedUpgrade == "mirror" else {
                return .now(Response(HTTPStatus(426), fields: ["Upgrade": "mirror"]))
            }
            let fields: HeaderFields = ["Upgrade": "mirror", "X-Seen": request.rawPath]
            let ends = Counted()
            passage.perform([
                .upgrade(Response(.switchingProtocols, fields: fields), idle: .seconds(60)),
                .want(128 * 1024),
            ])
            return .open(timeout: .seconds(60)) { event in
                switch event {
                case .content(let bytes): passage.perform(.write(bytes[...]))
                case .end:
                    ends.add()
                    // The first one is that of the request, which has no body.
                    guard ends.value > 1 else { return }
                    passage.perform([.write(ArraySlice("bye".utf8)), .end(trailers: [:])])
                case .taken(let count): passage.perform(.want(count))
                case .overdue: break
                case .left: box.upstream.withLock { $0 }?.left.add()
                }
            }
        }
        router.onStreamed("/{path...}", for: .open) { request, _ in
            box.note(request)
            let path = request.parameters["path"] ?? ""
            return .now(
                path == "304"
                    ? Response(.notModified, fields: ["ETag": "\"1\""])
                    : Response(
                        fields: ["X-Path": request.rawPath, "X-Hop": "1", "Keep-Alive": "x"],
                        body: Array("\(request.method) \(request.rawPath)".utf8)
                    )
            )
        }
    }

    /// Sends back what it is sent, trailers too.
    private final class Echo: Sendable {
        let passage: RemoteClient
        let request: Request
        let hasBegun = Mutex(false)

        init(_ passage: RemoteClient, _ request: Request) {
            self.passage = passage
            self.request = request
            passage.perform(.want(128 * 1024))
        }

        func hear(_ event: StreamedEvent) {
            let isFirst = hasBegun.withLock { begun in
                defer { begun = true }
                return !begun
            }
            if isFirst {
                var length: Int?
                if case .bytes(let count) = request.length { length = count }
                passage.perform(.begin(Response(fields: ["Trailer": "X-Sum"]), length: length))
            }
            switch event {
            case .content(let bytes): passage.perform(.write(bytes[...]))
            case .end(let trailers): passage.perform(.end(trailers: trailers))
            case .taken(let count): passage.perform(.want(count))
            case .overdue, .left: break
            }
        }
    }

    /// Takes of a body what it is told to, and answers how much that was.
    final class Sips: Sendable {
        private let passage: RemoteClient
        private let sum = Mutex(UInt64(0))
        let taken = Counted()

        init(_ passage: RemoteClient) { self.passage = passage }

        /// A number that tells other bytes, and another order.
        static func sum(_ bytes: [UInt8], after sum: UInt64 = 0) -> UInt64 {
            bytes.reduce(sum) { $0 &* 31 &+ UInt64($1) }
        }

        func take(_ count: Int) { passage.perform(.want(count)) }

        func hear(_ event: StreamedEvent) {
            switch event {
            case .content(let bytes):
                sum.withLock { $0 = Self.sum(bytes, after: $0) }
                taken.add(bytes.count)
            case .end:
                let text = Array("\(sum.withLock { $0 })".utf8)
                passage.perform([
                    .begin(Response(), length: text.count), .write(text[...]), .end(trailers: [:]),
                ])
            case .taken, .overdue, .left: break
            }
        }
    }

    private final class Zeros: Sendable {
        let passage: RemoteClient
        let left: Mutex<Int>

        init(_ passage: RemoteClient, _ count: Int) {
            self.passage = passage
            left = Mutex(count)
            passage.perform(.begin(Response(), length: count))
            write(128 * 1024)
        }

        func write(_ most: Int) {
            let (count, isLast) = left.withLock { left in
                let count = min(left, most)
                left -= count
                return (count, left == 0)
            }
            if count > 0 { passage.perform(.write(ArraySlice(repeating: 0, count: count))) }
            if isLast { passage.perform(.end(trailers: [:])) }
        }

        func hear(_ event: StreamedEvent) {
            if case .taken(let count) = event { write(count) }
        }
    }
}
