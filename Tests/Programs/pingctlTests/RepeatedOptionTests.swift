// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import TestSupport
import Testing

@testable import pingctl

/// No value on a command line is dropped.
@Suite(.scoped) struct RepeatedOptionTests {
    private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

    @Test(arguments: [
        ("send --text first --text secret", "--text"),
        ("send --text=first --text secret", "--text"),
        ("send --queue a --queue b job", "--queue"),
        ("members -o json --output name", "--output"),
        ("members --output=json -o=name", "-o"),
        ("--timeout 1s members --timeout 2s", "--timeout"),
        ("proxy web2 / -X PUT -iX POST", "-X"),
        ("proxy web2 / -dX PUT POST -X PUT", "-X"),
        ("queues settings orders --attempts 1 --attempts 2", "--attempts"),
        ("queues jobs q --timeout 1s --timeout 2s", "--timeout"),
        ("services --token-file a --token-file b", "--token-file"),
        ("run --service a --service b -- true", "--service"),
    ])
    func `two values for one option are refused`(line: String, option: String) throws {
        let outcome = try TestProgram("pingctl").run(["--url", TestPort.address()] + words(line))
        #expect(outcome.status == 64)
        #expect(outcome.errors.hasPrefix("pingctl: \(option) is given twice"), "\(outcome.errors)")
        #expect(!outcome.errors.contains("secret"))
    }

    @Test(arguments: [
        "send --text a --text=a", "members -o json --output json", "members --watch --watch",
        "send --to a --to b hello", "proxy web2 / -dX a=1 PUT -X PUT -d b=2",
        "consume --queue a --lease 5s -- worker --lease 6s --lease 7s",
    ])
    func `the same value, a list, and the options of another program are accepted`(line: String) {
        #expect(throws: Never.self) { try PingctlCommand.read(words(line)) }
    }

    @Test func `the data of a proxied request is joined as curl joins it`() throws {
        let server = try CannedServer(.json("{}"))
        _ = try TestProgram("pingctl").run(
            words("proxy web2 /form -d a=1 --data @- -d c=3 --url \(server.url)"),
            input: "b=2"
        )
        #expect(server.requests.first?.hasSuffix("\r\n\r\na=1&b=2&c=3") == true)
    }
}
