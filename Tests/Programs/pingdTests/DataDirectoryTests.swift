// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// What `--data-dir` names, as the built program finds it.
@Suite(.scoped) struct DataDirectoryTests {
    private static let node = ["--name", "n", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"]

    /// A directory of a test, and a data directory in it that is not there yet.
    private final class Place {
        let root = Temporary.path()
        var data: String { root + "/data" }
        var file: String { data + "/journal.sqlite" }

        init() throws {
            try FileManager.default.createDirectory(
                atPath: root,
                withIntermediateDirectories: false
            )
        }
    }

    private func start(_ place: Place) throws -> RunningProgram {
        try NodeProcess("n", ["--data-dir", place.data]).program
    }

    private func check(_ place: Place) throws -> TestProgram.Outcome {
        try TestProgram("pingd").run(Self.node + ["--check-config", "--data-dir", place.data])
    }

    private func refused(_ directory: String) throws -> String {
        let outcome = try TestProgram("pingd").run(Self.node + ["--data-dir", directory])
        #expect(outcome.status == 78, "\(outcome.errors)")
        #expect(outcome.output == "")
        let lines = outcome.errors.split(separator: "\n")
        // The log may say before that a node is about to start, but never that it has.
        #expect(!outcome.errors.contains("node is listening"))
        #expect(lines.count == 1, "\(outcome.errors)")
        return outcome.errors
    }

    @Test func `a directory is made, kept to its owner, and used again after the end`() throws {
        let place = try Place()
        let first = try start(place)
        let attributes = try FileManager.default.attributesOfItem(atPath: place.data)
        #expect((attributes[.posixPermissions] as? NSNumber)?.intValue == 0o700)
        first.send(signal: SIGTERM)
        #expect(try first.waitForExit() == 0)
        // Closed, not only left: what the log held is in the database.
        #expect(!FileManager.default.fileExists(atPath: place.file + "-wal"))
        let second = try start(place)
        second.send(signal: SIGKILL)
        _ = try second.waitForExit()
        let third = try start(place)
        third.send(signal: SIGTERM)
        #expect(try third.waitForExit() == 0)
    }

    @Test func `a second process on the directory is told which one has it`() throws {
        let place = try Place()
        let first = try start(place)
        #expect(
            try refused(place.data)
                == "pingd: the data directory \(place.data) belongs to a running pingd "
                + "(process \(first.pid)); stop that one, or name another directory "
                + "(--data-dir)\n"
        )
    }

    @Test func `a damaged journal is refused and left as it is`() throws {
        let place = try Place()
        let first = try start(place)
        first.send(signal: SIGTERM)
        #expect(try first.waitForExit() == 0)
        let damage = Data(repeating: 0x55, count: 8_192)
        try damage.write(to: URL(fileURLWithPath: place.file))
        let sentence = try refused(place.data)
        #expect(sentence.contains("\(place.file) is damaged"))
        #expect(sentence.contains("restore a backup"))
        #expect(try Data(contentsOf: URL(fileURLWithPath: place.file)) == damage)
    }

    @Test(arguments: [
        "head -c 50000", "gzip <", "sh -c 'head -c 8192 $0; yes | head -c 8192; tail -c +16385 $0'",
    ])
    func `the check refuses a journal that a start refuses`(damage: String) throws {
        let place = try Place()
        try NodeProcess("n", ["--data-dir", place.data]).stop()
        let line = "cd \(place.data) && \(damage) journal.sqlite >../new && mv ../new \(place.file)"
        try #require(try TestProgram(path: "/bin/sh").run(["-c", line]).status == 0)
        let checked = try check(place)
        #expect(checked.status == 78 && checked.errors.contains("\(place.file) is damaged"))
        #expect(try refused(place.data).contains("\(place.file) is damaged"))
    }

    @Test(arguments: [SIGTERM, SIGKILL])
    func `the check passes a sound journal, and changes no file`(signal: Int32) throws {
        let place = try Place()
        let node = try start(place)
        #expect(try check(place).status == 0)
        node.send(signal: signal)
        _ = try node.waitForExit()
        func files() throws -> [String: Data?] {
            let names = try FileManager.default.contentsOfDirectory(atPath: place.data)
            let contents = names.map { FileManager.default.contents(atPath: "\(place.data)/\($0)") }
            return Dictionary(uniqueKeysWithValues: zip(names, contents))
        }
        let before = try files()
        #expect(try check(place).status == 0)
        #expect(try files() == before)
    }

    @Test(arguments: [(0, false), (1, false), (0, true), (nil, true)] as [(Int?, Bool)])
    func `an empty journal, or a log without its file, is no first start`(size: Int?, hasLog: Bool)
        throws
    {
        let place = try Place()
        try start(place).kill()
        let log = try Data(contentsOf: URL(fileURLWithPath: place.file + "-wal"))
        if !hasLog { unlink(place.file + "-wal") }
        if let size { truncate(place.file, size) } else { unlink(place.file) }
        #expect(try refused(place.data).contains("\(place.file) is empty"))
        #expect(FileManager.default.contents(atPath: place.file + "-wal") == (hasLog ? log : nil))
    }

    @Test(arguments: [true, false])
    func `a copy that is put back uses no number twice`(isNoticed: Bool) throws {
        let place = try Place()
        func run(_ text: String) throws -> (seq: UInt64, status: String) {
            let node = try NodeProcess("n", ["--data-dir", place.data])
            _ = try node.ask(
                "POST /send",
                body: #"{"to":"n","text":"\#(text)","wait":"delivered"}"#
            )
            let page: MessagesBody = try node.ask("GET /messages").decoded()
            try #require(page.messages.last?.text == text)
            if text == "later" {
                let rest = try node.ask("GET /messages?after=\(page.messages[0].seq)")
                #expect(try !page.gap && !rest.decoded(MessagesBody.self).gap)
            }
            let status = try node.ask("GET /status").body
            try node.stop()
            return (page.next - 1, status)
        }
        func shell(_ line: String) throws {
            try #require(
                try TestProgram(path: "/bin/sh").run(["-c", "cd \(place.root); " + line]).status
                    == 0
            )
        }
        _ = try run("first")
        try shell("cp -a data saved")
        let later = try run("later")
        #expect(!later.status.contains("journal-restored"))
        try shell((isNoticed ? "" : "rm data/*-run-*; ") + "cp -a saved/. data/")
        let restored = try run("new")
        #expect(restored.seq > later.seq)
        #expect(restored.status.contains("journal-restored") == isNoticed)
    }

    @Test func `a node whose journal was deleted starts, and says so`() throws {
        let place = try Place()
        let first = try NodeProcess("n", ["--data-dir", place.data])
        #expect(try !first.ask("GET /status").body.contains("journal-restored"))
        try first.stop()
        unlink(place.file)
        let second = try NodeProcess("n", ["--data-dir", place.data])
        #expect(second.program.errors.wait(for: "the former journal is gone") != nil)
        #expect(try second.ask("GET /status").body.contains("its previous one is gone"))
        #expect(try second.restarted().ask("GET /status").body.contains("its previous one is gone"))
    }

    @Test func `what is no directory, or lies in none, is refused`() throws {
        let place = try Place()
        try Data().write(to: URL(fileURLWithPath: place.data))
        #expect(try refused(place.data).contains("the data directory \(place.data) cannot be used"))
        let nowhere = place.root + "/nowhere/data"
        #expect(try refused(nowhere).contains("the data directory \(nowhere) cannot be used"))
    }
}
