// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
package import GatewayAPI
import JSONText

/// The JSON in which members answer each other.
extension Decodable {
    /// Reads another member's reply, whose size `PeerMethod` limits; unknown fields are ignored.
    package init(json: [UInt8]) throws {
        self = try JSONDecoder().decode(Self.self, from: Data(json))
    }
}

extension APIBody {
    package var json: [UInt8] {
        var json = JSONWriter()
        write(to: &json)
        return json.bytes
    }
}

extension String {
    /// The first bytes of another member's text.
    package func cut(at bytes: Int) -> String {
        String(decoding: utf8.prefix(bytes), as: UTF8.self)
    }
}

extension [String] {
    /// The first of another member's texts, with the first bytes of each.
    package func cut(to count: Int, at bytes: Int) -> [String] {
        prefix(count).map { $0.cut(at: bytes) }
    }
}
