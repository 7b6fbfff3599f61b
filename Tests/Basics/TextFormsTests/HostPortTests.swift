// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing
import TextForms

@Suite(.scoped) struct HostPortTests {
    /// The host and, after a space, the port.
    private func shown(_ parts: HostPort) -> String {
        parts.port.map { "\(parts.host) \($0)" } ?? parts.host
    }

    @Test(arguments: [
        ("", ""), ("a", "a"), ("a:1", "a 1"), (":1", " 1"), ("a:x", "a x"), ("[::1]", "[::1]"),
        ("[::1]:2", "[::1] 2"), ("[fe80::1%eth0]:2", "[fe80::1%eth0] 2"), ("[a:1", "[a 1"),
    ])
    func `both rules split the usual forms alike`(text: String, parts: String) {
        #expect(shown(HostPort(typed: text[...])) == parts)
        #expect(shown(HostPort(authority: text)) == parts)
    }

    @Test(arguments: [
        ("::1", "::1", ": 1"), ("a:b:1", "a:b:1", "a:b 1"), ("a:", "a ", "a"),
        ("[::1]:", "[::1] ", "[::1]"), ("[::1]x:2", "[::1]x:2", "[::1]x 2"),
        ("a:1]", "a 1]", "a:1]"),
    ])
    func `the rules differ at their edges`(text: String, typed: String, authority: String) {
        #expect(shown(HostPort(typed: text[...])) == typed)
        #expect(shown(HostPort(authority: text)) == authority)
    }

    @Test func `a port is digits alone`() {
        #expect(["0", "080", "65535"].map(HostPort.portNumber) == [0, 80, 65_535])
        #expect(["", "+1", "-0", " 1", "65536"].compactMap(HostPort.portNumber) == [])
    }

    @Test func `an IPv6 literal is written in brackets`() {
        #expect(HostPort.text(host: "::1", port: 80) == "[::1]:80")
        #expect(HostPort.text(host: "::1", port: nil) == "[::1]")
        #expect(HostPort.text(host: "a", port: 0) == "a:0")
    }

    @Test func `a host name has 1 to 253 plain bytes`() {
        #expect(["a", "A-1_b.", String(repeating: "a", count: 253)].allSatisfy(HostName.isValid))
        #expect(
            !["", "a:1", "é", String(repeating: "a", count: 254)].contains(where: HostName.isValid)
        )
    }
}
