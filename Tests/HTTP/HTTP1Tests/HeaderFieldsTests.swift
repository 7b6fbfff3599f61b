// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import HTTP1

@Suite(.scoped) struct HeaderFieldsTests {
    @Test func `names are compared without case and values come in order`() {
        var fields: HeaderFields = ["Accept": "a", "X": "1"]
        fields.append("accept", "b")
        #expect(fields["ACCEPT"] == "a")
        #expect(fields.values(of: "Accept") == ["a", "b"])
        #expect(fields["Y"] == nil)
        #expect(fields.map(\.name) == ["Accept", "X", "accept"])
    }

    @Test func `set leaves one field, in the place of the first`() {
        var fields: HeaderFields = ["A": "1", "B": "2", "a": "3", "C": "4"]
        fields.set("a", "5")
        #expect(fields == ["A": "5", "B": "2", "C": "4"])
        fields.set("D", "6")
        #expect(fields.map(\.value) == ["5", "2", "4", "6"])
    }

    @Test func `remove takes every field of that name`() {
        var fields: HeaderFields = ["A": "1", "B": "2", "a": "3"]
        fields.remove("A")
        #expect(fields == ["B": "2"])
        #expect(!fields.contains("a"))
        #expect(fields.count == 1)
    }

    @Test func `equality looks at order, at names without case, and at values with it`() {
        #expect(HeaderFields(dictionaryLiteral: ("A", "x")) == ["a": "x"])
        #expect(HeaderFields(dictionaryLiteral: ("A", "x")) != ["A": "X"])
        #expect(
            HeaderFields(dictionaryLiteral: ("A", "x"), ("B", "y")) != ["B": "y", "A": "x"]
        )
    }
}

@Suite(.scoped) struct HTTPDateTests {
    @Test(arguments: [
        (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
        (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"),
        (951_782_399, "Mon, 28 Feb 2000 23:59:59 GMT"),
        (951_782_400, "Tue, 29 Feb 2000 00:00:00 GMT"),
        (951_868_800, "Wed, 01 Mar 2000 00:00:00 GMT"),
        (1_798_761_599, "Thu, 31 Dec 2026 23:59:59 GMT"),
        (4_107_542_400, "Mon, 01 Mar 2100 00:00:00 GMT"),
        (-5, "Thu, 01 Jan 1970 00:00:00 GMT"),
    ])
    func `a moment is written as RFC 9110 wants it`(seconds: Int64, text: String) {
        #expect(HTTPDate(secondsSince1970: seconds).text == text)
    }
}

@Suite(.scoped) struct CharacterTableTests {
    private static let alphanumeric =
        "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

    @Test(arguments: [
        (ASCII.tokens, alphanumeric + "!#$%&'*+-.^_`|~"),
        (ASCII.path, alphanumeric + "-._~!$&'()*+,;=:@/%"),
        (ASCII.query, alphanumeric + "-._~!$&'()*+,;=:@/%?[]{}|^`"),
        (ASCII.hostName, alphanumeric + "-._~"),
        (ASCII.hostAddress, "0123456789abcdefABCDEF:."),
    ])
    func `a table holds its characters and no others`(table: CharacterTable, text: String) {
        let held = (UInt8.min...UInt8.max).filter { table.contains($0) }
        #expect(held == text.utf8.sorted())
    }
}

@Suite(.scoped) struct DateReadingTests {
    @Test func `a date is read as it is written, and nothing else is`() {
        for seconds: Int64 in [0, 784_111_777, 1_835_395_199] {
            #expect(HTTPDate.seconds(of: HTTPDate(secondsSince1970: seconds).text) == seconds)
        }
        for text in ["", "120", "Sun, 31 Feb 1994 08:49:37 GMT", "Sun, 06 Nov 1994 08:49:37 CET"] {
            #expect(HTTPDate.seconds(of: text) == nil)
        }
    }
}
