// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// The dashboard of `pingd --observe` in a real browser.
    @Suite(.enabled(if: TestRun.has("chromium"), "no Chromium: scripts/test --peers"))
    struct DashboardObserverTests {
        @Test func `an observer's page shows the members, and not that all is well without them`()
            throws
        {
            let members = try NodeProcess.cluster(2)
            let watcher = try NodeProcess(
                "watcher",
                ["--observe", members[0].address, "--observe-interval", "1s"]
            )
            try watcher.wait(forMembers: 2)
            let title = "document.getElementById('status-title')?.textContent"
            let page = try BrowserPage()
            try page.resize(1_280, 880)
            try page.go(to: watcher.url)
            try page.waits("that all is well", until: "\(title) === 'No problems found'")
            try page.waits("both", until: "document.querySelectorAll('#rows tr').length === 2")
            #expect(try page.text(of: "self") == "watcher")
            #expect(try page.value("!document.getElementById('send').offsetParent", as: Bool.self))

            for member in members { member.program.kill() }
            try eventually { try watcher.ask("GET /readyz").status == 503 }
            try page.go(to: watcher.url)
            try page.waits("that it is not known", until: "/not known/i.test(\(title))")
            #expect(try page.text(of: "t-members-more") == "not known")
            #expect(page.events("Runtime.exceptionThrown").isEmpty)
            #expect(try !watcher.ask("GET /metrics").body.contains(#"code="409""#))
            try page.close()
        }
    }
}
