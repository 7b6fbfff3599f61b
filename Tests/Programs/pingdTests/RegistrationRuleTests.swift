// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import GatewayTraffic
@testable import pingd

/// `--service-register` with ports for one service, which confine its token for deploys.
@Suite(.scoped) struct RegistrationRuleTests {
    private static let warning: String = "a token for deploys may publish any port"

    @Test(arguments: [
        "shop=127.0.0.1", "shop=127.0.0.1/32", "shop=127.0.0.1:0-9", "shop=127.0.0.1:9-8",
        "shop=127.0.0.1:1-65536", "shop=127.0.0.1:1-", "shop=localhost:80", "shop=::1:80",
        "shop/a=127.0.0.1:80", "=127.0.0.1:80", "127.0.0.1:80", "shop=127.0.0.1:80,127.0.0.1:81",
    ])
    func `an entry that could allow more than was meant is refused`(entry: String) throws {
        let refusal = try Settings.refusal(["--service-register", entry])
        #expect(refusal?.sentence.contains("or shop=127.0.0.1:20000-20999") == true)
    }

    @Test func `flags, a variable and a file give the same entries`() throws {
        let texts: [String] = ["shop=10.0.0.0/24:80-89", "shop=[::1]:80", "blog=[fd00::/8]:80"]
        let all: [Configuration] = try [
            Settings.read(texts.flatMap { ["--service-register", $0] }),
            Settings.read(environment: ["PINGD_SERVICE_REGISTER": texts.joined(separator: ",")]),
            Settings.read(
                file: "service-register:\n  shop: [10.0.0.0/24:80-89, '[::1]:80']\n"
                    + "  blog: '[fd00::/8]:80'"
            ),
        ]
        let wanted: [RegistrationRule] = texts.compactMap(RegistrationRule.init)
        #expect(wanted.count == 3 && all.allSatisfy { $0.services.registrable == wanted })
    }

    private func put(_ name: String, _ body: String, at node: NodeProcess) throws -> TestResponse {
        let client = try TestConnection(node.httpAddress)
        try client.send(
            "PUT /services/\(name) HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer secret\r\n"
                + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
        )
        return try client.response()
    }

    @Test func `a service with its own ports is registered nowhere else, also after a reload`()
        throws
    {
        let own: UInt16 = TestPort.next()
        let admin: UInt16 = TestPort.next()
        let tokens = try TemporaryFile("secret read deploy=shop,blog")
        let base: String = "http-token-file: \(tokens.path)\nservice-register: "
        let node = try ReloadedNode("n", base + "127.0.0.1/32")
        func register(_ name: String, _ address: String, _ more: String = "") throws -> Int {
            try put(name, #"{"address":"\#(address)"\#(more)}"#, at: node.process).status
        }
        let log: CollectedText = node.process.program.errors
        #expect(log.wait(for: Self.warning)?.contains("services=blog,shop") == true)
        #expect(try register("shop/instances/admin", "http://127.0.0.1:\(admin)") == 201)

        try #require(try node.reload(base + "[127.0.0.1/32, 'shop=127.0.0.1:\(own)']"))
        try eventually { log.lines(from: 0).contains { $0.hasSuffix("services=blog") } }
        let former = try node.process.ask(
            "GET /services/shop/instances/admin",
            fields: ["Authorization: Bearer secret"]
        )
        #expect(former.status == 404)
        let refused: [String] = [
            "http://localhost:\(admin)", "tcp://127.0.0.1:\(admin)", "http://0.0.0.0:\(admin)",
            "http://[::ffff:127.0.0.1]:\(admin)", "http://127.0.0.2:\(own)", "http://127.0.0.1",
        ]
        for address in refused {
            #expect(try register("SHOP/instances/a", address) == 403, "\(address)")
        }
        let check: String = #","check":"http://127.0.0.1:\#(admin)/reset""#
        #expect(try register("shop/instances/a", "http://127.0.0.1:\(own)", check) == 403)
        #expect(try register("shop/instances/a", "http://127.0.0.1:\(own)") == 201)
        #expect(try register("blog/instances/a", "http://127.0.0.1:\(admin)") == 201)

        try #require(try node.reload(base + "shop=127.0.0.1:\(own)"))
        #expect(try register("blog/instances/b", "http://127.0.0.1:\(own)") == 403)
        #expect(log.lines(from: 0).count { $0.contains(Self.warning) } == 2)
    }
}
