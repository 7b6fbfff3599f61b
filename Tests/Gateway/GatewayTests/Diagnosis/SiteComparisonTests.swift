// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TestSupport
import Testing

@testable import Findings
@testable import GatewayTraffic

/// Gateways that serve one site in different ways.
@Suite(.scoped) struct SiteComparisonTests {
    @Test(arguments: [
        ("a.test web cookie -", "a.test web - -", "keeps them by cookie"),
        ("*.b.test web cookie -", "a.b.test web address -", "keeps them by cookie"),
        ("a.b.test/x web address -", "*.b.test/x web - -", "keeps them by address"),
        ("a.test web cookie -", "a.test old cookie -", "sends them to web"),
        ("a.test web - true", "a.test web - false", "HTTPS to a.test fails at own"),
        ("a.test web - true", "a.test web - -", nil),
        ("a.test web - -", "a.test old - -", nil),
        ("a.test web cookie -", "b.test web - -", nil),
        ("*.b.test web cookie -\na.b.test api - -", "a.b.test api - -", nil),
    ])
    func `a gateway finds what it does less than another`(
        theirs: String,
        own: String,
        words: String?
    ) {
        let (other, list) = (SiteList(text: Array(theirs.utf8)), SiteList(text: Array(own.utf8)))
        var facts = SiteFacts()
        facts.differences = list.differences(from: other, of: "other")
        let found = facts.findings(at: "own").map(\.summary)
        #expect(
            found.count == (words == nil ? 0 : 1) && found.allSatisfy { $0.contains(words ?? "") }
        )
        #expect(other.text == theirs + "\n")
    }
}
