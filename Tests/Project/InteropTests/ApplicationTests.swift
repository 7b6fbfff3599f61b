// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport
import Testing

extension RealPrograms {
    /// Real web applications behind the proxy, in a real browser.
    @Suite struct ApplicationTests {
        /// Two nodes, and the address of the application beside the second one.
        private static func nodes(
            beside port: UInt16,
            _ arguments: [String] = []
        ) throws -> (NodeProcess, url: String) {
            let upstream = "http://127.0.0.1:\(port)"
            let two = try NodeProcess.local("node2", ["--upstream", upstream])
            let one = try NodeProcess.local("node1", ["--join", two.address] + arguments)
            try one.sees(alive: "node1", "node2")
            try eventually("the application to answer", within: .seconds(60)) {
                try TestProgram(installed: "curl").run(["--silent", upstream]).status == 0
            }
            return (one, one.url + "/proxy/node2/")
        }

        private static func start(
            _ application: String,
            _ arguments: [String]
        ) throws {
            let file = Repository.file("Tests/Interop/applications/\(application)").path
            try TestProgram(installed: Installation.python).start(
                [file] + arguments,
                name: application
            )
        }

        @Test(
            .enabled(if: Installation.hasApplications, "no Django and Flask: scripts/test --peers"),
            arguments: ["django_notes.py", "flask_notes.py"]
        )
        func `sessions, forms and redirects work as without the proxy`(
            application: String
        ) throws {
            let port = TestPort.next()
            try Self.start(application, ["\(port)", "/proxy/node2"])
            let (_, typed) = try Self.nodes(beside: port)
            let url = typed.replacing("127.0.0.1", with: "proxy.localhost")
            let page = try BrowserPage()
            // The browser is led to another origin, and to the folder, where relative links begin.
            try page.go(to: String(typed.dropLast()))
            for (text, notes) in [("one", "one"), ("two", "onetwo")] {
                try page.waits("the form", until: "document.forms.length === 1")
                try page.run(
                    "document.forms[0].text.value = '\(text)'; document.forms[0].submit()"
                )
                try page.waits(
                    "the note",
                    until: "document.getElementById('notes')?.textContent === '\(notes)'"
                )
            }
            #expect(try page.value("location.href", as: String.self) == url)
            let cookies = try page.order("Network.getCookies", ["urls": [url]])
            let paths = (cookies["cookies"] as? [[String: Any]])?.map { $0["path"] as? String }
            #expect(paths?.isEmpty == false)
            #expect(paths?.allSatisfy { $0 == "/proxy/node2/" } == true, "\(paths ?? [])")
            try page.close()
        }

        @Test(.enabled(if: Installation.hasApplications, "no Django: scripts/test --peers"))
        func `a public site has its own login, uploads and WebSockets over TLS`() throws {
            let (web, chat, plain, secure) = (
                TestPort.next(), TestPort.next(), TestPort.next(), TestPort.next()
            )
            let (origin, tokens) = ("https://localhost:\(secure)", Temporary.path())
            try Temporary.write(secret: "s3cret", to: tokens)
            try Self.start("django_site.py", ["\(web)", "\(chat)", origin, Temporary.path()])
            let two = try NodeProcess.local(
                "node2",
                [
                    "--service", "web=http://127.0.0.1:\(web)", "--service",
                    "chat=http://127.0.0.1:\(chat)",
                ]
            )
            let one = try NodeProcess.local(
                "node1",
                [
                    "--join", two.address, "--http-token-file", tokens, "--shutdown-timeout",
                    "100ms",
                    "--public-listen", "127.0.0.1:\(plain),https://127.0.0.1:\(secure)",
                    "--public-cert", try IssuedCertificate("/CN=site").bundlePath,
                    "--publish", "localhost=web,localhost/chat=chat",
                ]
            )
            let page = try BrowserPage()
            try eventually("both services", within: .seconds(60)) {
                let heads = try TestProgram(installed: "curl").run([
                    "-ski", origin, origin + "/chat",
                ])
                return heads.output.contains(" 302 ") && heads.output.contains(" 426 ")
            }
            try page.order("Security.setIgnoreCertificateErrors", ["ignore": true])
            try page.go(to: "http://localhost:\(plain)/?q=[100%]")
            try page.waits("the login", until: "window.login?.password")
            try page.run(
                "login.username.value = 'ann'; login.password.value = 's3cret'; login.submit()"
            )
            try page.waits("the form", until: "window.upload?.photo")
            try page.run(
                """
                const chosen = new DataTransfer();
                chosen.items.add(new File([new Uint8Array(5000000)], 'photo[1].jpg'));
                upload.photo.files = chosen.files;
                upload.submit()
                """
            )
            try page.waits("the upload", until: "window.size?.textContent === '5000000'")
            try page.run(
                """
                window.socket = new WebSocket('wss://' + location.host + '/chat');
                socket.onopen = () => socket.send(location.origin);
                socket.onmessage = event => window.said = event.data
                """
            )
            try page.waits("the chat", until: "window.said === 'ann: \(origin)'")
            #expect(try one.ask("GET /services/web/proxy/").status == 401)
            try one.stop()
            try page.waits("the end of the socket", until: "socket.readyState === WebSocket.CLOSED")
            try page.close()
        }

