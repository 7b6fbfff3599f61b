// SPDX-License-Identifier: Apache-2.0

import Determinism
import TestSupport
import Testing

@testable import HTTP1

/// The one array behind `HeaderFields`, and the heads that use its memory again.
@Suite(.scoped) struct FieldStorageTests {
    private static let names = ["Host", "Cookie", "Via", "X-A", "X-Forwarded-For", "x_b"]

    @Test(arguments: 0..<20)
    func `fields change like a list, and no copy changes with them`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var (fields, list) = (HeaderFields(), [(name: String, value: String)]())
        var copies: [(HeaderFields, [String])] = []
        for step in 0..<120 {
            let name = Self.names[random.index(below: Self.names.count)]
            let value = String(repeating: "\(step)", count: random.index(below: 90))
            switch random.index(below: 12) {
            case 0:
                fields.remove(name)
                list.removeAll { $0.name == name }
            case 1:
                fields.set(name, value)
                let first = list.firstIndex { $0.name == name } ?? list.count
                list = list[..<first] + [(name, value)] + list[first...].filter { $0.name != name }
            case 2: fields.reserve(random.index(below: 5_000), fields: random.index(below: 30))
            case 3 where list.count < 30:
                fields.append(contentsOf: fields)
                list += list
            case 4 where step % 3 == 0:
                fields.drop(.host)
                list.removeAll { $0.name == "Host" }
            case 5: copies.append((fields, list.map { "\($0): \($1)" }))
            default:
                fields.append(name, value)
                list.append((name, value))
            }
            #expect(fields.map { "\($0): \($1)" } == list.map { "\($0): \($1)" })
            let hosts = list.count { $0.name == "Host" }
            #expect(fields.contains(.host) == (hosts > 0) && fields.repeats(.host) == (hosts > 1))
        }
        for (copy, lines) in copies { #expect(copy.map { "\($0): \($1)" } == lines) }
    }

    @Test func `a head that is passed on leaves the received one as it was`() throws {
        let text = "GET /?a HTTP/1.1\r\nHost: b\r\nConnection: close\r\nVia: y\r\nX: z\r\n\r\n"
        let received = try Head.parse(Array(text.utf8), HTTPLimits())
        var passed = received.passedOn()
        passed.drop(.revealing)
        passed.add(.via, "own")
        passed.add(.pingdLogin, "ann")
        passed.add(.pingdTimeout, "1500")
        passed.target = "/other?b"
        #expect(passed.loginOwner == "ann" && passed.timeout == .milliseconds(1_500))
        let sent = "GET /other?b HTTP/1.1\r\nHost: b\r\nX: z\r\nVia: own\r\n\r\n"
        #expect(ClientExchange(passed).outputText == sent)
        #expect(try received == Head.parse(Array(text.utf8), HTTPLimits()))
    }
}
