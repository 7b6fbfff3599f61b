// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// What the dashboard says about trouble, now and after a reload, in a real browser.
    @Suite(.enabled(if: TestRun.has("chromium"), "no Chromium: scripts/test --peers"))
    struct DashboardHistoryTests {
        private static let table = """
            [...document.querySelectorAll('#rows tr[data-name]')]
              .map(row => row.dataset.name + ' ' + row.dataset.state)
            """

        private static func isLive(_ rows: Int) -> String {
            "document.documentElement?.dataset.link === 'live' && "
                + "document.querySelectorAll('#rows tr[data-name]').length === \(rows)"
        }

        private static let isOpen = """
            document.querySelector('tr.details .member-history .kind.dead') !== null
              && document.querySelector('tr.details details[open] li') !== null
            """

        @Test func `a dead member comes first, with what led to it, and still does after a reload`()
            throws
        {
            let node = try NodeProcess.local("node1")
            let other = try NodeProcess.local("node2", ["--join", node.address])
            let page = try BrowserPage()
            try page.resize(1_280, 880)
            try page.go(to: node.url)
            try page.waits("both members", until: Self.isLive(2))
            try page.waits(
                "that all is well",
                until: "document.getElementById('status').innerText.startsWith('No problems found')"
            )
            other.program.send(signal: SIGKILL)
            let isFirst = """
                document.querySelector('main > section').id === 'status'
                  && document.querySelector('#findings li.error')?.innerText.includes('node2')
                  && document.title.startsWith('1 wrong: ')
                """
            try page.waits("who is dead, first of all", until: isFirst)
            let states: String = try page.text(of: "t-members-more")
            #expect(states == "1 dead")
            try page.run("document.querySelector('#findings button').click()")
            try page.waits("the history, with its evidence", until: Self.isOpen)
            try page.waits(
                "the member in the address",
                until: "location.hash === '#member=node2'"
            )
            try page.waits(
                "the first sample in a chart",
                within: .seconds(40),
                until: "document.querySelector('#c-members path.alive') !== null"
            )

            try page.run("window.isOld = true; location.reload()")
            try page.waits(
                "the same after a reload",
                until: "window.isOld === undefined && \(Self.isLive(2)) && \(isFirst)"
            )
            try page.waits("the same history", until: Self.isOpen)
            try page.waits(
                "the past in the stream and in the charts",
                until: """
                    document.querySelector('#events .kind.dead') !== null
                      && document.querySelector('#c-members path.alive') !== null
                    """
            )
            #expect(page.complaints == [])
            try page.close()
        }

        @Test func `the doctor runs on request, has a matrix for the keyboard, and grows old`()
            throws
        {
            let node = try NodeProcess.local("node1")
            let other = try NodeProcess.local("node2", ["--join", node.address])
            let page = try BrowserPage()
            try page.go(to: node.url)
            try page.waits("both members", until: Self.isLive(2))
            let asked = page.events("Network.requestWillBeSent").compactMap {
                ($0["request"] as? [String: Any])?["url"] as? String
            }
            #expect(!asked.contains { $0.contains("/doctor") })
            try page.run("document.getElementById('examine').click()")
            try page.waits(
                "the matrix",
                within: .seconds(40),
                until: "document.querySelectorAll('#matrix [role=gridcell]').length === 4"
            )
            try page.run("document.querySelector('#matrix [tabindex]').focus()")
            for key in ["Home", "ArrowUp", "ArrowRight"] { try page.press(key) }
            let measured: String = try page.text(of: "measured")
            #expect(measured.hasPrefix("node1 to node2: "))
            other.program.send(signal: SIGTERM)
            try page.waits(
                "that the result is old",
                until: """
                    document.getElementById('doctor-verdict').textContent.startsWith('Old result')
                      && document.getElementById('doctor-note').textContent.includes('changed')
                    """
            )
            #expect(page.complaints == [])
            try page.close()
        }

        @Test func `the address has the filters, and a state's chip shows that state alone`() throws
        {
            let node = try NodeProcess.local("web-1", ["--meta", "zone=1a"])
            for name in ["db-1", "db-2"] {
                _ = try NodeProcess.local(name, ["--join", node.address, "--meta", "zone=1b"])
            }
            try node.sees(alive: "db-1", "db-2", "web-1")
            let page = try BrowserPage()
            try page.go(to: node.url + "/#state=alive&name=db-*")
            try page.waits("both databases", until: Self.isLive(2))
            #expect(
                try page.value(Self.table, as: [String].self)
                    == ["db-1 alive", "db-2 alive"]
            )
            try page.run("document.getElementById('only-dead').click()")
            try page.waits("no dead database", until: Self.isLive(0))
            try page.waits(
                "the state in the address",
                until: "location.hash === '#state=dead&name=db-*'"
            )
            try page.run("document.getElementById('only-dead').click()")
            try page.waits("both, whatever their state", until: Self.isLive(2))
            for (filter, rows) in [("zone=1?", 3), ("*-1", 2), ("web", 1), ("d?", 0)] {
                try page.run("location.hash = 'name=' + encodeURIComponent('\(filter)')")
                try page.waits("what fits \(filter)", until: Self.isLive(rows))
            }
            // The page may write its old filters back before it is told of the new address.
            try page.run(
                "const old = location.href; location.hash = 'name=db-1';"
                    + "history.replaceState(null, '', old)"
            )
            try page.waits("the member of the new address", until: Self.isLive(1))
            #expect(try page.value("location.hash") == "#name=db-1")
            try page.close()
        }

        @Test func `behind a proxy that hides routes the page leaves out what it cannot know`()
            throws
        {
            let node = try NodeProcess.local("node1")
            let page = try BrowserPage()
            let missing = ["status", "history", "samples"]
            try page.order(
                "Fetch.enable",
                ["patterns": missing.map { ["urlPattern": "*/\($0)*"] }]
            )
            try page.go(to: node.url)
            for index in missing.indices {
                try eventually("question \(index) to a new route", within: .seconds(20)) {
                    page.events("Fetch.requestPaused").count > index
                }
                let request = page.events("Fetch.requestPaused")[index]
                try page.order(
                    "Fetch.fulfillRequest",
                    ["requestId": request["requestId"] ?? "", "responseCode": 404]
                )
            }
            try page.waits("the member", until: Self.isLive(1))
            try page.waits(
                "no charts",
                until: """
                    !document.getElementById('c-members').checkVisibility()
                      && !document.getElementById('ranges').checkVisibility()
                    """
            )
            #expect(try page.text(of: "status-title") == "No member is missing")
            try page.close()
        }
    }
}
