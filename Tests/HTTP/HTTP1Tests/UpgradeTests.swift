// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing
import TextForms

@testable import HTTP1

/// Connections that go over to another protocol, on both sides.
@Suite(.scoped) struct UpgradeTests {
    private static let request = """
        GET /chat HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\nUpgrade: echo\r\n\r\n
        """

    /// A server's connection that has accepted `request`.
    private struct Accepted: ~Copyable {
        var connection = ServerConnection(limits: SharedLimits(HTTPLimits()), at: .origin)
        var now = Instant.origin

        init(followedBy bytes: String = "") {
            receive(UpgradeTests.request + bytes)
            let response = ServerResponse(
                .switchingProtocols,
                fields: ["Upgrade": "echo"],
                date: Conversation.date
            )
            connection.upgrade(response, at: now)
        }

        mutating func receive(_ text: String) {
            _ = text.withBytes { connection.receive($0, at: now) }
        }

        mutating func next() -> BodyPiece? { connection.nextPiece(at: now) }
        mutating func want(_ count: Int) { connection.want(count, at: now) }
        var demand: SocketDemand { connection.demand }
        var deadline: Instant? { connection.nextDeadline }

        mutating func taken() -> String {
            let bytes = connection.unsent
            _ = connection.sent(bytes.count, at: now)
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    private static func content(_ text: String) -> BodyPiece { .content(Array(text.utf8)) }

    @Test func `after 101 the bytes of both sides pass as they are`() {
        var one = Accepted(followedBy: "early")
        #expect(
            one.taken()
                == "HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\n"
                + "Connection: Upgrade\r\n\r\n"
        )
        #expect(one.next() == nil, "nothing is wanted yet")
        one.want(100)
        #expect(one.next() == Self.content("early"))
        one.receive("GET / HTTP/9\n\u{0}")
        #expect(one.next() == Self.content("GET / HTTP/9\n\u{0}"))
        one.connection.send(Array("\r\n0\r\n".utf8)[...], at: one.now)
        #expect(one.taken() == "\r\n0\r\n")
    }

    @Test func `a client may end its side and read on`() {
        var one = Accepted()
        _ = one.taken()
        one.want(100)
        one.receive("last")
        #expect(one.connection.receiveEnd(at: one.now) == .wait)
        #expect(one.next() == Self.content("last"))
        #expect(one.next() == .end(trailers: [:]))
        #expect(one.demand.ending == .none)
        one.connection.send(Array("more".utf8)[...], at: one.now)
        #expect(one.taken() == "more")
        _ = one.connection.endStream(closes: false, at: one.now)
        #expect(one.demand.ending == .both)
    }

    @Test func `a silent connection has no deadline, and one that takes nothing has`() {
        var one = Accepted()
        _ = one.taken()
        one.want(100)
        #expect(one.deadline == nil)
        one.connection.send(Array("more".utf8)[...], at: one.now)
        #expect(one.deadline == one.now + .seconds(30))
    }

    @Test func `bytes that nobody wants stay with the client`() {
        var one = Accepted()
        one.receive(String(repeating: "x", count: 16 * 1_024))
        #expect(one.demand.reads == false)
        one.want(16 * 1_024)
        #expect(one.next() != nil)
        #expect(one.demand.reads == true)
    }

    // MARK: The client's side

    private static let asking = Head(
        .get,
        "/chat",
        fields: ["Host": "a", "Upgrade": "echo"]
    )
    private static let accepted =
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n"

    @Test func `a client that asks for another protocol gets its bytes`() {
        var exchange = ClientExchange(Self.asking)
        #expect(
            exchange.outputText
                == "GET /chat HTTP/1.1\r\nHost: a\r\nUpgrade: echo\r\nConnection: Upgrade\r\n\r\n"
        )
        exchange.receive(Self.accepted + "one")
        exchange.write("two")
        #expect(exchange.outputText.hasSuffix("\r\n\r\ntwo"))
        #expect(exchange.taken == 3)
        exchange.endRequest()
        #expect(exchange.connection.demand.ending == .sending)
        exchange.receive("three")
        exchange.receiveEnd()
        #expect(exchange.record == ["head 101", "body onethree", "end", "closed"])
    }

    @Test func `a server that goes on with HTTP may be asked again`() {
        var exchange = ClientExchange(Self.asking)
        exchange.receive("HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno")
        #expect(exchange.record == ["head 403", "body no", "end", "idle"])
    }

    @Test func `a change of protocol that nobody asked for is refused`() {
        var exchange = ClientExchange(Head(.get, "/", fields: ["Host": "a"]))
        exchange.receive(Self.accepted)
        #expect(exchange.record == ["malformed upgrade", "closed"])
    }

    @Test func `the wish counts if Connection names it`() {
        let wishes: [(HeaderFields, String?)] = [
            (["Connection": "upgrade", "Upgrade": "a, b"], "a, b"),
            (["Connection": "close", "connection": "x , UPGRADE", "Upgrade": "a"], "a"),
            (["Connection": "close", "Upgrade": "a"], nil), (["Upgrade": "a"], nil),
            (["Connection": "upgrade"], nil),
        ]
        for (fields, wanted) in wishes { #expect(fields.wantedUpgrade == wanted, "\(fields)") }
    }

    @Test func `a relayed request says that it asks for another protocol`() throws {
        let head = Head(
            .get,
            "/chat",
            fields: ["Upgrade": "echo"],
            length: .chunked,
            isUpgrade: true
        )
        var reader = ProxyFrameReader(.request)
        reader.receive(
            try #require(ProxyFrameWriter.request(head)) + ProxyFrameWriter.content([1, 2][...])
        )
        #expect(try reader.next() == .request(head))
        #expect(try reader.next() == .content([1, 2]))
    }

    @Test func `a relayed response is 101 only where that was asked for`() throws {
        let head = Head(.switchingProtocols, fields: ["Upgrade": "echo"])
        let bytes =
            try #require(ProxyFrameWriter.response(head)) + ProxyFrameWriter.content([1, 2][...])
        var reader = ProxyFrameReader(.responseToUpgrade)
        reader.receive(bytes)
        #expect(try reader.next() == .response(head))
        #expect(try reader.next() == .content([1, 2]))
        var other = ProxyFrameReader(.response(isToHead: false))
        other.receive(bytes)
        #expect(throws: ProxyFault.invalid) { try other.next() }
    }
}