        @Test(.enabled(if: Installation.hasApplications, "no websockets: scripts/test --peers"))
        func `a WebSocket stays open through two nodes`() throws {
            let port = TestPort.next()
            try Self.start("echo_socket.py", ["\(port)"])
            let (_, typed) = try Self.nodes(beside: port)
            let url = typed.replacing("127.0.0.1", with: "proxy.localhost")
            let page = try BrowserPage()
            try page.go(to: typed)
            try page.waits("an answer", until: "location.href === '\(url)'")
            try page.run(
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
            try page.waits("the end of the socket", until: "window.seen.length > 2")
            #expect(try page.value("window.seen", as: [Int].self) == [5, 300_000, 1_000])
            try page.close()
        }

        @Test(
            .enabled(
                if: TestRun.has("prometheus", "promtool"),
                "no prometheus: scripts/test --peers"
            )
        )
        func `Prometheus needs its address, and its pages then lead through the proxy`() throws {
            let (port, httpPort) = (TestPort.next(), TestPort.next())
            let folder = try Temporary.folder()
            let file = folder.appendingPathComponent("prometheus.yml")
            try Data("scrape_configs: []\n".utf8).write(to: file)
            let external = "http://127.0.0.1:\(httpPort)/proxy/node2/"
            try TestProgram(installed: "prometheus").start(
                [
                    "--config.file=\(file.path)", "--storage.tsdb.path=\(folder.path)/data",
                    "--web.listen-address=127.0.0.1:\(port)", "--log.level=warn",
                    "--web.external-url=\(external)", "--web.route-prefix=/",
                ]
            )
            let two = try NodeProcess.local(
                "node2",
                ["--upstream", "http://127.0.0.1:\(port)"]
            )
            let one = try NodeProcess.local(
                "node1",
                ["--join", two.address],
                httpPort: httpPort
            )
            try one.sees(alive: "node1", "node2")
            try eventually("Prometheus to answer", within: .seconds(30)) {
                try one.curl("/proxy/node2/-/ready").status == 200
            }
            let page = try one.curl("/proxy/node2/", ["--location"])
            #expect(page.status == 200)
            #expect(page.body.contains("<html"))
            let query = try one.curl("/proxy/node2/api/v1/query?query=vector(7)")
            #expect(query.body.contains(#""7""#))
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

        @Test(.enabled(if: TestRun.has("chromium")))
        func `a hostile page with an origin of its own reaches neither the token nor the API`()
            throws
        {
            let folder = try Temporary.folder()
            let tokens = folder.appendingPathComponent("tokens")
            try Temporary.write(secret: "s3cret\n", to: tokens.path)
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
            let (port, proxyPort) = (TestPort.next(), TestPort.next())
            try TestProgram(installed: "python3").start(
                ["-m", "http.server", "\(port)", "--bind", "127.0.0.1", "--directory", pages.path]
            )
            let node = try NodeProcess.local(
                "node1",
                [
                    "--upstream", "http://127.0.0.1:\(port)", "--http-token-file", tokens.path,
                    "--proxy-listen", "127.0.0.1:\(proxyPort)",
                ]
            )
            // A browser does not ask again after a 502.
            try eventually("the application to answer", within: .seconds(60)) {
                let target = "http://any:s3cret@127.0.0.1:\(proxyPort)/proxy/node1/"
                return try TestProgram(installed: "curl").run(["--silent", "--fail", target]).status
                    == 0
            }
            let page = try BrowserPage()
            // The dashboard has the token in this very tab.
            try page.go(to: node.url)
            try page.waits("the form", until: "document.activeElement?.id === 'token'")
            try page.run(
                "document.getElementById('token').value = 's3cret';"
                    + "document.querySelector('#unlock button').click()"
            )
            try page.waits("the token", until: "sessionStorage.length > 0")
            // The browser remembers the password for this origin.
            try page.go(to: "http://any:s3cret@127.0.0.1:\(proxyPort)/proxy/node1/")
            try page.waits("the hostile page", until: "document.title === 'hostile'")
            try page.go(to: "http://127.0.0.1:\(proxyPort)/proxy/node1/index.html")
            try page.waits(
                "the page without the password in its address",
                until: "location.pathname.endsWith('index.html') && document.body"
            )
            try page.run("const API = '\(node.url)';" + Self.attempts)
            try page.waits("what it found", until: "window.found")
            let found = try page.value("window.found", as: [String: Found].self)
            let expected: [String: Found] = [
                "stored": .number(0), "cookies": .text(""), "frame": .text("null"),
                "socket": .text("error"), "members": .text("TypeError"),
                "blindly": .text("opaque 0"), "send": .text("TypeError"),
                "leave": .text("opaque 0"), "through": .text("TypeError"),
                "own": .text("basic 404"),
            ]
            #expect(found == expected)
            // The way through the origin of the API is closed, too.
            try page.go(to: node.url + "/proxy/node1/index.html")
            try page.waits("an error", until: "location.port === '\(node.httpPort)'")
            #expect(try page.value("document.title", as: String.self) != "hostile")
            #expect(!node.program.hasEnded)
            try page.close()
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
