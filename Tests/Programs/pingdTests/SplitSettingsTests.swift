// SPDX-License-Identifier: Apache-2.0

import Foundation
import Memberlist
import TestSupport
import Testing

@testable import GatewayTraffic
@testable import pingd

/// Settings in several files, and in a folder.
@Suite(.scoped, .unlabelled) struct SplitSettingsTests {
    private let folder: String

    init() throws { folder = try Temporary.folder().path }

    private func write(_ files: [String: String]) throws {
        for (name, text) in files {
            try text.write(toFile: "\(folder)/\(name)", atomically: true, encoding: .utf8)
        }
    }

    private func read() throws -> Configuration { try Settings.read(["--config", folder]) }

    private func refusal() throws -> String? {
        try Settings.refusal(["--config", folder])?.sentence.replacing(folder + "/", with: "")
    }

    @Test func `maps are merged at every depth, and equal values agree`() throws {
        try write([
            "a.yaml": "public-listen: :80\npublish: {a.test: web}\nname: n\n"
                + "site: {a.test: {max-body: 5, header: {X-A: a}}}",
            "b.yml": "publish: [b.test=api, A.test=web]\nname: n\n"
                + "site: {a.test/: {compress: true, header: {X-B: b}}}",
            ".hidden.yaml": "name: other", "a.yaml~": "name: other", "page.html": "<p>",
        ])
        let settings = try read().published
        #expect(settings.publications.map(\.host) == ["a.test", "b.test"])
        let rule = try #require(SitePlace("a.test").flatMap { settings.rules[$0] })
        #expect(rule.maxBody == 5 && rule.compresses == true)
        #expect(rule.headers.map(\.name) == ["X-A", "X-B"])
    }

    @Test(arguments: [
        ("name: a", "\nname: b", "b.yaml:2: name: it has another value at a.yaml:1"),
        ("join: [a]", "join: [a, b]", "b.yaml:1: join: it has another value at a.yaml:1"),
        (
            "publish:\n  a.test: web", "publish:\n  b.test: api\n  A.TEST: api",
            #"b.yaml:3: publish: "A.TEST" has another value at a.yaml:2"#
        ),
        (
            "site: {a.test: {request-header: {X-Key: secret}}}",
            "site: [a.test request-header=x-key:other]",
            #"b.yaml:1: site: "a.test request-header x-key" has another value at a.yaml:1"#
        ),
    ])
    func `two values of one key name both places`(one: String, two: String, words: String) throws {
        try write(["a.yaml": one, "b.yaml": two])
        #expect(try refusal() == words + "; keep one")
    }

    @Test func `a wrong entry of a merged map names its own file and line`() throws {
        try write(["a.yaml": "service: {a: 'http://a'}", "b.yaml": "service:\n  b: nowhere"])
        #expect(try refusal()?.hasPrefix("b.yaml:2: service: ") == true)
    }

    @Test func `a file with the ending of other proxies is not skipped silently`() throws {
        try write(["a.conf": "name: a"])
        #expect(try refusal() == "--config: a.conf would be skipped; rename it to end in .yaml")
    }

    @Test func `the variable takes several paths`() throws {
        try write(["a": "name: a", "b": "label: b"])
        let read = try Settings.read(environment: ["PINGD_CONFIG": "\(folder)/a,\(folder)/b"])
        #expect(read.node.name == "a" && read.node.label == Array("b".utf8))
    }

    @Test func `a file that loses its content does not take a guard with it`() throws {
        try write([
            "a.yaml": "public-listen: :80\npublish: {a.test: web}", "unused.yaml": "# nothing",
            "guard.yaml": "site: {a.test/admin: {allow: 10.0.0.0/8}}",
        ])
        let running = try read()
        try write(["guard.yaml": ""])
        #expect(throws: StartFailure.self) { try read().checkReload(from: running) }
        try FileManager.default.removeItem(atPath: folder + "/guard.yaml")
        try read().checkReload(from: running)
    }

    @Test func `a refused reload knows of a new guard in any file`() throws {
        try write(["a.yaml": "public-listen: :80\npublish: {a.test: web}"])
        let running = try read()
        try write(["b.yaml": "frobnicate: 1"])
        #expect(!SiteGuards(in: [folder]).exceed(running.guards))
        try write(["c.yaml": "site: {a.test/admin: {allow: 10.0.0.0/8}"])
        #expect(SiteGuards(in: [folder]).exceed(running.guards))
    }

    @Test func `a reload finds a new file`() throws {
        let node = try NodeProcess("n", ["--config", folder])
        try write(["zone.yaml": "meta: {zone: north}"])
        node.program.send(signal: SIGHUP)
        try eventually { try node.ask("GET /members").body.contains("north") }
    }

    @Test func `the check prints all files as one that says the same`() throws {
        try write([
            "a.yaml": "public-listen: \(TestPort.address())\npublish: {a.test: web}\n"
                + "service: [web=http://127.0.0.1:1, web=http://127.0.0.1:2]\n"
                + "service-check-interval: 3s, web=4s",
            "b.yaml": "site: {a.test: {allow: [10.0.0.1, '::1'], header: {X-A: 'a, b', X-B: ''}}}",
        ])
        let output = try TestProgram("pingd").run(
            ["--config", folder, "--check-config", "--name", "machine", "--bind", "127.0.0.1:0"]
                + ["--http", "127.0.0.1:0"]
        ).output
        #expect(output.contains("# It reads \(folder)/b.yaml."))
        let differences = try Settings.read(file: output).differences(from: read())
        #expect(differences.map(\.name) == ["bind", "http"])
    }
}
