// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Serializes an HTTP message into frames.
///
/// The proxy of `Gateway` uses it at both ends of a call.
package enum ProxyFrameWriter {
    /// Bytes of type and length.
    package static let overhead = 5

    /// Writes the head of a request, and with `isWhole` also the end of a message without content.
    ///
    /// - Returns: `nil` if the head exceeds the limits.
    package static func request(
        _ head: Head,
        isWhole: Bool = false,
        limits: ProxyLimits = ProxyLimits()
    ) -> [UInt8]? {
        let method = head.method.name.utf8
        let target = head.target.utf8
        guard method.count <= 255, target.count <= 0xFFFF else { return nil }
        var frames = begin(.request, reserving: 64, head.fields)
        frames.append((head.expectsContinue ? 1 : 0) | (head.isUpgrade ? 2 : 0))
        frames.append(UInt8(method.count))
        frames += method
        append(UInt64(target.count), bytes: 2, to: &frames)
        frames += target
        append(head.length, to: &frames)
        guard append(head.fields, to: &frames, limits) else { return nil }
        finish(&frames)
        if isWhole { frames += end() }
        return frames
    }

    /// - Returns: `nil` if the head exceeds the limits.
    package static func response(
        _ head: Head,
        limits: ProxyLimits = ProxyLimits()
    ) -> [UInt8]? {
        var frame = begin(.response, reserving: 64, head.fields)
        append(UInt64(head.status.code), bytes: 2, to: &frame)
        append(head.length, to: &frame)
        guard append(head.fields, to: &frame, limits) else { return nil }
        finish(&frame)
        return frame
    }

    /// `bytes` must not be empty.
    package static func content(_ bytes: ArraySlice<UInt8>) -> [UInt8] { content(bytes.span) }

    static func content(_ bytes: borrowing Span<UInt8>) -> [UInt8] {
        var frame: [UInt8] = []
        frame.reserveCapacity(overhead + bytes.count)
        append(content: bytes, to: &frame)
        return frame
    }

    /// Appends a frame of content; `bytes` must not be empty.
    static func append(content bytes: borrowing Span<UInt8>, to frames: inout [UInt8]) {
        append(headOfContent: bytes.count, to: &frames)
        frames.append(contentsOf: bytes)
    }

    static func append(headOfContent count: Int, to frames: inout [UInt8]) {
        frames.append(ProxyFrameType.content.rawValue)
        append(UInt64(count), bytes: 4, to: &frames)
    }

    /// Drops trailers that exceed the limits, which is always allowed (RFC 9110 §6.5.1).
    package static func end(
        _ trailers: HeaderFields = HeaderFields(),
        limits: ProxyLimits = ProxyLimits()
    ) -> [UInt8] {
        guard !trailers.isEmpty else { return emptyEnd }
        var frame = begin(.end, reserving: 16, trailers)
        guard append(trailers, to: &frame, limits) else { return emptyEnd }
        finish(&frame)
        return frame
    }

    /// The last frame of a message without trailers.
    private static let emptyEnd: [UInt8] = [ProxyFrameType.end.rawValue, 0, 0, 0, 2, 0, 0]

    package static func refusal(_ refusal: ProxyRefusal) -> [UInt8] {
        var frame = begin(.refusal, reserving: ProxyRefusal.sentenceBytes, HeaderFields())
        frame.append(refusal.code.rawValue)
        frame += refusal.encoded
        finish(&frame)
        return frame
    }

    package static var proceed: [UInt8] { [ProxyFrameType.proceed.rawValue, 0, 0, 0, 0] }

    // MARK: Frames

    /// Begins a frame with room for its length, which `finish` writes.
    private static func begin(
        _ type: ProxyFrameType,
        reserving count: Int,
        _ fields: HeaderFields
    ) -> [UInt8] {
        var frame: [UInt8] = []
        frame.reserveCapacity(count + fields.lineBytes)
        frame.append(type.rawValue)
        append(0, bytes: 4, to: &frame)
        return frame
    }

    private static func finish(_ frame: inout [UInt8]) {
        let count = frame.count - overhead
        for index in 0..<4 {
            frame[1 + index] = UInt8(truncatingIfNeeded: count >> (24 - 8 * index))
        }
    }

    /// Appends 0 for no body, 1 for one of known length, or 2, and then the length.
    private static func append(_ length: BodyLength, to body: inout [UInt8]) {
        switch length {
        case .none: body.append(0)
        case .bytes: body.append(1)
        case .chunked: body.append(2)
        }
        append(UInt64(max(0, length.count ?? 0)), bytes: 8, to: &body)
    }

    /// - Returns: whether the fields are within the limits.
    private static func append(
        _ fields: HeaderFields,
        to frame: inout [UInt8],
        _ limits: ProxyLimits
    ) -> Bool {
        let count: Int = fields.count
        guard count <= min(limits.fields, 0xFFFF) else { return false }
        append(UInt64(count), bytes: 2, to: &frame)
        let size: Int = fields.contentBytes + 4 * count
        guard frame.count - overhead + size <= limits.headBytes else { return false }
        var fits: Bool = true
        ShortText.append(to: &frame, capacity: size) { fits = put(fields, &$0) }
        return fits
    }

    /// - Returns: false if a name or a value is too long for its two bytes of length.
    private static func put(_ fields: HeaderFields, _ text: inout ShortText) -> Bool {
        let storage: Span<UInt8> = fields.storage.span
        for entry in fields.entries {
            for length in [entry.name.count, entry.value.count] {
                guard length <= 0xFFFF else { return false }
                text.put(byte: UInt8(length >> 8))
                text.put(byte: UInt8(length & 0xFF))
            }
            text.put(storage, entry.name)
            text.put(storage, entry.value)
        }
        return true
    }

    private static func append(_ number: UInt64, bytes: Int, to body: inout [UInt8]) {
        ShortText.append(to: &body, capacity: 8) { text in
            for place in (0..<bytes).reversed() {
                text.put(byte: UInt8(truncatingIfNeeded: number >> (8 * place)))
            }
        }
    }
}
