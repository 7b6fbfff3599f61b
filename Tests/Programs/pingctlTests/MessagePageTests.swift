// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import TestSupport
import Testing

/// The reader of pages of messages, beside `JSONDecoder`.
@Suite(.scoped) struct MessagePageTests {
    private static let start: String = #"{"seq":7,"receivedAt":"t","via":"lane","bytes":2"#

    private func page(_ message: String) -> [UInt8] {
        let rest = #""consumer":"c","behind":1,"lost":2,"dead":3,"next":4,"oldest":5,"gap":true"#
        return Array(#"{ "messages": [\#(message)], "later": [{"a":-1.5}], \#(rest) }"#.utf8)
    }

    private static let messages: [(String, Bool)] = [
        ("", true), (#"\#(start),"attempt":2,"from":null,"text":"é\n\ud83d\ude00"}"#, true),
        (#"\#(start),"attempt":1,"from":"a","key":"ping","value":18446744073709551615}"#, true),
        (#"\#(start),"attempt":1,"base64":"AA==","later":{"seq":"x"}}"#, true),
        ("\(start)}", false),
        (#"\#(start),"attempt":1,"text":1}"#, false), (#"\#(start),"attempt":"1"}"#, false),
        (#"\#(start),"attempt":1,"value":18446744073709551616}"#, false),
        (#"{"seq":7,"attempt":1}"#, false), ("null", false), (start, false),
    ]

    @Test(arguments: messages)
    func `both read the same messages, and refuse the same`(message: String, isLease: Bool) {
        let (json, decoder) = (page(message), JSONDecoder())
        #expect((LeaseBody(json: json) != nil) == isLease)
        #expect(LeaseBody(json: json) == (try? decoder.decode(LeaseBody.self, from: Data(json))))
        let plain = try? decoder.decode(MessagesBody.self, from: Data(json))
        // Only a lease has attempts, so the decoder does not look at them here.
        #expect(MessagesBody(json: json) == plain || message.contains(#""attempt":"1""#))
    }

    @Test(arguments: ["", "[]", "{}", #"{"messages":[],"next":1,"oldest":1,"gap":false} x"#])
    func `another text is no page`(text: String) {
        #expect(MessagesBody(json: Array(text.utf8)) == nil)
        #expect(LeaseBody(json: Array(text.utf8)) == nil)
    }
}
