// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import TestSupport
import Testing
import TextForms

/// The bytes of responses.
@Suite(.scoped) struct AnswerTests {
    private func output(_ request: String, _ answer: ServerResponse) -> String {
        var connection = ServerConnection(limits: SharedLimits(HTTPLimits()), at: .origin)
        _ = request.withBytes { connection.receive($0, at: .origin) }
        _ = connection.respond(answer, at: .origin)
        return String(decoding: connection.unsent, as: UTF8.self)
    }

    private let get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
    private let date = "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n"

    @Test func `a response has the handler's fields and the server's`() {
        let answer = ServerResponse(
            .notFound,
            fields: ["Content-Type": "text/plain", "ETag": "\"1\""],
            body: Array("gone".utf8),
            requestID: "id-1",
            date: Conversation.date
        )
        #expect(
            output(get, answer) == "HTTP/1.1 404 Not Found\r\nContent-Type: text/plain\r\n"
                + "ETag: \"1\"\r\n" + date + "X-Request-Id: id-1\r\nContent-Length: 4\r\n\r\ngone"
        )
    }

    @Test func `a client can be told how long its connection stays open`() {
        var limits = HTTPLimits()
        limits.announcesIdle = true
        func output(_ request: String, idle: Duration) -> String {
            limits.idle = idle
            var connection = ServerConnection(limits: SharedLimits(limits), at: .origin)
            _ = request.withBytes { connection.receive($0, at: .origin) }
            _ = connection.respond(ServerResponse(.ok, date: Conversation.date), at: .origin)
            return String(decoding: connection.unsent, as: UTF8.self)
        }
        #expect(output(get, idle: .seconds(60)).contains("\r\nKeep-Alive: timeout=55\r\n"))
        #expect(!output(get, idle: .seconds(5)).contains("Keep-Alive"))
        let last = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
        #expect(!output(last, idle: .seconds(60)).contains("Keep-Alive"))
    }

    @Test func `HEAD gets the length and no content, for errors too`() {
        let head = "HEAD / HTTP/1.1\r\nHost: a\r\n\r\n"
        let answer = ServerResponse(.notFound, body: Array("gone".utf8), date: Conversation.date)
        #expect(
            output(head, answer)
                == "HTTP/1.1 404 Not Found\r\n" + date + "Content-Length: 4\r\n\r\n"
        )
        let broken = "HEAD / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"
        #expect(output(broken, answer).hasSuffix("Content-Length: 4\r\nConnection: close\r\n\r\n"))
    }

    @Test(arguments: [UInt16(204), 304])
    func `a status without content has no length`(code: UInt16) {
        let answer = ServerResponse(HTTPStatus(code), body: [1, 2, 3], date: Conversation.date)
        #expect(output(get, answer).hasSuffix(date + "\r\n"))
    }

    @Test func `a line end in a value cannot begin a field`() {
        let answer = ServerResponse(
            .ok,
            fields: ["X-Name": "a\r\nSet-Cookie: b\0c", "Bad Name": "1", "": "2"],
            date: Conversation.date
        )
        #expect(
            output(get, answer) == "HTTP/1.1 200 OK\r\nX-Name: a  Set-Cookie: b c\r\n" + date
                + "Content-Length: 0\r\n\r\n"
        )
    }

    @Test func `framing is the server's to say`() {
        let answer = ServerResponse(
            .ok,
            fields: [
                "content-length": "99", "Transfer-Encoding": "chunked", "DATE": "now",
                "X-Request-ID": "mine",
            ],
            date: Conversation.date
        )
        #expect(output(get, answer) == "HTTP/1.1 200 OK\r\n" + date + "Content-Length: 0\r\n\r\n")
    }

    @Test func `a handler may close the connection`() {
        let answer = ServerResponse(.ok, fields: ["Connection": "close"], date: Conversation.date)
        #expect(output(get, answer).hasSuffix("Content-Length: 0\r\nConnection: close\r\n\r\n"))
    }

    @Test func `an HTTP/1.0 client is told that its connection stays`() {
        let answer = ServerResponse(.ok, date: Conversation.date)
        let stays = output("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", answer)
        #expect(stays.hasSuffix("Content-Length: 0\r\nConnection: keep-alive\r\n\r\n"))
        let closes = output("GET / HTTP/1.0\r\n\r\n", answer)
        #expect(closes.hasSuffix("Content-Length: 0\r\nConnection: close\r\n\r\n"))
    }

    @Test func `a refusal before the body is answered at once and the body dropped`() {
        var connection = ServerConnection(limits: SharedLimits(HTTPLimits()), at: .origin)
        func feed(_ text: String) -> ServerEffect {
            text.withBytes { connection.receive($0, at: .origin) }
        }
        guard case .decide = feed("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhe")
        else {
            Issue.record("no head")
            return
        }
        let refusal = ServerResponse(.unauthorized, date: Conversation.date)
        #expect(connection.respond(refusal, at: .origin) == .wait)
        #expect(connection.unsentCount > 0)
        guard case .answer(let next, body: []) = feed("llo" + get) else {
            Issue.record("no request behind the body")
            return
        }
        #expect(next.path == "/")
    }

    @Test func `a body that is dropped may be broken, and is then the last`() {
        var connection = ServerConnection(limits: SharedLimits(HTTPLimits()), at: .origin)
        let head = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
        _ = head.withBytes { connection.receive($0, at: .origin) }
        _ = connection.respond(ServerResponse(.unauthorized, date: Conversation.date), at: .origin)
        let broken = Array(("zz\r\n" + get).utf8)
        #expect(connection.receive(broken.span, at: .origin) == .wait)
        _ = connection.sent(connection.unsentCount, at: .origin)
        #expect(connection.demand.ending == .sending)
    }

    @Test func `an answer that nobody asked for is ignored`() {
        var connection = ServerConnection(limits: SharedLimits(HTTPLimits()), at: .origin)
        let unasked = ServerResponse(.ok, date: Conversation.date)
        #expect(connection.respond(unasked, at: .origin) == .wait)
        #expect(connection.proceed(at: .origin) == .wait)
        #expect(connection.unsentCount == 0)
    }
}
