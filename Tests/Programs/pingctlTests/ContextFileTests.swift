// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing
import YAMLText

@testable import pingctl

@Suite(.scoped) struct ContextFileTests {
    @Test func `what is written is read again`() throws {
        var file = ContextFile()
        file.put(NodeContext(name: "b", url: "unix:/run/a \"b\".sock", usesNetrc: true))
        file.put(NodeContext(name: "a", url: "x:1", tokenFile: "/t: #1", authorityFile: "/c"))
        file.current = "b"
        #expect(try ContextFile(parsing: file.text) == file)
        #expect(file.contexts.map(\.name) == ["a", "b"])
        #expect(try ContextFile(parsing: ContextFile().text) == ContextFile())
    }

    @Test func `a person may write it plainly`() throws {
        let text = "# mine\ncurrent: prod\n\ncontexts:\n  prod:\n    url: https://n1:8946\n"
        let file = try ContextFile(parsing: text)
        #expect(file["prod"] == NodeContext(name: "prod", url: "https://n1:8946"))
        #expect(file.current == "prod")
        let other = "contexts:\n   prod:\n      url: 'https://n1:8946' # the first\ncurrent: prod\n"
        #expect(try ContextFile(parsing: other) == file)
    }

    @Test func `a file that Windows saved keeps its contexts`() throws {
        let folder = try TemporaryFolder()
        let text = "\u{FEFF}# My nodes\r\ncurrent: prod\r\ncontexts:\r\n  prod:\r\n    url: x:1\r\n"
        let directory = folder.path + "/.config/pingctl"
        let files = FileManager.default
        try files.createDirectory(atPath: directory, withIntermediateDirectories: true)
        try Data(text.utf8).write(to: URL(filePath: directory + "/config.yaml"))
        let store = ContextStore(environment: ["HOME": folder.path])
        var file = try store.read()
        file.put(NodeContext(name: "other", url: "y:1"))
        try store.write(file)
        #expect(try store.read().contexts.map(\.name) == ["other", "prod"])
        #expect(try store.read().current == "prod")
    }

    @Test func `a context that is added under none is read`() throws {
        let empty = ContextFile().text
        #expect(empty.hasSuffix("contexts: {}\n"))
        #expect(
            try ContextFile(parsing: empty + "  a:\n    url: x\n").contexts.map(\.name) == ["a"]
        )
    }

    @Test(arguments: [
        ("curent: a\n", 1), ("contexts:\n\tprod:\n", 2),
        ("contexts:\n  a:\n    token: x\n", 3), ("contexts:\n  a:\n  a:\n", 3),
        ("  a:\n", 1), ("    url: x\n", 1), ("current: \"a\n", 1),
        ("current:a\n", 1), ("contexts:\n  a:\n    netrc: yes\n", 3), ("contexts:\n  a b:\n", 2),
        ("contexts:\n  a:\n    url: x\n    url: y\n", 4), ("contexts:\n  a:\n", 2),
    ])
    func `what is wrong is told with its line`(text: String, line: Int) {
        do {
            _ = try ContextFile(parsing: text)
            Issue.record("\(text) was accepted")
        } catch {
            #expect(error.line == line, "\(error.problem)")
        }
    }
}
