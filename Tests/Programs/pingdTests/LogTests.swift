// SPDX-License-Identifier: Apache-2.0

import Foundation
import Logging
import Synchronization
import TestSupport
import Testing

@testable import pingd

@Suite(.scoped) struct LogTests {
    private func line(
        _ message: String,
        _ fields: [(key: String, value: Logger.MetadataValue)] = [],
        level: Logger.Level = .info
    ) -> LogLine {
        LogLine(time: "T", level: level, message: message, fields: fields)
    }

    @Test func `a line has the time, the level, the words and the fields`() {
        #expect(
            line("joined cluster", [("members", "2")]).text == "T info  joined cluster members=2"
        )
        #expect(line("x", level: .warning).text == "T warning x")
    }

    @Test(arguments: [
        ("plain", "plain"), ("", #""""#), ("two words", #""two words""#), ("a=b", #""a=b""#),
        (#"say "x""#, #""say \"x\"""#), ("a\nb", #""a\nb""#), ("\u{1B}[2J", #""\u{1b}[2J""#),
    ])
    func `a field's value is one word or quoted, never a second line`(
        value: String,
        shown: String
    ) {
        #expect(line("m", [("k", .string(value))]).text == "T info  m k=\(shown)")
    }

    @Test func `a JSON line is one object that any parser reads back`() throws {
        let message = "a\"\\\n\u{1}\u{2028}é"
        let text = line(
            message,
            [("k", .array(["1", .dictionary(["b": "2"])])), ("time", "mine")]
        ).json
        #expect(!text.contains("\n"))
        let object = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
        #expect(object?["message"] as? String == message)
        #expect(object?["level"] as? String == "info")
        #expect(object?["time"] as? String == "T")
        let fields = object?["fields"] as? [String: Any]
        #expect(fields?["time"] as? String == "mine")
        #expect((fields?["k"] as? [Any])?.count == 2)
    }

    @Test func `events below the level are not written, and the level may change`() {
        let pipe = Pipe()
        let writer = LineWriter(to: pipe.fileHandleForWriting.fileDescriptor) { _ in }
        let threshold = LogLevelSwitch(.warning)
        let logger = Logger(label: "t") { _ in
            LineLogHandler(output: writer, format: .text, threshold: threshold)
        }
        logger.info("one")
        threshold.level = .debug
        logger.debug("two")
        writer.flush(within: .seconds(20))
        try? pipe.fileHandleForWriting.close()
        let text = String(decoding: pipe.fileHandleForReading.availableData, as: UTF8.self)
        #expect(text.hasSuffix("debug two\n"))
        #expect(text.split(separator: "\n").count == 1)
    }
}

@Suite(.scoped) struct LineWriterTests {
    /// What a writer reported.
    private final class Losses: Sendable {
        private let list = Mutex<[LineWriter.Loss]>([])

        var all: [LineWriter.Loss] { list.withLock { $0 } }

        func add(_ loss: LineWriter.Loss) { list.withLock { $0.append(loss) } }
    }

    @Test func `lines come out in order`() {
        let pipe = Pipe()
        let writer = LineWriter(to: pipe.fileHandleForWriting.fileDescriptor) { _ in }
        for number in 0..<1_000 { writer.write("line \(number)") }
        writer.flush(within: .seconds(20))
        let expected = (0..<1_000).map { "line \($0)\n" }.joined()
        let data = pipe.fileHandleForReading.readData(ofLength: expected.utf8.count)
        #expect(String(decoding: data, as: UTF8.self) == expected)
        withExtendedLifetime(pipe) {}
    }

    @Test func `of several lines at once, the whole ones that fit are written`() throws {
        let (pipe, losses) = (Pipe(), Losses())
        let descriptor = pipe.fileHandleForWriting.fileDescriptor
        let writer = LineWriter(to: descriptor, limitBytes: 10, report: losses.add)
        writer.write(lines: Array("one\ntwo\nthree\nfour\n".utf8))
        let text = CollectedText(from: pipe.fileHandleForReading)
        writer.flush(within: .seconds(20))
        try pipe.fileHandleForWriting.close()
        #expect(text.waitForEnd() == "one\ntwo\n" && losses.all == [.dropped(2)])
    }

    @Test func `a reader that stops costs lines, not time, and the lines are counted`() {
        let pipe = Pipe()
        let losses = Losses()
        let writer = LineWriter(
            to: pipe.fileHandleForWriting.fileDescriptor,
            limitBytes: 10_000,
            report: losses.add
        )
        // More than a pipe (64 KiB) and the backlog hold; nobody reads yet.
        let line = String(repeating: "x", count: 999)
        for _ in 0..<200 { writer.write(line) }
        let text = CollectedText(from: pipe.fileHandleForReading)
        writer.flush(within: .seconds(20))
        try? pipe.fileHandleForWriting.close()
        let lost = losses.all.reduce(0) { sum, loss in
            guard case .dropped(let count) = loss else { return sum }
            return sum + count
        }
        #expect(lost > 0)
        #expect(text.waitForEnd() == String(repeating: line + "\n", count: 200 - lost))
    }

    @Test func `lines that a file did not take come out whole when it takes them again`() throws {
        let file = try TemporaryFile("")
        let descriptor = open(file.path, O_RDONLY)
        defer { close(descriptor) }
        let losses = Losses()
        let writer = LineWriter(to: descriptor, limitBytes: 10, report: losses.add)
        for line in ["one", "two", "dropped"] {
            writer.write(line)
            writer.flush(within: .seconds(20))
        }
        #expect(losses.all == [.failed(errno: EBADF)])
        let room = open(file.path, O_WRONLY)
        dup2(room, descriptor)
        close(room)
        writer.flush(within: .seconds(20))
        writer.write("three")
        writer.flush(within: .seconds(20))
        #expect(try String(contentsOfFile: file.path, encoding: .utf8) == "one\ntwo\nthree\n")
        #expect(losses.all == [.failed(errno: EBADF), .dropped(1)])
    }

    @Test func `a reader that goes is told of once`() {
        signal(SIGPIPE, SIG_IGN)
        let pipe = Pipe()
        let losses = Losses()
        let writer = LineWriter(
            to: pipe.fileHandleForWriting.fileDescriptor,
            report: losses.add
        )
        try? pipe.fileHandleForReading.close()
        for _ in 0..<3 {
            writer.write("x")
            writer.flush(within: .seconds(20))
        }
        #expect(losses.all == [.failed(errno: EPIPE)])
        // Empties the backlog. The writer would try again, when the descriptor is another test's.
        let nowhere = open(Temporary.path(), O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        dup2(nowhere, pipe.fileHandleForWriting.fileDescriptor)
        close(nowhere)
        writer.flush(within: .seconds(20))
        withExtendedLifetime(pipe) {}
    }
}
