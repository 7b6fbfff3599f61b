// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TestSupport
import Testing

@testable import Findings
@testable import GatewayTraffic

/// Gateways that serve one site in different ways.
@Suite(.scoped) struct SiteComparisonTests {
    @Test(arguments: [
        ("site a.test web cookie", "site a.test web -", "keeps them by cookie"),
        ("site *.b.test web cookie", "site a.b.test web address", "keeps them by cookie"),
        ("site a.b.test/x web address", "site *.b.test/x web -", "keeps them by address"),
        ("site a.test web cookie", "site a.test old cookie", "sends them to web"),
        ("site a.test web cookie", "site a.test web cookie\nsite a.test/x/y api -", "a.test/x/y"),
        ("site a.test api -\nsite a.test/x web cookie", "site a.test api -", "sends them to web"),
        ("site a.test/x web cookie", "site a.test/xy api -", nil),
        ("site a.test web -\ntls a.test", "site a.test web -\ntls", "HTTPS to a.test fails at own"),
        ("redirect a.test\ntls a.test", "redirect a.test\ntls b.test", "HTTPS to a.test fails"),
        ("site *.b.test web -\ntls a.b.test", "site *.b.test web -\ntls", "HTTPS to a.b.test"),
        ("site a.b.test web -\ntls a.b.test", "site *.b.test web -\ntls a.b.test", nil),
        ("site a.b.test web -\ntls a.b.test", "site a.b.test web -\ntls *.b.test", nil),
        ("site a.test web -\ntls a.test", "site a.test web -", nil),
        ("site a.test web -", "site a.test old -", nil),
        (
            "policy a.test allow=1\nsite a.test web -", "site a.test web -",
            "differ in allow for a.test"
        ),
        (
            "site a.test web -", "policy a.test/x timeout=1\nsite a.test web -",
            "timeout for a.test/x"
        ),
        (
            "policy a.test allow=1\nsite a.test web -", "policy a.test allow=1\nsite a.test old -",
            nil
        ),
        ("site a.test web cookie", "site b.test web -", nil),
        ("site *.b.test web cookie\nsite a.b.test api -", "site a.b.test api -", nil),
    ])
    func `a gateway finds what it does less than another`(
        theirs: String,
        own: String,
        words: String?
    ) {
        let (other, list) = (SiteList(text: Array(theirs.utf8)), SiteList(text: Array(own.utf8)))
        var facts = SiteFacts()
        facts.differences = list.differences(from: other, of: "other")
        let found = facts.kinds(at: "own").joined().map(\.summary)
        #expect(
            found.count == (words == nil ? 0 : 1) && found.allSatisfy { $0.contains(words ?? "") }
        )
        #expect(other.text == theirs + "\n")
    }

    @Test func `a reloaded gateway's sites are not filed under its former tag`() throws {
        let former = SiteList(text: Array("site a.test web cookie\n".utf8))
        let reloaded = SiteList(text: Array("site a.test web -\n".utf8))
        let (tag, own, lists) = (try #require(former.tag), SiteList(PublicSettings()), SiteLists())
        func sources(_ gateways: (name: String, tag: String, isAlive: Bool)...) -> [String] {
            lists.sources(among: gateways, own: own) { ["witness"] }.map(\.name)
        }
        #expect(sources(("b", tag, true)) == ["b"])
        lists.add(reloaded)
        #expect(lists.all[tag] == nil)
        #expect(sources(("b", tag, true), ("c", tag, true)) == ["b", "c"])
        #expect(sources(("c", tag, false)) == ["witness"])
        lists.add(former)
        #expect(sources(("c", tag, false)) == [])
        #expect(lists.all.mapValues(\.text) == [tag: former.text])
    }

    @Test func `a check of very many failing hosts stays short, and hides no fault`() {
        let hosts = (1...5_000).map { ("h\($0).test", GatewayFacts.Fault.noInstance) }
        let reply = SiteCheck.reply(Dictionary(uniqueKeysWithValues: hosts))
        guard case .checked(let faults) = SiteCheck.report(.success(reply)) else {
            return #expect(Bool(false))
        }
        #expect(faults.count == 1_001 && faults["*"] == .noInstance)
        #expect(SiteCheck.report(.success(Array("site a.test web -\n".utf8))) == .unable)
        let later = Array("checked\nnews\nfault a.test new-kind\n".utf8)
        #expect(SiteCheck.report(.success(later)) == .checked(["a.test": .other]))
    }
}
