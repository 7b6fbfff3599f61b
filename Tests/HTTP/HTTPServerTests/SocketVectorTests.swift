// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import HTTPVectors
import Logging
import TLS
import TestSupport
import Testing

/// All cases of the vectors over a real socket.
///
/// The client must see the same statuses as `VectorTests`, and the same state of the connection.
@Suite(.scoped) struct SocketVectorTests {
    /// Has a route for each request of the cases without a result of their own, except `OPTIONS *`.
    private static let router: Router = {
        var router = Router()
        for case let asked in Vector.all.filter({ $0.served == nil }).flatMap(\.answered) {
            router.on(HTTPMethod(asked.method), asked.path, for: .read) { _, _ in
                .now(Response(.ok))
            }
        }
        for path in ["/hello", "/hello/{name}"] {
            router.on(.get, path, for: .read) { _, _ in .now(text("hello")) }
        }
        router.admission = { $0.path == "/secret" ? text("no", .unauthorized) : nil }
        return router
    }()

    @Test(arguments: [false, true])
    func `every case is answered over a socket as the machine answers it`(
        isSecure: Bool
    ) async throws {
        var settings = ServerSettings(address: .tcp(host: "127.0.0.1", port: TestPort.next()))
        if isSecure { settings.identity = try TestCertificates.identity() }
        let server = try Server.start(
            settings,
            router: Self.router,
            logger: .silent
        )
        do {
            let trust = isSecure ? try TestCertificates.trust() : nil
            for vector in Vector.all { try check(vector, at: server.boundAddress, trust) }
        } catch {
            await server.shutdown(grace: .zero)
            throw error
        }
        await server.shutdown(grace: .zero)
    }

    private func check(_ vector: Vector, at address: String, _ trust: ServerTrust?) throws {
        let client = try TestConnection(address, trust: trust)
        try client.send(vector.request)
        var toHead = vector.toHead[...]
        for status in vector.statuses {
            let isInterim = status == 100
            let seen = try client.response(
                toHead: isInterim || (toHead.popFirst() ?? false)
            )
            #expect(seen.status == status, "\(vector)")
            #expect(isInterim == (seen.fields["date"] == nil), "\(vector)")
        }
        switch vector.state {
        case "open":
            // The next request succeeds, so that no bytes of this one were left.
            try client.send("OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n")
            #expect(try client.response().status == 204, "\(vector)")
        case "more":
            // The client closes its side without a further request, and the server closes too.
            client.endSending()
            let rest = try client.restUntilClose()
            #expect(!rest.contains("HTTP/1.1 2"), "\(vector): \(rest)")
        default:
            #expect(try client.restUntilClose().isEmpty, "\(vector)")
        }
    }
}

extension Vector {
    /// The literal paths of the complete requests.
    fileprivate var answered: [(method: String, path: String)] {
        events.filter { $0.hasPrefix("answer ") }.compactMap { line in
            let words = line.split(separator: " ")
            let path = words[2].prefix { $0 != "?" }
            return path == "*" ? nil : (String(words[1]), String(path))
        }
    }

    /// Whether each complete request gets a response without content.
    fileprivate var toHead: [Bool] {
        events.filter { $0.hasPrefix("answer ") }.map { $0.hasPrefix("answer HEAD ") }
    }

    /// What is written for the case; `OPTIONS *` has no content here.
    fileprivate var statuses: [Int] {
        guard served == nil else { return words.dropLast().map { Int($0)! } }
        let asterisks = events.filter { $0.hasPrefix("answer OPTIONS *") }.count
        return words.dropLast().map { Int($0)! }.map { asterisks > 0 && $0 == 200 ? 204 : $0 }
    }

    fileprivate var state: String { String(words.last!) }

    private var words: [Substring] { (served ?? events.last!).split(separator: " ") }
}
