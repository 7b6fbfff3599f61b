// SPDX-License-Identifier: Apache-2.0

import Wire

/// A member's tags, as Serf writes them into the metadata (docs/internals/serf-protocol.md §5).
package enum Tags {
    /// The first byte of metadata that has tags; other metadata is the value of the tag `role`.
    private static let mark: UInt8 = 0xFF
    private static let role = "role"

    /// Returns the metadata with these tags.
    ///
    /// Nodes of Serf's protocol 2 only tell their role.
    package static func encoded(_ tags: [String: String], protocolVersion: UInt8 = 4) -> [UInt8] {
        guard protocolVersion >= 3 else { return Array((tags[role] ?? "").utf8) }
        var writer = MessagePackWriter()
        writer.raw([mark])
        writer.map(pairs: tags.count)
        for (name, value) in tags.sorted(by: { $0.key < $1.key }) {
            writer.string(name)
            writer.string(value)
        }
        return writer.bytes
    }

    /// Returns the tags in a member's metadata.
    ///
    /// Of tags that are cut short, the whole ones remain.
    package static func decoded(_ metadata: [UInt8]) -> [String: String] {
        guard metadata.first == mark else {
            return [role: String(decoding: metadata, as: UTF8.self)]
        }
        return read(metadata).tags
    }

    /// Returns the tags if the metadata has nothing else; `nil` if another program has written it.
    package static func exact(_ metadata: [UInt8]) -> [String: String]? {
        guard metadata.first == mark else { return nil }
        let (tags, isWhole) = read(metadata)
        return isWhole ? tags : nil
    }

    /// Reads the tags behind the mark, up to the first flaw.
    private static func read(_ metadata: [UInt8]) -> (tags: [String: String], isWhole: Bool) {
        metadata.span.bytes.withUnsafeBytes { buffer in
            var tags: [String: String] = [:]
            var reader = MessagePackReader(buffer, at: 1)
            switch try? reader.container() {
            case .map(let count)?:
                for _ in 0..<count {
                    guard let name = try? reader.prose(), let value = try? reader.prose() else {
                        return (tags, false)
                    }
                    tags[name] = value
                }
            case .null?: break
            case .array?, nil: return (tags, false)
            }
            return (tags, reader.offset == metadata.count)
        }
    }
}
