// SPDX-License-Identifier: Apache-2.0

import Dispatch
import HTTP1
import HTTPServer
import Synchronization
import TestSupport
import Testing

/// Clients that leave before they have their response.
@Suite(.scoped) struct DepartureTests {
    private let parked = "GET /parked HTTP/1.1\r\nHost: a\r\n\r\n"
    private let later = "GET /later HTTP/1.1\r\nHost: a\r\n\r\n"
    private let handed = "GET /handed HTTP/1.1\r\nHost: a\r\n\r\n"

    @Test(arguments: [false, true])
    func `a request that waits ends with its client, though nothing happens`(
        endsOnlySending: Bool
    ) async throws {
        try await withServer { server, _ in
            var client: TestConnection? = try TestConnection(server.boundAddress)
            try client?.send(parked)
            try eventually { server.statistics.parked == 1 }
            if endsOnlySending { client?.endSending() } else { client = nil }
            try eventually {
                server.statistics.parked == 0 && server.statistics.connectionsOpen == 0
            }
        }
    }

    @Test func `it ends also behind more pipelined requests than are read ahead`() async throws {
        try await withServer { server, _ in
            var client: TestConnection? = try TestConnection(server.boundAddress)
            try client?.send(String(repeating: parked, count: 3_000))
            try eventually { server.statistics.parked == 1 }
            client = nil
            try eventually { server.statistics.connectionsOpen == 0 }
        }
    }

    @Test func `a request that waits ends when its client had left before its turn`() async throws {
        try await withServer {
            $0.limits.halfClosed = .seconds(60)
        } _: { server, stage in
            let client = try TestConnection(server.boundAddress)
            try client.send(later + parked)
            client.endSending()
            let responder = try await stage.nextResponder()
            responder.complete { text("first") }
            #expect(try client.response().body == "first")
            #expect(try client.restUntilClose() == "")
            #expect(server.statistics.parked == 0)
        }
    }

    @Test func `a response that is being made does not keep a half-closed connection for long`()
        async throws
    {
        try await withServer {
            $0.limits.halfClosed = .milliseconds(50)
        } _: { server, stage in
            let client = try TestConnection(server.boundAddress)
            try client.send(later)
            client.endSending()
            let responder = try await stage.nextResponder()
            #expect(try client.restUntilClose() == "")
            responder.complete { Stage.handedOut(by: stage) }
            try eventually { stage.lost.withLock { $0 } == 1 }
        }
    }

    @Test func `what a client has got is not taken back when it leaves`() async throws {
        try await withServer { server, stage in
            stage.say("yours")
            for count in 1...2 {
                var client: TestConnection? = try TestConnection(server.boundAddress)
                for _ in 0..<count {
                    try client?.send(handed)
                    #expect(try client?.response().body == "yours")
                }
                client = nil
                try eventually { server.statistics.connectionsOpen == 0 }
            }
            #expect(stage.lost.withLock { $0 } == 0)
        }
    }

    @Test func `what was sent to a client that had just left is taken back`() async throws {
        try await withServer { server, stage in
            var client: TestConnection? = try TestConnection(server.boundAddress)
            try client?.send(handed)
            try eventually { server.statistics.parked == 1 }
            // Two jobs hold up the loop. The wake follows the second one in the same turn, in which
            // the loop does not look at its sockets any more.
            let others = try (0..<2).map { _ in try TestConnection(server.boundAddress) }
            for other in others { try other.send(later) }
            let responders = [try await stage.nextResponder(), try await stage.nextResponder()]
            let began = Mutex(0)
            let goOn = DispatchSemaphore(value: 0)
            for responder in responders {
                responder.complete {
                    began.withLock { $0 += 1 }
                    goOn.wait()
                    return text("done")
                }
                // The second job must not run in the same turn as the first.
                try eventually { began.withLock { $0 } == 1 }
            }
            stage.say("yours")
            stage.topic.wake()
            goOn.signal()
            try eventually { began.withLock { $0 } == 2 }
            // If the response met the end of the client's stream on its way, the server could get
            // the client's reset first. After a reset a response counts as delivered.
            try client?.deliverEnd()
            client = nil
            goOn.signal()
            try eventually { stage.lost.withLock { $0 } == 1 }
            for other in others { #expect(try other.response().body == "done") }
        }
    }
}
