// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A reverse proxy of Debian in front of a node, with its file of `docs/api-proxies`.
final class FrontProxy: Sendable {
    enum Kind: String, CaseIterable, Sendable {
        case nginx, haproxy, caddy, apache, varnish

        /// Where Debian puts the program.
        var program: String {
            switch self {
            case .nginx: "/usr/sbin/nginx"
            case .haproxy: "/usr/sbin/haproxy"
            case .caddy: "/usr/bin/caddy"
            case .apache: "/usr/sbin/apache2"
            case .varnish: "/usr/sbin/varnishd"
            }
        }

        /// What the recipe calls its longest wait for an answer, if the proxy has a limit.
        var patience: String? {
            switch self {
            case .nginx: "proxy_read_timeout 6m"
            case .haproxy: "timeout server 6m"
            case .caddy: nil
            case .apache: "timeout=360"
            case .varnish: ".first_byte_timeout = 6m"
            }
        }

        var speaksTLS: Bool { self != .varnish }

        /// The configuration that docs/SECURITY.md links to.
        fileprivate func recipe() throws -> String {
            let name =
                switch self {
                case .nginx: "nginx.conf"
                case .haproxy: "haproxy.cfg"
                case .caddy: "Caddyfile"
                case .apache: "apache.conf"
                case .varnish: "varnish.vcl"
                }
            return try String(
                contentsOf: Repository.file("docs/api-proxies/" + name),
                encoding: .utf8
            )
        }

        /// Puts around the recipe what Debian's own configuration has, in the folder of a test.
        fileprivate func whole(_ recipe: String, _ folder: String, port: UInt16) -> String {
            guard self == .apache else { return recipe }
            let modules = [
                "mpm_event", "authz_core", "socache_shmcb", "ssl", "proxy", "proxy_http",
            ]
            let loads = modules.map {
                "LoadModule \($0)_module /usr/lib/apache2/modules/mod_\($0).so\n"
            }
            return """
                ServerRoot \(folder)
                PidFile apache.pid
                ErrorLog error.log
                ServerName web1.example
                Listen 127.0.0.1:\(port)
                \(loads.joined())
                \(recipe)
                """
        }

        fileprivate func arguments(_ file: String, _ folder: String, port: UInt16) -> [String] {
            switch self {
            case .nginx:
                [
                    "-p", folder, "-c", file, "-e", "nginx.log", "-g",
                    "daemon off; master_process off;",
                ]
            case .haproxy: ["-db", "-C", folder, "-f", file]
            case .caddy: ["run", "--adapter", "caddyfile", "--config", file]
            case .apache: ["-X", "-f", file]
            case .varnish:
                [
                    "-F", "-j", "none", "-n", folder + "/varnish", "-a", "127.0.0.1:\(port)",
                    "-f", file,
                ]
            }
        }
    }

    private let kind: Kind
    private let port: UInt16
    private let certificate: String
    let program: RunningProgram

    /// The address that a browser would show.
    var origin: String { (kind.speaksTLS ? "https" : "http") + "://web1.example:\(port)" }

    /// `patience` takes the place of the recipe's.
    private init(
        _ kind: Kind,
        to node: NodeProcess,
        _ folder: String,
        patience: String?
    ) throws {
        self.kind = kind
        port = TestPort.next()
        certificate = folder + "/tls.pem"
        var recipe = try kind.recipe()
            .replacingOccurrences(of: "8946", with: "\(node.httpPort)")
            .replacingOccurrences(of: "8443", with: "\(port)")
        // The names of files are those of the folder in which the page's reader works.
        for name in ["tls.pem", "tls.key", "both.pem"] {
            recipe = recipe.replacingOccurrences(of: " \(name)", with: " \(folder)/\(name)")
        }
        if let patience, let usual = kind.patience {
            guard recipe.contains(usual) else {
                throw TestFailure("the recipe for \(kind) lacks \(usual)")
            }
            let number = usual.contains("360") ? "360" : "6m"
            let short = usual.replacingOccurrences(of: number, with: patience)
            recipe = recipe.replacingOccurrences(of: usual, with: short)
        }
        let file = "\(folder)/\(kind).conf"
        try Data(kind.whole(recipe, folder, port: port).utf8).write(to: URL(fileURLWithPath: file))
        program = try TestProgram(installed: kind.program).start(
            kind.arguments(file, folder, port: port)
        )
    }

    /// Asks as a client of `https://web1.example` does.
    func curl(_ path: String, _ arguments: [String] = []) throws -> TestResponse {
        try TestResponse(curl: words(path, arguments))
    }

    /// Follows an answer that has no end.
    func follow(_ path: String, _ arguments: [String]) throws -> RunningProgram {
        try TestProgram(installed: "curl").start(
            ["--no-buffer", "--silent", "--show-error", "--write-out", "\n%{http_code}\n"]
                + words(path, arguments)
        )
    }

    private func words(_ path: String, _ arguments: [String]) -> [String] {
        [
            "--cacert", certificate, "--noproxy", "*",
            "--resolve", "web1.example:\(port):127.0.0.1",
        ] + arguments + [origin + path]
    }
}

extension FrontProxy {
    /// Starts a proxy in front of a node, and waits until it answers.
    static func start(
        _ kind: FrontProxy.Kind,
        to node: NodeProcess,
        patience: String? = nil
    ) throws -> FrontProxy {
        let folder = try Temporary.folder().path
        let made = try TestProgram(installed: "openssl").run(
            [
                "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                "-nodes", "-days", "30", "-subj", "/CN=web1.example", "-addext",
                "subjectAltName=DNS:web1.example,DNS:localhost", "-keyout", folder + "/tls.key",
                "-out", folder + "/tls.pem",
            ]
        )
        guard made.status == 0 else { throw TestFailure(made.errors) }
        let both = try ["tls.pem", "tls.key"].map { try Data(contentsOf: folder.file($0)) }
        try (both[0] + both[1]).write(to: folder.file("both.pem"))
        let proxy = try FrontProxy(kind, to: node, folder, patience: patience)
        try proxy.program.waitUntilReady {
            (try? proxy.curl("/readyz"))?.status == 200
        }
        return proxy
    }
}

extension String {
    fileprivate func file(_ name: String) -> URL { URL(fileURLWithPath: self + "/" + name) }
}
