// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// The dashboard in a real browser, before real nodes.
    @Suite(.enabled(if: TestRun.has("chromium"), "no Chromium: scripts/test --peers"))
    struct DashboardTests {
        /// Notes when each member was first shown in each state, by the browser's clock.
        private static let observer = """
            window.seenAt = {};
            const note = () => {
              for (const row of document.querySelectorAll('#rows tr')) {
                const what = row.dataset.name + ' ' + row.dataset.state;
                window.seenAt[what] ??= Date.now();
              }
            };
            note();
            new MutationObserver(note).observe(document.getElementById('rows'), {
              subtree: true, childList: true, attributes: true, attributeFilter: ['data-state'] });
            """

        private static let table = """
            [...document.querySelectorAll('#rows tr')]
              .map(row => row.dataset.name + ' ' + row.dataset.state)
            """

        private static let send: String = """
            document.getElementById('text').value = 'hello';
            document.getElementById('send-button').click()
            """

        private static func isLive(_ rows: Int) -> String {
            "document.documentElement?.dataset.link === 'live' && "
                + "document.querySelectorAll('#rows tr').length === \(rows)"
        }

        /// When each member came into its present state, in milliseconds since 1970.
        private static func since(_ node: NodeProcess) throws -> [String: Double] {
            struct View: Decodable {
                struct Member: Decodable {
                    let name: String
                    let state: String
                    let since: String
                }

                let members: [Member]
            }
            let format = Date.ISO8601FormatStyle(includingFractionalSeconds: true)
            let view = try node.curl("/members").decode(View.self)
            return try Dictionary(
                uniqueKeysWithValues: view.members.map { member in
                    let date = try Date(member.since, strategy: format)
                    return ("\(member.name) \(member.state)", date.timeIntervalSince1970 * 1_000)
                }
            )
        }

        private static func audit() throws -> String {
            let file = Repository.file("Tests/Project/InteropTests/Pages/audit.js")
            return try String(contentsOf: file, encoding: .utf8)
        }

        @Test func `a durable message that the page shows still waits for its reader`() throws {
            let node = try NodeProcess.local("web1", ["--data-dir", Temporary.path()])
            let body = #"{"to":"web1","text":"invoice","durable":true,"wait":"delivered"}"#
            #expect(try node.ask("POST /send", body: body).status == 200)
            let page = try BrowserPage()
            try page.go(to: node.url)
            try page.waits(
                "the message",
                until: "document.querySelector('#events')?.textContent.includes('invoice') === true"
            )
            // A stop stores what readers have fetched.
            try node.stop()
            #expect(try node.successor().ask("GET /leave/preview").body.contains(#""inbox":1"#))
        }

        @Test func `of five one is stopped, and within 2 s of the member list the page shows it`()
            throws
        {
            let node = try NodeProcess.local("web1", ["--meta", "zone=1a"])
            var others: [NodeProcess] = []
            for (name, zone) in [
                ("cache1", "1a"), ("db1", "1a"), ("db2", "1b"), ("web2", "1b"),
            ] {
                let pings = name == "web2" ? ["--ping", "2s"] : []
                others.append(
                    try NodeProcess.local(
                        name,
                        ["--join", node.address, "--meta", "zone=\(zone)"] + pings
                    )
                )
            }
            try node.sees(alive: "cache1", "db1", "db2", "web1", "web2")
            let page = try BrowserPage()
            try page.resize(1_280, 880)
            try page.go(to: node.url)
            try page.waits("five members", until: Self.isLive(5))
            try page.run(Self.observer)
            try page.waits(
                "a pong, and how long each member takes",
                until: """
                    document.querySelector('#events .pong') !== null
                      && [...document.querySelectorAll('#rows .rtt')]
                        .filter(cell => cell.textContent.endsWith(' ms')).length >= 4
                    """
            )

            // Only a member that falls silent is suspect before it is dead.
            others[0].program.send(signal: SIGSTOP)
            defer { others[0].program.send(signal: SIGKILL) }
            for state in ["suspect", "dead"] {
                try node.members("cache1 \(state)") { $0["cache1"]?.state == state }
                let what = "cache1 \(state)"
                let since = try #require(try Self.since(node)[what])
                try page.waits(what, until: "'\(what)' in window.seenAt")
                let seen: Double = try page.value("window.seenAt['\(what)']")
                #expect(seen - since < 2_000, "\(what) was shown after \(seen - since) ms")
            }
            let view = try node.members()
            let all = view.members.map { "\($0.name) \($0.state)" }
            #expect(try page.value(Self.table, as: [String].self) == all)
            try page.waits(
                "the version of the list",
                until: "Number(document.getElementById('rows').dataset.version) >= \(view.version)"
            )
            try page.waits(
                "the news to a screen reader",
                until: "document.getElementById('say').textContent.includes('cache1 is dead')"
            )
            try page.run(Self.send)
            try page.waits(
                "what became of the message",
                until: "document.querySelectorAll('#result li').length === 3"
            )
            let picture = try page.picture()
            #expect(picture.starts(with: [0x89, 0x50, 0x4E, 0x47]) && picture.count > 20_000)
            #expect(page.complaints == [])
            try page.close()
        }

        @Test func `whoever sees nothing, sees badly, or has no mouse can use the page`() throws {
            let node = try NodeProcess.local("node1", ["--meta", "zone=1a"])
            let other = try NodeProcess.local(
                "node2",
                ["--join", node.address, "--meta", "zone=1b"]
            )
            let audit = try Self.audit()
            let page = try BrowserPage()
            try page.resize(1_280, 880)
            try page.go(to: node.url)
            try page.waits("both members", until: Self.isLive(2))
            other.program.send(signal: SIGKILL)
            try page.run(Self.send)
            try page.waits("a result", until: "document.querySelector('#result > *')")
            try page.waits("who is dead", until: "document.querySelector('.badge.dead')")
            for scheme in ["light", "dark"] {
                for width in [2_200, 1_440, 820, 390] {
                    try page.prefer([
                        "prefers-color-scheme": scheme, "prefers-reduced-motion": "reduce",
                    ])
                    try page.resize(width, 800, isPhone: width == 390)
                    let wrong = try page.value(audit, as: [String].self)
                    #expect(wrong == [], "\(scheme), \(width) pixels wide")
                }
            }
            try Self.checkNames(page)
            try Self.checkKeyboard(page)
            node.program.send(signal: SIGKILL)
            try page.waits(
                "that it is lost",
                until: "document.documentElement.dataset.link === 'lost'"
            )
            let wrong = try page.value(audit, as: [String].self)
            #expect(wrong == [], "while the connection is lost")
            try page.close()
        }

        /// What the browser tells a screen reader: everything that can be used has a name.
        private static func checkNames(_ page: BrowserPage) throws {
            let usable: Set = [
                "button", "checkbox", "columnheader", "combobox", "image", "img", "link", "radio",
                "region", "searchbox", "slider", "table", "textbox",
            ]
            let tree = try page.order("Accessibility.getFullAXTree")
            let nodes = tree["nodes"] as? [[String: Any]] ?? []
            var roles: Set<String> = []
            for node in nodes where node["ignored"] as? Bool != true {
                let role = (node["role"] as? [String: Any])?["value"] as? String ?? ""
                guard usable.contains(role) else { continue }
                roles.insert(role)
                let name = (node["name"] as? [String: Any])?["value"] as? String ?? ""
                #expect(!name.isEmpty, "a \(role) has no name: \(node)")
            }
            let missing = usable.subtracting(roles).subtracting(["img", "image", "combobox"])
            #expect(missing.isEmpty, "the tree has no \(missing)")
        }

        /// The Tab key goes through the page from top to bottom, and everybody sees where it is.
        private static func checkKeyboard(_ page: BrowserPage) throws {
            try page.resize(1_280, 880)
            try page.run("document.activeElement.blur(); scrollTo(0, 0)")
            let place = """
                (() => {
                  const [last, at] = [window.lastFocus, document.activeElement];
                  window.lastFocus = at;
                  // The page is alive: what had the focus may be gone, and then tells no order.
                  const follows = !last || !last.isConnected
                    || (last.compareDocumentPosition(at) & Node.DOCUMENT_POSITION_FOLLOWING) > 0;
                  const ring = [at, at.nextElementSibling].some(each => each !== null
                    && getComputedStyle(each).outlineStyle !== 'none');
                  return [String(follows), at.id || at.tagName, String(ring)];
                })()
                """
            var visited: [String] = []
            for _ in 0..<60 {
                try page.press("Tab")
                let now = try page.value(place, as: [String].self)
                guard now[0] == "true", now[1] != "BODY" else { break }
                #expect(now[2] == "true", "\(now[1]) does not show that it has the focus")
                visited.append(now[1])
            }
            let wanted = [
                "examine", "filter", "pause", "to", "text", "send-button", "shortcuts", "api",
            ]
            #expect(visited.filter(wanted.contains) == wanted, "the order was \(visited)")
            try page.run("document.activeElement.blur()")
            try page.press("/")
            #expect(try page.value("document.activeElement.id") == "filter")
            try page.press("x")
            #expect(try page.value("document.getElementById('filter').value") == "x")
            try page.waits("no member", until: "document.querySelector('#rows tr') === null")
        }

        @Test func `when the node is gone the page says so, and comes back with it`() throws {
            let ports = (gossip: TestPort.next(), http: TestPort.next())
            let first = try NodeProcess.local("node1", port: ports.gossip, httpPort: ports.http)
            let other = try NodeProcess.local("node2", ["--join", first.address])
            let page = try BrowserPage()
            try page.go(to: first.url)
            try page.waits("both members", until: Self.isLive(2))
            first.program.send(signal: SIGKILL)
            try page.waits(
                "that the connection is lost, since when, and what it does about it",
                until: #"""
                    /lost\.[^]*Retrying (in \d+ s|now)\.[^]*data below is from \d\d:\d\d:\d\d/
                      .test(document.getElementById('lost').innerText)
                    """#
            )
            try page.waits(
                "the old list as old",
                until: "document.getElementById('members-note').textContent.includes('out of')"
            )
            #expect(try page.value("document.title.startsWith('lost: ')", as: Bool.self))
            _ = try NodeProcess.local(
                "node1",
                ["--join", other.address, "--meta", "life=2"],
                port: ports.gossip,
                httpPort: ports.http
            )
            try page.waits(
                "both members again",
                within: .seconds(40),
                until: Self.isLive(2)
            )
            try page.waits(
                "the new life of the node, and that it may have missed something",
                until: """
                    document.getElementById('rows').textContent.includes('life=2')
                      && document.querySelector('#events .gap') !== null
                      && document.getElementById('lost').hidden
                    """
            )
            try page.close()
        }

        @Test func `the page asks for the token, and says what a token is not for`() throws {
            let file = try Temporary.folder().appendingPathComponent("tokens")
            try Temporary.write(secret: "s3cret\nl00k read\n", to: file.path)
            let node = try NodeProcess.local("node1", ["--http-token-file", file.path])
            let page = try BrowserPage()
            try page.go(to: node.url)
            let enter = { (token: String) in
                try page.run(
                    "document.getElementById('token').value = '\(token)';"
                        + "document.querySelector('#unlock button').click()"
                )
            }
            let isAsking = "document.activeElement?.id === 'token'"
            try page.waits("where the token goes", until: isAsking)
            #expect(try page.value(Self.table, as: [String].self) == [])
            try enter("wrong")
            try page.waits(
                "that it was the wrong one",
                until: "document.getElementById('gate-refusal').textContent.includes('accept')"
            )
            try enter("l00k")
            try page.waits("the member", until: Self.isLive(1))
            try page.waits(
                "that this token may not send",
                until: """
                    document.getElementById('send-barred').textContent.includes('not send')
                      && document.getElementById('send-fields').disabled
                    """
            )
            try page.run("window.isOld = true; location.reload()")
            try page.waits(
                "the member after a reload",
                until: "window.isOld === undefined && " + Self.isLive(1)
            )
            try page.run("document.getElementById('forget').click()")
            try page.waits("where the token goes, again", until: isAsking)
            try enter("s3cret")
            try page.waits(
                "the form",
                until: Self.isLive(1) + " && !document.getElementById('send-fields').disabled"
            )
            let asked = page.events("Network.requestWillBeSent").compactMap {
                ($0["request"] as? [String: Any])?["url"] as? String
            }
            #expect(asked.count > 8)
            #expect(!asked.contains { $0.contains("s3cret") || $0.contains("l00k") })
            try page.close()
        }

        @Test func `what a hostile member says is text, however long, and whatever it is`() throws {
            let name = "<img src=x onerror=alert(1)>"
            let node = try NodeProcess.local("node1")
            let liar = try NodeProcess.local(
                name,
                ["--join", node.address, "--meta", "a=<script>alert(2)</script>\u{202E}"]
            )
            let page = try BrowserPage()
            try page.resize(360, 780, isPhone: true)
            try page.go(to: node.url)
            try page.waits("both members", until: Self.isLive(2))
            let text =
                "\u{1B}[31m</li><svg onload=alert(3)>"
                + String(repeating: "x", count: 12_000)
            let body = try JSONSerialization.data(
                withJSONObject: ["to": "node1", "text": text, "reliable": true] as [String: Any]
            )
            let sent = try liar.send(json: String(decoding: body, as: UTF8.self))
            #expect(sent.sent == 1)
            try page.waits(
                "the message",
                until: "document.querySelector('#events .message') !== null"
            )
            let shown: String = try page.value(
                "document.getElementById('events').innerText"
            )
            #expect(shown.contains("␛[31m</li><svg onload=alert(3)>xxx"))
            #expect(shown.contains("… and 11,791 more"))
            let rows: String = try page.value("document.getElementById('rows').innerText")
            #expect(rows.contains(name) && rows.contains("<script>alert(2)</script>⟨U+202E⟩"))
            let smuggled: Int = try page.value(
                "document.querySelectorAll('main img, main script, main li svg').length"
            )
            #expect(smuggled == 0)
            let width: Int = try page.value("document.scrollingElement.scrollWidth")
            #expect(width <= 360)
            #expect(page.events("Page.javascriptDialogOpening").isEmpty)
            #expect(page.complaints == [])
            try page.close()
        }

        @Test func `ten thousand members are a hundred rows, a filter, and a button for more`()
            throws
        {
            let node = try NodeProcess.local("node1")
            let page = try BrowserPage()
            try page.order(
                "Fetch.enable",
                ["patterns": [["urlPattern": "*/members"]]]
            )
            let mark = page.messages
            try page.go(to: node.url)
            let request = try page.event("Fetch.requestPaused", from: mark)
            let versions = #"{"min":1,"max":5,"current":2}"#
            let members = (1...10_000).map { number in
                #"{"name":"node\#(number)","address":"10.0.0.1:7946","state":"alive","#
                    + #""self":\#(number == 1),"incarnation":1,"metaBase64":"","#
                    + #""protocol":\#(versions),"delegate":\#(versions),"#
                    + #""since":"2026-11-22T10:00:00.000Z"}"#
            }
            let list =
                #"{"self":"node1","version":1,"#
                + #""counts":{"alive":10000,"suspect":0,"dead":0,"left":0},"#
                + #""members":[\#(members.joined(separator: ","))]}"#
            try page.order(
                "Fetch.fulfillRequest",
                [
                    "requestId": request["requestId"] ?? "", "responseCode": 200,
                    "body": Data(list.utf8).base64EncodedString(),
                ]
            )
            try page.waits("the first hundred", until: Self.isLive(100))
            #expect(try page.text(of: "t-members") == "10,000of 10,000 alive")
            #expect(try page.text(of: "show-more") == "Show 200 more of 9,900")
            try page.run("document.getElementById('show-more').click()")
            try page.waits("more", until: Self.isLive(300))
            try page.run("document.getElementById('filter').focus()")
            for key in ["9", "9", "9", "7"] { try page.press(key) }
            try page.waits("one of them", until: Self.isLive(1))
            #expect(try page.value(Self.table, as: [String].self) == ["node9997 alive"])
            #expect(page.complaints == [])
            try page.close()
        }
    }
}
