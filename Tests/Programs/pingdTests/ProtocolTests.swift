// SPDX-License-Identifier: Apache-2.0

import Memberlist
import TestSupport
import Testing

@testable import pingd

/// What is said to the other members, and what is taken from them.
@Suite(.scoped) struct ProtocolTests {
    private static let serf = Member.Versions(min: 2, max: 5, current: 4)

    @Test func `--serf stands for the delegate versions of Serf`() throws {
        let settings = try Settings.read(["--serf"]).nodeSettings
        #expect(settings.delegateVersions == Self.serf)
        #expect(settings.announcesLeaveToSerf)
        #expect(settings.protocolVersion == 2)
        let file = try Settings.read(file: "serf: true").nodeSettings
        #expect(file.delegateVersions == Self.serf)
    }

    @Test func `a refused node says so, and never that it has joined`() throws {
        let picky = try NodeProcess("picky", ["--cidrs-allowed", "127.0.0.1/32"])
        let node = try NodeProcess("node", ["--advertise", "127.0.0.2", "--join", picky.address])
        try eventually { try node.ask("GET /status").body.contains("node was rejected") }
        #expect(try node.ask("GET /readyz").status == 503)
        try eventually { node.program.errors.text.contains("refuses this node") }
        #expect(!node.program.errors.text.contains("joined the cluster"))
    }

    @Test func `a delegate version that is given beats the one of --serf`() throws {
        let flags = ["--serf", "--delegate-protocol-version", "5"]
        let expected = Member.Versions(min: 2, max: 5, current: 5)
        #expect(try Settings.read(flags).node.delegateVersions == expected)
        let environment = ["PINGD_DELEGATE_PROTOCOL_MIN": "3"]
        let fewer = Member.Versions(min: 3, max: 5, current: 4)
        let configuration = try Settings.read(["--serf"], environment: environment)
        #expect(configuration.node.delegateVersions == fewer)
    }

    @Test(arguments: [
        (
            ["--delegate-protocol-min", "1"],
            "--delegate-protocol-min: the delegate version 0 is out of range; use 1 (min) to "
                + "0 (max)"
        ),
        (
            ["--serf", "--delegate-protocol-version", "6"],
            "--delegate-protocol-version: the delegate version 6 is out of range; use 2 (min) to "
                + "5 (max)"
        ),
        (
            ["--delegate-protocol-max", "256"],
            "--delegate-protocol-max: \"256\" is not valid; use a number from 0 to 255"
        ),
        (
            ["--protocol-version", "0"],
            "--protocol-version: \"0\" is not valid; use a number from 1 to 5"
        ),
        (
            ["--protocol-version", "6"],
            "--protocol-version: \"6\" is not valid; use a number from 1 to 5"
        ),
    ])
    func `versions that cannot be are refused`(flags: [String], sentence: String) throws {
        let expected = StartFailure(sentence: sentence, exitStatus: .usage)
        #expect(try Settings.refusal(flags) == expected)
    }

    @Test func `what is said of the protocol reaches the node`() throws {
        let settings = try Settings.read([
            "--protocol-version", "1", "--no-verify-incoming", "--no-verify-outgoing",
            "--no-compression", "--delegate-protocol-max", "9",
        ]).nodeSettings
        #expect(settings.protocolVersion == 1)
        #expect(!settings.verifyIncoming && !settings.verifyOutgoing && !settings.compression)
        #expect(settings.delegateVersions == Member.Versions(min: 0, max: 9, current: 0))
        let standard = try Settings.read().nodeSettings
        #expect(standard.verifyIncoming && standard.verifyOutgoing && standard.compression)
        #expect(standard.protocolVersion == 2)
    }
}
