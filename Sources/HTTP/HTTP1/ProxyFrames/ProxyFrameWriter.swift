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
        frames.append(ProxyFrameType.content.rawValue)
        append(UInt64(bytes.count), bytes: 4, to: &frames)
        frames.append(contentsOf: bytes)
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

/// Sends content in frames, within a window of bytes that the other node has not taken.
///
/// Small pieces that have to wait are joined, because frames of one byte are mostly overhead.
package struct ProxyFrameSender: Sendable {
    /// Most bytes that may be written and not taken.
    private let window: Int
    /// Bytes that are written and not taken.
    private(set) var outstanding = 0
    private var backlog: [UInt8] = []
    /// Bytes of `backlog` that are written, and are removed when more content arrives.
    private var written = 0
    /// The last frame.
    private var end: [UInt8]?

    /// Most bytes of content in a frame.
    package static let largestPiece = 64 * 1024 - ProxyFrameWriter.overhead

    package init(window: Int) { self.window = window }

    /// Bytes that are not taken, whether written or not.
    package var held: Int { outstanding + waiting }

    private var waiting: Int { backlog.count - written }

    package mutating func add(_ content: [UInt8]) {
        if backlog.isEmpty { return backlog = content }
        backlog.removeFirst(written)
        written = 0
        backlog += content
    }

    /// Returns the frame of `content` if nothing waits and there is room; otherwise adds it.
    package mutating func frame(orAdd content: borrowing Span<UInt8>) -> [UInt8]? {
        let count: Int = ProxyFrameWriter.overhead + content.count
        guard backlog.isEmpty, content.count <= Self.largestPiece, outstanding + count <= window
        else {
            add(Array(content))
            return nil
        }
        outstanding += count
        return ProxyFrameWriter.content(content)
    }

    /// Sends the frame `end` after all content.
    package mutating func close(with end: [UInt8]) { self.end = end }

    /// The call has taken `count` bytes.
    package mutating func taken(_ count: Int) { outstanding = max(0, outstanding - count) }

    /// Counts bytes that were written to the same call without this sender.
    package mutating func count(_ bytes: Int) { outstanding += bytes }

    /// Appends all waiting frames to `frames`, unless these would then exceed `limit` bytes.
    ///
    /// - Returns: whether the last frame is among them.
    package mutating func takeAll(into frames: inout [UInt8], upTo limit: Int) -> Bool {
        let content = waiting == 0 ? 0 : waiting + ProxyFrameWriter.overhead
        let count = frames.count + content + (end?.count ?? 0)
        guard count <= limit else { return false }
        frames.reserveCapacity(count)
        if waiting > 0 {
            ProxyFrameWriter.append(content: backlog.span.extracting(written...), to: &frames)
        }
        if let end { frames += end }
        defer { (backlog, written, end) = ([], 0, nil) }
        return end != nil
    }

    /// The next frame to write; `nil` while it has to wait.
    package mutating func next() -> (bytes: [UInt8], isLast: Bool)? {
        if !backlog.isEmpty {
            let room = window - outstanding - ProxyFrameWriter.overhead
            let count = min(waiting, Self.largestPiece)
            // A small frame costs as much as a large one: wait for half a window.
            guard room >= count || room >= window / 2 else { return nil }
            let piece = ProxyFrameWriter.content(backlog[written..<written + min(count, room)])
            written += min(count, room)
            if waiting == 0 { (backlog, written) = ([], 0) }
            outstanding += piece.count
            return (piece, false)
        }
        guard let end else { return nil }
        self.end = nil
        outstanding += end.count
        return (end, true)
    }
}
