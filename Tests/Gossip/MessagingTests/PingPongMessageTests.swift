// SPDX-License-Identifier: Apache-2.0

import Determinism
import Messaging
import TestSupport
import Testing

/// What Go 1.19's encoding/json answers to the same bytes, but for `null` and `{}`, which it
/// reads as an empty message and we hand to the application.
@Suite(.scoped) struct PingPongMessageTests {
    /// A first name with an escape makes the parser read all, without a shortcut.
    @Test func `the shortcuts read what the parser reads`() {
        var random = SplitMix64(seed: 1)
        let (alphabet, prefix) = (
            Array(#"{}":,\ 019-.ekyvaluEé"#.utf8) + [0], #"{"valu\u0065":null,"#
        )
        var counts = (games: 0, others: 0)
        for _ in 0..<5_000 {
            let value = random.next() >> random.index(below: 64)
            var bytes = PingPongMessage(key: "ping", value: value).encoded()
            for _ in 0..<random.index(below: 3) {
                let place = 1 + random.index(below: bytes.count - 1)
                let new = (0..<random.index(below: 3)).map { _ in
                    alphabet[random.index(below: alphabet.count)]
                }
                bytes.replaceSubrange(place..<place + random.index(below: 2), with: new)
            }
            let parsed = PingPongMessage(payload: Array(prefix.utf8) + bytes.dropFirst())
            #expect(PingPongMessage(payload: bytes) == parsed, "\(bytes)")
            #expect(PingPongMessage(content: ([0] + bytes).dropFirst()) == parsed, "\(bytes)")
            if parsed == nil { counts.others += 1 } else { counts.games += 1 }
        }
        #expect(counts.games > 1_000 && counts.others > 1_000)
    }

    @Test(arguments: [
        (#"{"key":"ping","value":0}"#, "ping", UInt64(0)),
        (#"{"value":7,"key":"pong"}"#, "pong", 7),
        (" {\"KEY\" : \"a\" ,\r\n\t\"vAlUe\" : 1 } ", "a", 1),
        ("{\"\u{212A}ey\":\"kelvin\",\"value\":2}", "kelvin", 2),
        (#"{"key":"ping"}"#, "ping", 0),
        (#"{"\u006bey":"a","value":3}"#, "a", 3),
        (#"{"key":"a","value":18446744073709551615}"#, "a", .max),
        (#"{"key":"a","key":"b","value":1,"value":2}"#, "b", 2),
        (#"{"key":"a","value":1,"value":null}"#, "a", 1),
        (#"{"key":"\ud800","value":1}"#, "\u{FFFD}", 1),
        (#"{"key":"\ud800A","value":1}"#, "\u{FFFD}A", 1),
        (#"{"key":"\ud83d\ude00","value":1}"#, "😀", 1),
    ])
    func `what a Go peer accepts is a message`(text: String, key: String, value: UInt64) {
        let expected = PingPongMessage(key: key, value: value)
        #expect(PingPongMessage(payload: Array(text.utf8)) == expected)
        #expect(PingPongMessage(content: ArraySlice(text.utf8)) == expected)
    }

    @Test func `broken UTF-8 in a key is repaired as a Go peer repairs it`() {
        let payload = Array(#"{"key":""#.utf8) + [0xFF] + Array(#"","value":1}"#.utf8)
        #expect(PingPongMessage(payload: payload) == PingPongMessage(key: "\u{FFFD}", value: 1))
    }

    @Test(arguments: [
        "", "null", "{}", "[]", "3", #""x""#, "{'key':'a'}", #"{"other":1}"#,
        #"{"key":"a","value":1}x"#, #"{"key":"a","value":1}{"key":"b"}"#,
        #"{"key":"a","value":18446744073709551616}"#, #"{"key":"a","value":-1}"#,
        #"{"key":"a","value":-0}"#, #"{"key":"a","value":1.0}"#, #"{"key":"a","value":1e2}"#,
        #"{"key":"a","value":"1"}"#, #"{"key":"a","value":true}"#, #"{"key":"a","value":01}"#,
        #"{"key":1,"value":1}"#, #"{"key":{},"value":1}"#, #"{"key":"a","value":1,}"#,
        #"{"key":"a" "value":1}"#, #"{"key":"\x","value":1}"#, "{\"key\":\"a\tb\",\"value\":1}",
        "\u{FEFF}{\"key\":\"a\"}", #"{"key":"\u00zz"}"#, #"{"key":"a"#, #"{"key""#,
    ])
    func `what a Go peer refuses is no message`(text: String) {
        #expect(PingPongMessage(payload: Array(text.utf8)) == nil)
    }

    @Test func `every beginning of a message is no message`() {
        let whole = Array(#"{"key":"p\u0069ng","value":10}"#.utf8)
        for length in 0..<whole.count {
            #expect(PingPongMessage(payload: Array(whole[..<length])) == nil, "\(length) bytes")
        }
        #expect(PingPongMessage(payload: whole) == PingPongMessage(key: "ping", value: 10))
    }

    @Test(arguments: [
        #"{"sensor":"boiler","value":71}"#, #"{"key":"session:7f3a9c"}"#, #"{"value":3}"#,
        #"{"key":"ping","value":1,"from":{"a":[]}}"#, #"{"key":null,"value":null}"#,
    ])
    func `an application's JSON with one of the names is no message`(text: String) {
        #expect(PingPongMessage(payload: Array(text.utf8)) == nil)
    }

    @Test func `a payload longer than the limit is no message, and one at the limit is`() {
        func payload(bytes: Int) -> [UInt8] {
            let frame = #"{"key":"","value":0}"#
            return Array(
                "{\"key\":\"\(String(repeating: "k", count: bytes - frame.count))\",\"value\":0}"
                    .utf8
            )
        }
        let limit = PingPongMessage.maximumPayloadBytes
        #expect(PingPongMessage(payload: payload(bytes: limit)) != nil)
        #expect(PingPongMessage(payload: payload(bytes: limit + 1)) == nil)
    }

    @Test(arguments: [
        ("ping", #"{"key":"ping","value":18446744073709551615}"#),
        ("a\"b\\c", #"{"key":"a\"b\\c","value":18446744073709551615}"#),
        ("<&>", #"{"key":"\u003c\u0026\u003e","value":18446744073709551615}"#),
        ("\u{2028}\u{2029}", #"{"key":"\u2028\u2029","value":18446744073709551615}"#),
        (
            "\u{0}\u{1F}\n\r\t\u{8}\u{C}\u{7F}",
            #"{"key":"\u0000\u001f\n\r\t\b\f"# + "\u{7F}" + #"","value":18446744073709551615}"#
        ),
        ("é😀", #"{"key":"é😀","value":18446744073709551615}"#),
    ])
    func `a message is written byte for byte as Go writes it`(key: String, text: String) {
        let message = PingPongMessage(key: key, value: .max)
        #expect(String(decoding: message.encoded(), as: UTF8.self) == text)
        #expect(PingPongMessage(payload: message.encoded()) == message)
    }

    @Test func `a peer cannot drive the terminal that shows its key`() {
        let message = PingPongMessage(key: "a\u{1B}[2J\n\u{9B}é\u{202E}\u{2028}", value: 1)
        #expect(
            message.description == #"key=a\u{1b}[2J\n\u{9b}é\u{202e}\u{2028} value=1"#
        )
    }
}
