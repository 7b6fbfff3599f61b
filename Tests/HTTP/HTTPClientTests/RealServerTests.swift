// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import HTTP1
import HTTPClient
import TestSupport
import Testing

/// Real servers: nginx, and those of Go's and Python's standard libraries.
@Suite(.scoped, .whenAsked, .serialized) struct RealServerTests {
    private static let content = Pattern.bytes(1_000_000)

    // MARK: nginx

    private static func nginx() async throws -> String {
        let folder = try Temporary.folder()
        let port = TestPort.next()
        try Data(content).write(to: folder.appending(path: "large"))
        let base = folder.path
        let configuration = """
            daemon off; master_process off; pid \(base)/pid; error_log \(base)/log;
            events { worker_connections 2000; }
            http {
                access_log off; root \(base); keepalive_requests 5; client_max_body_size 1m;
                client_body_temp_path \(base)/a; proxy_temp_path \(base)/b;
                fastcgi_temp_path \(base)/c; uwsgi_temp_path \(base)/d; scgi_temp_path \(base)/e;
                server {
                    listen 127.0.0.1:\(port) backlog=1024;
                    location = /inner { proxy_pass http://127.0.0.1:\(port)/large; }
                    location = /chunks {
                        proxy_pass http://127.0.0.1:\(port)/large; proxy_http_version 1.1;
                        sub_filter_types *; sub_filter 'no such words' 'x';
                    }
                    location = /upload { proxy_pass http://127.0.0.1:\(port)/large; }
                }
            }
            """
        let file = folder.appending(path: "conf")
        try Data(configuration.utf8).write(to: file)
        try TestProgram(installed: "nginx").start(
            ["-p", base, "-c", file.path, "-e", "\(base)/log"]
        )
        let server = "http://127.0.0.1:\(port)"
        try await answers(server, "/large")
        return server
    }

    /// Waits until the server answers.
    private static func answers(_ server: String, _ target: String) async throws {
        try await withClient(of: server) { client in
            try await eventually("\(server) to answer") {
                try await Asked(client, Head(.head, target, fields: [:])).failure() == nil
            }
        }
    }

    @Test(.enabled(if: TestRun.has("nginx")))
    func `nginx is understood`() async throws {
        let server = try await Self.nginx()
        try await withClient(of: server) { client in
            for target in ["/large", "/inner", "/chunks"] {
                let asked = Asked(client, get: target)
                try await asked.ends()
                #expect(asked.status == 200)
                #expect(asked.content == Self.content, "\(target)")
            }
            // nginx closes each connection after five requests; no request is lost.
            for _ in 0..<30 {
                let asked = Asked(client, Head(.head, "/large", fields: [:]))
                try await asked.ends()
                #expect(asked.content.isEmpty)
            }
            let missing = Asked(client, get: "/missing")
            try await missing.ends()
            #expect(missing.status == 404)
            let range: HeaderFields = ["Range": "bytes=10-19"]
            let part = Asked(client, Head(.get, "/large", fields: range))
            try await part.ends()
            #expect(part.status == 206)
            #expect(part.content == Array(Self.content[10..<20]))
            let tag = try #require(part.fields?["ETag"])
            let known: HeaderFields = ["If-None-Match": tag]
            let same = Asked(client, Head(.get, "/large", fields: known))
            try await same.ends()
            #expect(same.status == 304)
        }
    }

    @Test(.enabled(if: TestRun.has("nginx")))
    func `nginx refuses a body before it has come`() async throws {
        let server = try await Self.nginx()
        try await withClient(of: server) { client in
            let length = BodyLength.bytes(1 << 30)
            let asked = Asked(client, Head(.post, "/upload", fields: [:], length: length))
            try asked.exchange.write([UInt8](repeating: 1, count: 1_000))
            try await asked.ends()
            #expect(asked.status == 413)
        }
    }

    // MARK: Go

    private static func go() async throws -> String {
        let folder = try Temporary.folder()
        let source = Repository.file("Tests/Interop/goupstream/main.go").path
        let program = folder.appending(path: "goupstream").path
        let built = try TestProgram(installed: "go").run(
            ["build", "-o", program, source],
            environment: ["GO111MODULE": "off", "GOPROXY": "off"]
        )
        #expect(built.status == 0, "\(built.errors)")
        let running = try TestProgram(path: program).start([])
        let line = try #require(running.output.wait(for: "open"))
        let port = try #require(UInt16(line.split(separator: " ")[1]))
        return "http://127.0.0.1:\(port)"
    }

    @Test(.enabled(if: TestRun.has("go")))
    func `a server in Go is understood`() async throws {
        let server = try await Self.go()
        try await withClient(of: server) { client in
            let content = Array(Self.content[..<400_000])
            let chunked = Asked(
                client,
                Head(
                    .post,
                    "/echo?length=-1",
                    fields: ["Trailer": "X-Sum"],
                    length: .chunked
                )
            )
            try chunked.exchange.write(content)
            try chunked.exchange.finish(trailers: ["X-Sum": "7"])
            try await chunked.ends()
            #expect(chunked.status == 200)
            #expect(chunked.content == content)
            #expect(chunked.all.last == .end(trailers: ["X-Echo": "7"]))

            let fields: HeaderFields = ["Expect": "100-continue"]
            let known = Head(.put, "/echo?length=3", fields: fields, length: .bytes(3))
            let expecting = Asked(client, known)
            try eventually { !expecting.all.isEmpty }
            #expect(expecting.all.first == .interim(HTTPStatus(100), [:]))
            try expecting.exchange.write(Array("abc".utf8))
            try await expecting.ends()
            #expect(expecting.text == "abc")

            let hints = Asked(client, get: "/hints")
            try await hints.ends()
            #expect(hints.text == "after")
            let refused = Asked(
                client,
                Head(.post, "/refuse", fields: fields, length: .bytes(9))
            )
            try await refused.ends()
            #expect(refused.status == 403)
            let dying = Asked(client, get: "/die")
            try await dying.ends(with: .closed)
            #expect(dying.content.count == 5_000)
            let large = Asked(client, get: "/bytes?count=20000000")
            try await large.ends()
            #expect(large.contentCount == 20_000_000)
        }
    }

    // MARK: Python

    @Test(.enabled(if: TestRun.has("python3")))
    func `a server in Python is understood, which speaks HTTP 1.0`() async throws {
        let folder = try Temporary.folder()
        try Data(Self.content).write(to: folder.appending(path: "large"))
        let port = TestPort.next()
        try TestProgram(installed: "python3").start(
            [
                "-m", "http.server", "\(port)", "--bind", "127.0.0.1", "--directory", folder.path,
            ]
        )
        let server = "http://127.0.0.1:\(port)"
        try await Self.answers(server, "/")
        try await withClient(of: server) { client in
            for _ in 0..<5 {
                let asked = Asked(client, get: "/large")
                try await asked.ends()
                #expect(asked.content == Self.content)
            }
            let asked = Asked(client, Head(.post, "/", fields: [:]))
            try await asked.ends()
            #expect(asked.status == 501)
        }
    }
}
