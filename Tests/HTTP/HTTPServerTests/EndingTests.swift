// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import Logging
import TestSupport
import Testing

@testable import HTTPServer

/// What clients notice when a server ends.
@Suite(.scoped) struct EndingTests {
    private let hello = "GET /hello/x HTTP/1.1\r\nHost: a\r\n\r\n"
    private let later = "GET /later HTTP/1.1\r\nHost: a\r\n\r\n"

    private func start(_ stage: Stage = Stage()) throws -> Server {
        try Server.start(
            ServerSettings(address: .tcp(host: "127.0.0.1", port: TestPort.next())),
            router: testRouter(stage),
            logger: .silent
        )
    }

    @Test func `before the end connections close after a response, and new ones are served`()
        async throws
    {
        let server = try start()
        let client = try TestConnection(server.boundAddress)
        try client.send(hello)
        #expect(try client.response().fields["connection"] == nil)
        server.closeAfterResponses()
        await server.turned()
        for client in [client, try TestConnection(server.boundAddress)] {
            try client.send(hello)
            #expect(try client.response().fields["connection"] == "close")
            #expect(try client.restUntilClose() == "")
        }
        await server.shutdown(grace: .zero)
    }

    @Test func `a request that comes while the server ends has its response`() async throws {
        let server = try start()
        // Some may not have been accepted yet; the first has had a response, and the last sends its
        // request when the server ends.
        var clients = try (0..<100).map { _ in try TestConnection(server.boundAddress) }
        try clients[0].send(hello)
        #expect(try clients[0].response().status == 200)
        for client in clients.dropLast() { try client.send(hello) }
        server.beginShutdown(grace: .seconds(60))
        try clients[99].send(hello)
        for client in clients { #expect(try client.response().body == "hello x") }
        clients = []
        await server.shutdown(grace: .seconds(60))
    }

    @Test func `a request that is open at the very end gets the response of its deadline`()
        async throws
    {
        let stage = Stage()
        let server = try start(stage)
        let client = try TestConnection(server.boundAddress)
        try client.send(later)
        _ = try await stage.nextResponder()
        await server.shutdown(grace: .milliseconds(50))
        #expect(try client.response().body == "too late")
        #expect(try client.restUntilClose() == "")
    }

    @Test func `a response that comes right after a pause of the process is not too late`() {
        let deadline = Instant(nanoseconds: 1_000_000_000)
        func pending() -> PendingReply {
            PendingReply(
                .later(whenGone: nil) { text("too late") },
                until: deadline,
                RequestMetadata(id: "a")
            )
        }
        #expect(!pending().isOverdue(at: deadline - .milliseconds(1)))
        #expect(pending().isOverdue(at: deadline + .milliseconds(10)))
        // The process was stopped for a minute.
        let paused = pending()
        let resumed = deadline + .seconds(60)
        #expect(!paused.isOverdue(at: resumed))
        #expect(paused.deadline > resumed)
        #expect(paused.isOverdue(at: paused.deadline))
        #expect(paused.isOverdue(at: resumed + .seconds(60)), "there is one such moment only")
    }

    @Test func `a passed socket keeps its connections for the next process`() async throws {
        let stage = Stage()
        let listener = try TestSocket(listeningAt: TestPort.address())
        func serve() throws -> Server {
            try Server.start(
                ServerSettings(address: .passed(listener.descriptor)),
                router: testRouter(stage),
                logger: .silent
            )
        }
        let first = try serve()
        let open = try TestConnection(first.boundAddress)
        try open.send(later)
        let responder = try await stage.nextResponder()
        await first.pauseAccepting(true)
        let waiting = try TestConnection(first.boundAddress)
        try waiting.send(hello)
        responder.complete { text("done") }
        #expect(try open.response().body == "done")
        await first.shutdown(grace: .seconds(60))
        let second = try serve()
        #expect(try waiting.response().body == "hello x")
        await second.shutdown(grace: .zero)
    }
}
