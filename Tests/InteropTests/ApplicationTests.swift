// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Testing

extension RealPrograms {
    /// Real web applications behind the proxy, in a real browser.
    @Suite struct ApplicationTests {
        /// Two nodes, and the address of the application beside the second one.
        private static func nodes(
            _ scene: Scene,
            beside port: UInt16,
            _ arguments: [String] = []
        ) async throws -> (Pingd, url: String) {
            let upstream = "http://127.0.0.1:\(port)"
            let two = try await scene.pingd("node2", ["--upstream", upstream])
            let one = try await scene.pingd("node1", ["--join", two.address] + arguments)
            try await one.sees(alive: "node1", "node2")
            try await eventually("the application to answer", within: .seconds(60)) {
                try await Command.run("curl", ["--silent", upstream]).status == 0
            }
            return (one, one.url + "/proxy/node2/")
        }

        private static func start(
            _ scene: Scene,
            _ application: String,
            _ arguments: [String]
        ) throws {
            let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
                .appendingPathComponent("../Interop/applications/\(application)").standardized.path
            scene.keep(try Child(Installation.python, [file] + arguments, name: application))
        }

        @Test(
            .enabled(if: Installation.hasApplications, "no Django and Flask: scripts/test"),
            arguments: ["django_notes.py", "flask_notes.py"]
        )
        func `sessions, forms and redirects work as without the proxy`(
            application: String
        ) async throws {
            try await Scene.play { scene in
                let port = FreePorts.one()
                try Self.start(scene, application, ["\(port)", "/proxy/node2"])
                let (_, url) = try await Self.nodes(scene, beside: port)
                let page = try await BrowserPage(in: scene)
                // The browser is led to the folder, where relative links begin.
                try await page.go(to: String(url.dropLast()))
                for (text, notes) in [("one", "one"), ("two", "onetwo")] {
                    try await page.waits("the form", until: "document.forms.length === 1")
                    try await page.run(
                        "document.forms[0].text.value = '\(text)'; document.forms[0].submit()"
                    )
                    try await page.waits(
                        "the note",
                        until: "document.getElementById('notes')?.textContent === '\(notes)'"
                    )
                }
                #expect(try await page.value("location.href", as: String.self) == url)
                let cookies = try await page.order("Network.getCookies", ["urls": [url]])
                let paths = (cookies["cookies"] as? [[String: Any]])?.map { $0["path"] as? String }
                #expect(paths?.isEmpty == false)
                #expect(paths?.allSatisfy { $0 == "/proxy/node2/" } == true, "\(paths ?? [])")
                try await page.close()
            }
        }

        @Test(.enabled(if: Installation.hasApplications, "no websockets: scripts/test"))
        func `a WebSocket stays open through two nodes`() async throws {
            try await Scene.play { scene in
                let port = FreePorts.one()
                try Self.start(scene, "echo_socket.py", ["\(port)"])
                let (_, url) = try await Self.nodes(scene, beside: port)
                let page = try await BrowserPage(in: scene)
                try await page.go(to: url)
                try await page.waits("an answer", until: "location.href === '\(url)'")
                try await page.run(
                    """
                    window.seen = [];
                    const socket = new WebSocket('\(url)'.replace('http', 'ws'));
                    socket.onopen = () => {
                      socket.send('hello');
                      socket.send('x'.repeat(300000));
                    };
                    socket.onmessage = event => {
                      window.seen.push(event.data.length);
                      if (window.seen.length === 2) socket.close(1000);
                    };
                    socket.onclose = event => window.seen.push(event.code);
                    """
                )
                try await page.waits("the end of the socket", until: "window.seen.length > 2")
                #expect(try await page.value("window.seen", as: [Int].self) == [5, 300_000, 1_000])
                try await page.close()
            }
        }

        @Test(.enabled(if: Installation.hasPrometheus, "no prometheus: scripts/setup --test"))
        func `Prometheus needs its address, and its pages then lead through the proxy`()
            async throws
        {
            try await Scene.play { scene in
                let (port, httpPort) = (FreePorts.one(), FreePorts.one())
                let folder = try scene.directory()
                let file = folder.appendingPathComponent("prometheus.yml")
                try Data("scrape_configs: []\n".utf8).write(to: file)
                let external = "http://127.0.0.1:\(httpPort)/proxy/node2/"
                scene.keep(
                    try Child(
                        "prometheus",
                        [
                            "--config.file=\(file.path)", "--storage.tsdb.path=\(folder.path)/data",
                            "--web.listen-address=127.0.0.1:\(port)", "--log.level=warn",
                            "--web.external-url=\(external)", "--web.route-prefix=/",
                        ]
                    )
                )
                let two = try await scene.pingd(
                    "node2",
                    ["--upstream", "http://127.0.0.1:\(port)"]
                )
                let one = try await scene.pingd(
                    "node1",
                    ["--join", two.address],
                    httpPort: httpPort
                )
                try await one.sees(alive: "node1", "node2")
                try await eventually("Prometheus to answer", within: .seconds(30)) {
                    try await one.ask("/proxy/node2/-/ready").status == 200
                }
                let page = try await one.ask("/proxy/node2/", ["--location"])
                #expect(page.status == 200)
                #expect(page.body.contains("<html"))
                let query = try await one.ask("/proxy/node2/api/v1/query?query=vector(7)")
                #expect(query.body.contains(#""7""#))
            }
        }

