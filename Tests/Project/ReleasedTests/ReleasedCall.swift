// SPDX-License-Identifier: Apache-2.0

import Foundation
import Memberlist
import Testing

/// A call between two nodes with its reply, as the files of `Tests/Released/methods` have it.
///
/// A call takes two lines: `> METHOD BODY`, then `< BODY` or `! ERROR`. Bytes other than printable
/// ASCII, and the percent sign, are written `%XX`.
struct ReleasedCall: Sendable {
    struct Malformed: Error { let line: String }

    let method: String
    let body: [UInt8]
    let reply: Result<[UInt8], CallError>

    /// The errors that a record may have.
    private static let errors: [String: CallError] = ["unknown-method": .unknownMethod]

    /// Compares replies in JSON.
    ///
    /// Times, versions and sentences are no part of a format; `last` and `unsettled` follow the
    /// clock. A node on a busy machine has further findings about itself.
    private static let json = JSONDifference(
        varying: [
            "version", "clock", "since", "unsettled", "reason", "advice", "evidence", "summary",
            "detail", "last", "unchecked",
        ],
        growing: ["findings"]
    )

    /// Fails unless a released node would take `present` for this call's body.
    func expect(body present: [UInt8]) {
        // A batch begins with the identity of its outbox, which is random.
        let random = ["pingd.deliver", "pingd.event"].contains(method) ? 8 : 0
        // The same batch is sent with its kind and checksum, whose bytes `FormTests` have.
        let trailer = method == "pingd.deliver" ? 5 : 0
        let now = present.dropFirst(random).dropLast(trailer).escaped
        let then = body.dropFirst(random).escaped
        #expect(now == then, "the call of \(method)")
    }

    /// Fails unless a released node would take `present` for this call's reply.
    func expect(reply present: Result<[UInt8], CallError>) throws {
        let place: Comment = "the reply of \(method) to \(body.escaped)"
        guard case .success(let then) = reply, case .success(let now) = present else {
            #expect(present == reply, place)
            return
        }
        let (released, today) = (parts(of: then), parts(of: now))
        #expect(today.fixed == released.fixed, place)
        guard let object = released.json else { return }
        let losses = try Self.json.losses(from: object, to: today.json ?? Data())
        #expect(losses == [], place)
    }

    /// Splits a reply into the bytes that must stay, escaped, and the JSON that may grow.
    private func parts(of reply: [UInt8]) -> (fixed: String, json: Data?) {
        switch method {
        case "pingd.view", "pingd.traffic", "pingd.findings":
            return ("", Data(reply))
        case "pingd.read", "pingd.keys":
            let line = reply.prefix { $0 != 0x0A }
            let isJSON = !line.escaped.hasSuffix("metrics")
            return (line.escaped, isJSON ? Data(reply.dropFirst(line.count + 1)) : nil)
        case "pingd.proxy" where reply.first == 5, "pingd.service" where reply.first == 5:
            // A refusal has its type, its length, its code and a sentence.
            return ((reply.prefix(1) + reply.dropFirst(5).prefix(1)).escaped, nil)
        case "pingd.proxy", "pingd.service":
            return (
                reply.escaped.replacing(#/\w{3}, \d\d \w{3} [\d :]{13} GMT/#, with: "DATE"), nil
            )
        default:
            return (reply.escaped, nil)
        }
    }

    static func read(_ path: String) throws -> [ReleasedCall] {
        let lines = try Released.lines(path)
        return try stride(from: 0, to: lines.count - 1, by: 2).map { index in
            let (call, reply) = (lines[index], lines[index + 1])
            guard let words = call.wholeMatch(of: #/> (\S+) ?(.*)/#) else {
                throw Malformed(line: call)
            }
            let (method, body) = (String(words.1), try bytes(words.2))
            if reply.hasPrefix("<") {
                return Self(
                    method: method,
                    body: body,
                    reply: .success(try bytes(reply.dropFirst(2)))
                )
            }
            guard let error = errors[String(reply.dropFirst(2))] else {
                throw Malformed(line: reply)
            }
            return Self(method: method, body: body, reply: .failure(error))
        }
    }

    static func write(_ calls: [ReleasedCall], to path: String) throws {
        let lines = try calls.flatMap { call -> [String] in
            let first = "> \(call.method) \(call.body.escaped)"
            switch call.reply {
            case .success(let body): return [first, body.isEmpty ? "<" : "< \(body.escaped)"]
            case .failure(let error):
                guard let name = errors.first(where: { $0.value == error })?.key else {
                    throw error
                }
                return [first, "! \(name)"]
            }
        }
        try Data((lines.joined(separator: "\n") + "\n").utf8)
            .write(to: Released.folder.appending(path: path))
    }

    private static func bytes(_ text: Substring) throws -> [UInt8] {
        let pieces = text.components(separatedBy: "%")
        return try Array(pieces[0].utf8)
            + pieces.dropFirst().flatMap { piece -> [UInt8] in
                guard let byte = UInt8(piece.prefix(2), radix: 16) else {
                    throw Malformed(line: String(text))
                }
                return [byte] + piece.utf8.dropFirst(2)
            }
    }
}

extension Sequence<UInt8> {
    /// The bytes as a record has them.
    var escaped: String {
        map { byte in
            let isPlain = (0x20...0x7E).contains(byte) && byte != UInt8(ascii: "%")
            return isPlain ? String(UnicodeScalar(byte)) : String(format: "%%%02X", byte)
        }.joined()
    }
}
