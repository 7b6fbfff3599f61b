// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import TestSupport
import Testing

@testable import pingd

/// What clients of the API may ask for.
@Suite(.scoped) struct HTTPLimitTests {
    @Test func `nothing said means what the server has by itself`() throws {
        let limits = try Settings.read().gatewaySettings.limits
        #expect(limits == GatewayLimits())
        #expect(limits.connections == 10_000 && limits.connectionsPerAddress == 0)
        #expect(limits.headerTimeout == .seconds(10) && limits.bodyTimeout == .seconds(60))
        #expect(limits.bodyProgressTimeout == .seconds(10) && limits.idleTimeout == .seconds(75))
        #expect(limits.writeTimeout == .seconds(30) && limits.pipelined == 128)
        #expect(limits.requestLineBytes == 8_192 && limits.headerBytes == 16_384)
        #expect(limits.fields == 100 && limits.bodyBytes == 1_048_576)
    }

    @Test func `every limit reaches the gateway`() throws {
        let limits = try Settings.read([
            "--http-max-connections", "1000000", "--http-max-connections-per-address", "7",
            "--http-header-timeout", "1ms", "--http-body-timeout", "1h",
            "--http-body-progress-timeout", "2s", "--http-idle-timeout", "3s",
            "--http-write-timeout", "4s", "--http-max-pipelined", "1",
            "--http-max-request-line", "64", "--http-max-fields", "8",
            "--http-max-header-bytes", "256", "--http-max-body", "67108864",
        ]).gatewaySettings.limits
        #expect(limits.connections == 1_000_000 && limits.connectionsPerAddress == 7)
        #expect(limits.headerTimeout == .milliseconds(1) && limits.bodyTimeout == .seconds(3_600))
        #expect(limits.bodyProgressTimeout == .seconds(2) && limits.idleTimeout == .seconds(3))
        #expect(limits.writeTimeout == .seconds(4) && limits.pipelined == 1)
        #expect(limits.requestLineBytes == 64 && limits.headerBytes == 256)
        #expect(limits.fields == 8 && limits.bodyBytes == 67_108_864)
    }

    @Test(
        arguments: [
            ("http-max-connections", 1...1_000_000),
            ("http-max-connections-per-address", 0...1_000_000),
            ("http-max-pipelined", 1...10_000), ("http-max-request-line", 64...1_048_576),
            ("http-max-fields", 8...10_000), ("http-max-header-bytes", 256...1_048_576),
            ("http-max-body", 1_024...67_108_864),
        ] as [(String, ClosedRange<Int>)]
    )
    func `a number out of bounds is one sentence that says the bounds`(
        name: String,
        range: ClosedRange<Int>
    ) throws {
        let below = range.lowerBound == 0 ? [] : ["\(range.lowerBound - 1)"]
        for value in below + ["\(range.upperBound + 1)", "many", "1e3", "5s"] {
            let words = "is not valid; use a number from \(range.lowerBound) to \(range.upperBound)"
            let isSize = ["line", "bytes", "body"].contains(where: name.hasSuffix)
            try expectRefusal(of: value, for: name, words + (isSize ? ", or a size like 4KiB" : ""))
        }
    }

    @Test(arguments: [
        "http-header-timeout", "http-body-timeout", "http-body-progress-timeout",
        "http-idle-timeout", "http-write-timeout",
    ])
    func `a time out of bounds is one sentence that says the bounds`(name: String) throws {
        for value in ["0s", "61m"] {
            try expectRefusal(of: value, for: name, "is out of range; use 1ms to 1h")
        }
        let variable = try #require(Setting.named(name)).variable
        #expect(
            try Settings.refusal(environment: [variable: "10"])
                == .configuration(
                    quoting:
                        "\(variable): \"10\" is not a duration; write one like 500ms, 3s, 2m or 1h"
                )
        )
    }

    private func expectRefusal(of value: String, for name: String, _ words: String) throws {
        let sentence = "\(name): \"\(value)\" \(words)"
        #expect(
            try Settings.refusal(["--\(name)", value])
                == StartFailure(sentence: "--" + sentence, exitStatus: .usage)
        )
        #expect(
            try Settings.refusal(file: "\(name): \(value)\n")
                == .configuration(quoting: "FILE:1: " + sentence)
        )
    }
}
