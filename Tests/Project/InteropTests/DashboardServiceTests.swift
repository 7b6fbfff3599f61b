// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// The services and job queues on the dashboard, in a real browser.
    @Suite(.enabled(if: TestRun.has("chromium"), "no Chromium: scripts/test --peers"))
    struct DashboardServiceTests {
        @Test func `the page shows the errors of an instance, and names stay text`() throws {
            let application = try ScriptedServer { connection, _ in
                _ = try connection.request()
                try connection.send("HTTP/1.1 500 X\r\nConnection: close\r\n\r\n")
            }
            let node = try NodeProcess("<i>web1", ["--service", "api=\(application.url)"])
            let page = try BrowserPage()
            try eventually { try node.ask("GET /services/api/proxy/").status == 500 }
            try page.go(to: node.url)
            let list = "document.getElementById('service-list')?.innerText"
            try page.waits("the figures", until: "/<i>web1[^]*100 % 5xx\\s+p99/.test(\(list))")
            #expect(try page.text(of: "services-note").hasSuffix("through <i>web1"))
            try page.close()
        }

        @Test func `any node's page leads from a site to its instances and failed requests`() throws
        {
            let application = try ScriptedServer { connection, _ in
                _ = try connection.request()
                try connection.send("HTTP/1.1 500 X\r\nConnection: close\r\n\r\n")
            }
            let back = try NodeProcess("back", ["--service", "api=\(application.url)"])
            let listener = TestPort.address()
            let gateway = try NodeProcess(
                "<i>web1",
                ["--join", back.address, "--public-listen", listener]
                    + ["--publish", "localhost=api,gone.test=none"]
            )
            try eventually { try gateway.ask("GET /readyz").status == 200 }
            for visitor in 1...12 {
                let fields = ["X-Forwarded-For: 198.51.100.\(visitor)"]
                try eventually {
                    try TestConnection(listener, request: "GET /<b>", fields: fields)
                        .lastResponse().status == 500
                }
            }
            let page = try BrowserPage()
            try page.go(to: back.url)
            let list = "document.getElementById('site-list')?.innerText"
            try page.waits(
                "the sites",
                until: "/down\\s+gone.test[^]*failing\\s+localhost/.test(\(list))"
            )
            let findings = "document.getElementById('findings').innerText"
            try page.waits(
                "the finding",
                until: "/gone.test[^]*reported by <i>web1/.test(\(findings))"
            )
            #expect(try page.text(of: "overview").contains("1 down"))
            for (part, expected) in [
                ("#site-list > li:last-child details", "healthy\\s+back"),
                ("#request-list", "500\\s+GET localhost.<b>.*<i>web1 → back"),
            ] {
                try page.waits(
                    "the next level",
                    until:
                        "(document.querySelector('\(part)').open = true)"
                        + " && /\(expected)/.test(document.querySelector('\(part)').innerText)"
                )
            }
            #expect(page.events("Runtime.exceptionThrown").isEmpty)
            try page.close()
        }

        @Test func `the page shows a queue with its jobs, its holder and its fault`() throws {
            let node = try NodeProcess("<i>web1", ["--data-dir", Temporary.folder().path()])
            let page = try BrowserPage()
            let added = try node.ask("POST /queues/orders/jobs", body: #"{"text":"17"}"#)
            try #require(added.status / 100 == 2)
            try page.go(to: node.url)
            let list = "document.getElementById('queue-list')?.innerText"
            let statistics = "/orders\\s+one disk\\s+Waiting\\s+1\\s[^]*Holders\\s+<i>web1/"
            try page.waits("the queue", until: "\(statistics).test(\(list))")
            #expect(page.events("Runtime.exceptionThrown").isEmpty)
            try page.close()
        }

        @Test func `a gateway's page charts its visitors, and the backlog at another member`()
            throws
        {
            let application = try ScriptedServer { connection, _ in
                _ = try connection.request()
                try connection.send("HTTP/1.1 404 X\r\nConnection: close\r\n\r\n")
            }
            let back = try NodeProcess(
                "<i>back",
                ["--service", "api=\(application.url)", "--data-dir", Temporary.folder().path()]
            )
            let listener = TestPort.address()
            let gateway = try NodeProcess(
                "<i>web1",
                ["--join", back.address, "--public-listen", listener, "--publish", "localhost=api"]
            )
            let added = try back.ask("POST /queues/orders/jobs", body: #"{"text":"17"}"#)
            try #require(added.status / 100 == 2)
            let page = try BrowserPage()
            try page.go(to: gateway.url)
            let expected = """
                /this node, <i>web1[^]*% 4xx[^]*Backlog of orders\\s+1\\s*waiting[^]*<i>back/
                  .test(document.getElementById('trends')?.innerText)
                  && /% 4xx/.test(document.getElementById('site-list').innerText)
                  && document.querySelector('#trends path.line') !== null
                """
            try eventually("both charts", within: .seconds(90)) {
                _ = try TestConnection(listener, request: "GET /").lastResponse()
                return (try? page.value(expected, as: Bool.self)) == true
            }
            let audit = Repository.file("Tests/Project/InteropTests/Pages/audit.js")
            let script = try String(contentsOf: audit, encoding: .utf8)
            #expect(try page.value(script, as: [String].self) == [])
            try page.go(to: back.url)
            try page.waits(
                "that the visitors are elsewhere",
                until: "/no public listener/.test(document.getElementById('trends')?.innerText)"
            )
            #expect(page.events("Runtime.exceptionThrown").isEmpty)
            try page.close()
        }

        @Test func `the page shows the error of a job as text, and steers the queue`() throws {
            let node = try NodeProcess("web1", ["--data-dir", Temporary.folder().path()])
            let job = #"{"text":"<i>17","backoff":"1h","attributes":{"trace":"<u>7"}}"#
            try #require(try node.ask("POST /queues/orders/jobs", body: job).status == 200)
            let failing = ["--", "/bin/sh", "-c", #"printf '<b>no\033[2J carrier' >&2; exit 3"#]
            let consume = ["consume", "--url", node.url, "--queue", "orders", "--count", "1"]
            try #require(try TestProgram("pingctl").run(consume + failing).status == 1)
            let page = try BrowserPage()
            try page.go(to: node.url)
            try page.waits("the queue", until: "!!document.querySelector('#queue-list button')")
            try page.run("window.confirm = () => true")
            let card = "document.getElementById('queues').innerText"
            for (button, expected) in [
                ("orders", #"<i>17\s+trace=<u>7\s+Attempt 1.*exit code 3: <b>no␛\[2J carrier"#),
                ("Pause the queue", #"orders\s+paused[^]*Unpause"#),
                ("Run now", "1 waiting[^]*is due now"), ("Purge…", "0 waiting[^]*Deleted 1 job"),
            ] {
                try page.run(
                    "[...document.querySelectorAll('#queues button')]"
                        + ".find(each => each.textContent === '\(button)').click()"
                )
                try page.waits("what \(button) does", until: "/\(expected)/.test(\(card))")
                let audit = Repository.file("Tests/Project/InteropTests/Pages/audit.js")
                let script = try String(contentsOf: audit, encoding: .utf8)
                #expect(try page.value(script, as: [String].self) == [])
            }
            #expect(page.events("Runtime.exceptionThrown").isEmpty)
            try page.close()
        }

        @Test func `the page shows why a service has no healthy instance`() throws {
            let address = TestPort.address()
            let application = try TestSocket(listeningAt: address)
            let node = try NodeProcess("web1", ["--service", "db=tcp://\(address)"])
            let page = try BrowserPage()
            try page.resize(1_280, 880)
            try page.go(to: node.url)
            let list = "document.getElementById('service-list')?.innerText"
            try page.waits("the instance", until: "/db\\s+1 of 1 healthy/.test(\(list))")
            application.shutDown()
            try page.waits("the reason", until: "/0 of 1[^]*does not accept/.test(\(list))")
            #expect(try page.text(of: "services-note") == "1 without a healthy instance")
            #expect(try page.text(of: "events").contains("db at web1: failing."))
            #expect(page.events("Runtime.exceptionThrown").isEmpty)
            try page.close()
        }
    }
}
