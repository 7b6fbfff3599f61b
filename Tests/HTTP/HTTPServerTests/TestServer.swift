// SPDX-License-Identifier: Apache-2.0

import Glibc
import HTTP1
import HTTPServer
import Logging
import Synchronization
import TestSupport
import Testing

/// The state that a test shares with the routes of its server.
final class Stage: Sendable {
    /// Responders of requests to `/later`, in order.
    let responders = Mutex<[Responder]>([])
    /// The response to `/parked`; requests wait while it is `nil`.
    let word = Mutex<String?>(nil)
    let topic = Topic()
    /// Clients of `/watched` that have disconnected before their response.
    let gone = Mutex(0)
    /// Responses of `handedOut` that were taken back.
    let lost = Mutex(0)

    /// The response to `/handed`, which hands out something that belongs to one client.
    static func handedOut(by stage: Stage) -> Response {
        var response = text(stage.word.withLock { $0 } ?? "")
        response.whenLost = { stage.lost.withLock { $0 += 1 } }
        return response
    }
}

func text(_ text: String, _ status: HTTPStatus = .ok) -> Response {
    Response(status, fields: ["Content-Type": "text/plain"], body: Array(text.utf8))
}

func testRouter(_ stage: Stage) -> Router {
    var router = Router()
    router.on(.get, "/hello/{name}", for: .read) { request, _ in
        let query = request.query.pairs.map { " [\($0.name)=\($0.value)]" }.joined()
        return .now(text("hello \(request.parameters["name"]!)\(query)"))
    }
    router.on(.post, "/echo", for: .read) { request, _ in
        .now(Response(body: request.body))
    }
    router.on(.get, "/large", for: .read) { _, _ in
        .now(Response(body: [UInt8](repeating: 0x78, count: 1_000_000)))
    }
    router.on(.get, "/later", for: .read) { _, responder in
        stage.responders.withLock { $0.append(responder) }
        return .later(deadline: .seconds(60)) { text("too late", .gatewayTimeout) }
    }
    router.on(.get, "/watched", for: .read) { _, responder in
        stage.responders.withLock { $0.append(responder) }
        return .later(
            deadline: .seconds(60),
            whenGone: { stage.gone.withLock { $0 += 1 } },
            onDeadline: { text("too late", .gatewayTimeout) }
        )
    }
    router.on(.get, "/never", for: .read) { _, _ in
        .later(deadline: .milliseconds(50)) { text("too late", .gatewayTimeout) }
    }
    router.on(.get, "/parked", for: .read) { request, _ in
        let wait = Duration.milliseconds(Int(request.query.first("ms") ?? "60000")!)
        return .parked(on: stage.topic, deadline: wait) { last in
            if let word = stage.word.withLock({ $0 }) { return text(word) }
            return last ? text("nothing") : nil
        }
    }
    router.on(.get, "/handed", for: .read) { _, _ in
        .parked(on: stage.topic, deadline: .seconds(60)) { _ in
            stage.word.withLock { $0 } == nil ? nil : Stage.handedOut(by: stage)
        }
    }
    router.admission = { head in
        head.path == "/secret" ? text("no", .unauthorized) : nil
    }
    return router
}

/// Runs a server until `body` returns.
func withServer(
    _ address: ListenAddress = .tcp(host: "127.0.0.1", port: TestPort.next()),
    _ change: (inout ServerSettings) -> Void = { _ in },
    _ body: (Server, Stage) async throws -> Void
) async throws {
    let stage = Stage()
    var settings = ServerSettings(address: address)
    // Ten seconds are the rule, and a busy machine may need them.
    settings.limits.headTime = .seconds(120)
    change(&settings)
    let server = try Server.start(
        settings,
        router: testRouter(stage),
        logger: .silent
    )
    do {
        try await body(server, stage)
    } catch {
        await server.shutdown(grace: .zero)
        throw error
    }
    await server.shutdown(grace: .zero)
}

extension Stage {
    /// Sets the response to `/parked`, without waking the requests.
    func say(_ word: String) { self.word.withLock { $0 = word } }

    /// Removes the oldest responder, after waiting for one if necessary.
    func nextResponder() async throws -> Responder {
        try eventually { !responders.withLock { $0.isEmpty } }
        return responders.withLock { $0.removeFirst() }
    }
}
