// SPDX-License-Identifier: Apache-2.0

import ACME
import TestSupport
import Testing

@testable import GatewayACME
@testable import GatewayTraffic

@Suite(.scoped) struct ChallengeSnapshotTests {
    @Test func `a challenge is answered while a round holds the certificates`() {
        let state = CertificateState(name: "n", run: 1)
        state.change { certificates in
            certificates.table.reports.change("a.test") {
                $0.challenge = Challenge(token: "token", thumbprint: "account")
            }
        }
        let answers: [String?] = state.change { _ in
            ["a.test", "b.test"].map { state.answer(to: "token", at: $0) }
        }
        #expect(answers == ["token.account", nil])
    }

    @Test func `challenges are answered for a gateway that has failed, until it is forgotten`() {
        var peers = GatewayPeers()
        _ = peers.follow(["a": "1", "b": "1"], left: [], at: 0)
        for name in ["a", "b"] {
            _ = peers.heard(from: name, thumbprint: name, failure: nil, at: 0)
        }
        _ = peers.follow([:], left: ["a"], at: 1)
        #expect(peers.absentThumbprints == ["b": "b"])
        _ = peers.follow([:], left: ["a", "b"], at: 2)
        #expect(peers.absentThumbprints.isEmpty)
    }
}
