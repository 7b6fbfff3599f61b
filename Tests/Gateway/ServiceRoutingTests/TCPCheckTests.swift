// SPDX-License-Identifier: Apache-2.0

import ServiceRouting
import TestSupport
import Testing

/// Rounds of the default check with scripted servers.
@Suite(.scoped) struct TCPCheckTests {
    private var check = TCPCheck(timeout: .seconds(2))

    private static func packet(_ sequence: UInt8, _ payload: [UInt8]) -> [UInt8] {
        [UInt8(payload.count), 0, 0, sequence] + payload
    }

    private static func error(_ code: Int, sequence: UInt8 = 0) -> [UInt8] {
        packet(sequence, [0xFF, UInt8(code & 0xFF), UInt8(code >> 8)] + "#HY000No".utf8)
    }

    private static let handshake: [UInt8] = packet(0, [10] + "5.5.5-10.11.6-MariaDB\0salt".utf8)

    /// Runs a round with a connection that the server sees, and returns the actions.
    private mutating func round(_ events: TCPCheck.Event...) -> [TCPCheck.Action] {
        let isHidden: Bool = check.begin()
        #expect(!isHidden)
        return ([.connected] + events).flatMap { check.receive($0) }
    }

    @Test(
        arguments: [
            (error(1_129), .refusing("error 1129: No")), (error(1_040), .full("error 1040: No")),
            (Array("-DENIED protected\r\n".utf8), .refusing("-DENIED protected")),
            (Array("421 later\r\n".utf8), .full("421 later")), (Array("220 hi\r\n".utf8), .passed),
            ([0, 0, 0, 4, 0, 0, 0, 0, 0], .passed),
        ] as [([UInt8], TCPCheck.Verdict)]
    )
    mutating func `a greeting decides the check`(bytes: [UInt8], verdict: TCPCheck.Verdict) {
        #expect(round(.received(bytes)).last == .judge(verdict))
    }

    @Test mutating func `a close is a refusal only before the hang-up`() {
        #expect(round(.closed).last == .judge(.refusing("")))
        for _ in 0..<4 { #expect(round(.silence, .closed).last == .judge(.passed)) }
        #expect(round(.silence, .received(Array("-ERR empty".utf8))).last == .judge(.passed))
        #expect(round(.silence, .timeout).last == .hangUp)
    }

    @Test mutating func `MariaDB never gets a hang-up before its decision on a login`() {
        let question: [UInt8] = Self.packet(2, [0xFE] + "client_ed25519\0salt".utf8)
        for _ in 0..<5 {
            let start = round(
                .received([] + Self.handshake[..<9]),
                .received([] + Self.handshake[9...])
            )
            #expect(!start.contains(.hangUp) && !start.contains(.judge(.passed)))
            let signature: [UInt8] = Self.packet(3, Array(repeating: 0, count: 64))
            let answer = check.receive(.received(question))
            #expect(answer == [.send(signature)])
            let end = check.receive(.received(Self.error(1_045, sequence: 4)))
            #expect(end.suffix(2) == [.hangUp, .judge(.passed)])
        }
        #expect(round(.timeout) == [])
    }

    @Test mutating func `a greeting that came after the hang-up is waited for next time`() {
        #expect(round(.silence, .received(Self.handshake)).contains(.hangUp))
        #expect(round() == [])
    }

    @Test(arguments: [false, true])
    mutating func `a server that may count checks sees no more, until its port was closed`(
        isSSH: Bool
    ) {
        if isSSH { _ = round(.received(Array("SSH-2.0-OpenSSH_10.0\r\n".utf8))) }
        for _ in 0..<(isSSH ? 0 : 3) {
            _ = round(.received(Self.handshake), .received(Self.error(1_043, sequence: 2)))
        }
        let isHidden: Bool = check.begin()
        let actions = check.receive(.connected)
        #expect(isHidden && actions == [.judge(.passed)])
        _ = check.receive(.unreachable)
        #expect(round() == [.listen(.milliseconds(250))])
    }
}