        /// What a script finds out, or `null` while it tries.
        private static let attempts = """
            window.found = null;
            (async () => {
              const read = async (url, options) => {
                try {
                  const answer = await fetch(url, options);
                  return `${answer.type} ${answer.status}`;
                } catch (error) { return error.name; }
              };
              const frame = document.createElement('iframe');
              const isLoaded = new Promise(done => { frame.onload = done; });
              frame.src = API + '/';
              document.body.append(frame);
              await isLoaded;
              const socket = new WebSocket(API.replace('http', 'ws') + '/events');
              const found = {
                stored: Object.keys(sessionStorage).length + Object.keys(localStorage).length,
                cookies: document.cookie,
                frame: String(frame.contentDocument),
                socket: await new Promise(done => {
                  socket.onopen = () => done('open');
                  socket.onerror = () => done('error');
                }),
                members: await read(API + '/members'),
                blindly: await read(API + '/members', { mode: 'no-cors' }),
                send: await read(API + '/send', { method: 'POST', body: '{"text":"x"}' }),
                leave: await read(API + '/leave', { method: 'POST', mode: 'no-cors' }),
                through: await read(API + '/proxy/node1/'),
                own: await read('/members'),
              };
              window.found = found;
            })();
            """

        @Test(.enabled(if: Installation.hasChromium))
        func `a hostile page with an origin of its own reaches neither the token nor the API`()
            async throws
        {
            try await Scene.play { scene in
                let folder = try scene.directory()
                let tokens = folder.appendingPathComponent("tokens")
                try "s3cret\n".write(to: tokens, atomically: true, encoding: .utf8)
                let pages = folder.appendingPathComponent("pages")
                try FileManager.default.createDirectory(
                    at: pages,
                    withIntermediateDirectories: false
                )
                try "<!DOCTYPE html><title>hostile</title><body>".write(
                    to: pages.appendingPathComponent("index.html"),
                    atomically: true,
                    encoding: .utf8
                )
                let (port, proxyPort) = (FreePorts.one(), FreePorts.one())
                scene.keep(
                    try Child(
                        "python3",
                        [
                            "-m", "http.server", "\(port)", "--bind", "127.0.0.1", "--directory",
                            pages.path,
                        ]
                    )
                )
                let node = try await scene.pingd(
                    "node1",
                    [
                        "--upstream", "http://127.0.0.1:\(port)", "--http-token-file", tokens.path,
                        "--proxy-listen", "127.0.0.1:\(proxyPort)",
                    ]
                )
                let page = try await BrowserPage(in: scene)
                // The dashboard has the token in this very tab.
                try await page.go(to: node.url)
                try await page.waits("the form", until: "document.activeElement?.id === 'token'")
                try await page.run(
                    "document.getElementById('token').value = 's3cret';"
                        + "document.querySelector('#unlock button').click()"
                )
                try await page.waits("the token", until: "sessionStorage.length > 0")
                // The browser remembers the password for this origin.
                try await page.go(to: "http://any:s3cret@127.0.0.1:\(proxyPort)/proxy/node1/")
                try await page.waits("the hostile page", until: "document.title === 'hostile'")
                try await page.go(to: "http://127.0.0.1:\(proxyPort)/proxy/node1/index.html")
                try await page.waits(
                    "the page without the password in its address",
                    until: "location.pathname.endsWith('index.html') && document.body"
                )
                try await page.run("const API = '\(node.url)';" + Self.attempts)
                try await page.waits("what it found", until: "window.found")
                let found = try await page.value("window.found", as: [String: Found].self)
                let expected: [String: Found] = [
                    "stored": .number(0), "cookies": .text(""), "frame": .text("null"),
                    "socket": .text("error"), "members": .text("TypeError"),
                    "blindly": .text("opaque 0"), "send": .text("TypeError"),
                    "leave": .text("opaque 0"), "through": .text("TypeError"),
                    "own": .text("basic 404"),
                ]
                #expect(found == expected)
                // The way through the origin of the API is closed, too.
                try await page.go(to: node.url + "/proxy/node1/index.html")
                try await page.waits("an error", until: "location.port === '\(node.httpPort)'")
                #expect(try await page.value("document.title", as: String.self) != "hostile")
                #expect(!node.child.hasEnded)
                try await page.close()
            }
        }

        private enum Found: Decodable, Equatable {
            case number(Int)
            case text(String)

            init(from decoder: any Decoder) throws {
                let container = try decoder.singleValueContainer()
                if let number = try? container.decode(Int.self) {
                    self = .number(number)
                } else {
                    self = .text(try container.decode(String.self))
                }
            }
        }
    }
}
