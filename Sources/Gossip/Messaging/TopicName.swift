// SPDX-License-Identifier: Apache-2.0

/// The rule for the name of a topic, by which applications that share a node tell their messages
/// apart.
///
/// A name is visible ASCII, so `==` compares its bytes, and no log or terminal needs to escape it.
/// The API server, the library and the decoder of lanes check names with it.
package enum TopicName {
    /// Bytes of the longest name.
    package static let byteLimit: Int = 255
    /// The rule, as the end of a sentence such as "topic must be …".
    package static let rule: String = "1 to \(byteLimit) visible ASCII characters without spaces"

    package static func isValid(_ name: String) -> Bool {
        var name: String = name
        return name.withUTF8 { isValid(UnsafeRawBufferPointer($0)) }
    }

    /// Returns the name that has these bytes; `nil` if they break the rule.
    package static func read(_ bytes: UnsafeRawBufferPointer) -> String? {
        isValid(bytes) ? String(decoding: bytes, as: UTF8.self) : nil
    }

    private static func isValid(_ bytes: UnsafeRawBufferPointer) -> Bool {
        (1...byteLimit).contains(bytes.count) && bytes.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }
}
