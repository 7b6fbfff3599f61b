// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// Durable messages with a flipped bit, between running nodes.
@Suite(.scoped) struct DamagedMessageTests {
    private func flip(_ text: String, in folder: String) throws {
        let file = URL(filePath: folder + "/journal.sqlite")
        let flipped = Data(text.replacing("-0", with: "-1").utf8)
        try Data(contentsOf: file).replacing(Data(text.utf8), with: flipped).write(to: file)
    }

    @Test func `no reader gets a message that was damaged in an outbox or an inbox`() throws {
        let folders = [Temporary.path(), Temporary.path()]
        var one = try NodeProcess("one", ["--data-dir", folders[0]])
        var two = try NodeProcess("two", ["--data-dir", folders[1], "--join", one.address])
        try one.wait(forMembers: 2)
        @discardableResult
        func send(_ text: String, _ more: String = "") throws -> String {
            let body = #"{"to":"two","durable":true,"text":"\#(text)"\#(more)}"#
            return try one.ask("POST /send", body: body).decoded(SendResultBody.self).id
        }
        for text in ["inbox-0", "first"] { try send(text, #","wait":"delivered""#) }
        try two.stop()
        let id = try send("outbox-0")
        try send("second")
        try one.stop()
        try flip("outbox-0", in: folders[0])
        try flip("inbox-0", in: folders[1])
        one = try one.restarted()
        two = try two.restarted()
        try eventually("the intact messages") {
            let page: MessagesBody = try two.ask("GET /messages").decoded()
            return page.messages.map(\.text) == ["first", "second"] && page.gap
        }
        let receipt = try one.ask("GET /send/\(id)").body
        #expect(receipt.contains("failed") && receipt.contains("damaged"), "\(receipt)")
        for node in [one, two] {
            #expect(node.program.errors.wait(for: "a message is damaged") != nil)
            try eventually("the finding") {
                try node.ask("GET /status").body.contains("\(node.name) has found 1 damaged")
            }
        }
    }
}
