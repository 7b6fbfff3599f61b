// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import HTTP1

@Suite(.scoped) struct FieldTokenTests {
    @Test func `a name has its token in any case, and no other name has it`() {
        #expect(FieldToken.allCases.count <= UInt64.bitWidth)
        for token in FieldToken.allCases.dropFirst() {
            let name = "\(token.name)"
            for spelling in [name, name.lowercased(), name.uppercased()] {
                #expect(HeaderFields(dictionaryLiteral: (spelling, "v"))[token] == "v")
            }
            for index in name.indices {
                for sign in ["z", "_", "\r", ""] where sign != name[index].lowercased() {
                    var other = name
                    other.replaceSubrange(index...index, with: sign)
                    #expect(
                        !HeaderFields(dictionaryLiteral: (other, "v")).contains(token),
                        "\(other)"
                    )
                }
            }
        }
    }

    @Test func `a removed field leaves no token behind`() {
        var fields: HeaderFields = [
            "Host": "a", "Sec-Fetch-Mode": "b", "Via": "c", "Sec-Other": "d",
        ]
        fields = fields.without(.ofHeads)
        #expect(fields.isEmpty && !fields.contains(.via) && fields.roles == .none)
        fields = ["Host": "a", "Sec-Fetch-Mode": "b", "Via": "c"]
        fields.remove(.secFetchMode)
        fields.remove("HOST")
        #expect(
            fields == ["Via": "c"] && !fields.contains(.host) && !fields.contains(.secFetchMode)
        )
    }
}
