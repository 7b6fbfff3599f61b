// SPDX-License-Identifier: Apache-2.0

/// A silence of Alertmanager (docs/internals/other-transports.md §3.2).
package struct Silence: Equatable, Sendable {
    /// The key of the silences in Alertmanager's state.
    static let key: String = "sil"

    package var id: String = ""
    /// As `amtool` writes them: `job="db"`.
    package var matchers: [String] = []
    /// In milliseconds since 1970, like `ends` and `updated`.
    package var starts: Int64 = 0
    package var ends: Int64 = 0
    package var updated: Int64 = 0
    package var author: String = ""
    package var comment: String = ""

    fileprivate init(
        _ silence: UnsafeRawBufferPointer,
        _ limits: inout StateLimits
    ) throws(StateError) {
        var reader = ProtobufReader(silence)
        var sets: [String] = []
        while let field = try reader.field() {
            guard case (let number, .bytes(let bytes)) = field else { continue }
            switch number {
            case 1: id = try bytes.identifier()
            case 2: matchers.append(try Self.matcher(bytes, &limits))
            case 3: starts = try Self.time(bytes)
            case 4: ends = try Self.time(bytes)
            case 5: updated = try Self.time(bytes)
            case 8: author = bytes.excerpt
            case 9: comment = bytes.excerpt
            case 11: sets.append(try Self.matcherSet(bytes, &limits))
            default: break
            }
        }
        if !sets.isEmpty { matchers = sets }
    }

    private static func time(_ timestamp: UnsafeRawBufferPointer) throws(StateError) -> Int64 {
        let milliseconds = min(max(0, try timestamp.number(ofField: 2) / 1_000_000), 999)
        return boundedMilliseconds(seconds: try timestamp.number(ofField: 1)) + milliseconds
    }

    private static func matcher(
        _ matcher: UnsafeRawBufferPointer,
        _ limits: inout StateLimits
    ) throws(StateError) -> String {
        try limits.countRecord()
        let sign =
            switch try matcher.number(ofField: 1) {
            case 0: "="
            case 1: "=~"
            case 2: "!="
            case 3: "!~"
            default: "?"
            }
        let name = try matcher.bytes(ofField: 2)
        let pattern = try matcher.bytes(ofField: 3)
        return "\(name.excerpt)\(sign)\"\(pattern.excerpt)\""
    }

    private static func matcherSet(
        _ set: UnsafeRawBufferPointer,
        _ limits: inout StateLimits
    ) throws(StateError) -> String {
        try limits.countRecord()
        var reader = ProtobufReader(set)
        var matchers = [String]()
        while let field = try reader.field() {
            if case (1, .bytes(let bytes)) = field { matchers.append(try matcher(bytes, &limits)) }
        }
        return "{" + matchers.joined(separator: ",") + "}"
    }
}

/// Alertmanager's state: parts with a key and records.
extension ProgramState {
    /// The key of the notification log.
    private static let notificationsKey: String = "nfl"

    /// Whether the state begins with a part that has one of Alertmanager's keys.
    ///
    /// Only the first bytes count, so that a state that breaks later is reported as broken.
    static func isAlertmanagers(_ state: UnsafeRawBufferPointer) -> Bool {
        var reader = ProtobufReader(state)
        guard (try? reader.varint()) == 0x0A, (try? reader.varint()) != nil,
            case (1, .bytes(let key))? = try? reader.field()
        else { return false }
        return key.elementsEqual(Silence.key.utf8) || key.elementsEqual(notificationsKey.utf8)
    }

    mutating func readAlertmanagerParts(_ state: UnsafeRawBufferPointer) throws(StateError) {
        var reader = ProtobufReader(state)
        var limits = StateLimits()
        while let field = try reader.field() {
            guard case (1, .bytes(let bytes)) = field else { continue }
            guard parts.count < StateLimits.parts else { throw .tooMany("keys") }
            let data = try bytes.bytes(ofField: 2)
            var part = StatePart(key: try bytes.bytes(ofField: 1).identifier(), bytes: data.count)
            do throws(StateError) {
                part.counts = try readRecords(data, of: part.key, &limits)
            } catch {
                part.problem = error
            }
            parts.append(part)
        }
    }

    private mutating func readRecords(
        _ data: UnsafeRawBufferPointer,
        of key: String,
        _ limits: inout StateLimits
    ) throws(StateError) -> [String: Int] {
        var reader = ProtobufReader(data)
        switch key {
        case Silence.key:
            var found: [Silence] = []
            while !reader.isAtEnd {
                try limits.countRecord()
                found.append(try Silence(try reader.delimited().bytes(ofField: 1), &limits))
            }
            silences += found
            return ["silences": found.count]
        case Self.notificationsKey:
            var count = 0
            while !reader.isAtEnd {
                _ = try reader.delimited()
                count += 1
            }
            return ["notifications": count]
        default: return [:]
        }
    }
}
