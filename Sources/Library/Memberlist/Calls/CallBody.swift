// SPDX-License-Identifier: Apache-2.0

/// The body of a call or a reply, read piece by piece while it arrives.
///
/// A body has one reader. The sender waits when 512 KiB are unread, or up to 6 MiB on a link with a
/// long round trip. The pieces are not those that the sender has written.
public struct CallBody: AsyncSequence, Sendable {
    /// The error that replaces the end of an incomplete body.
    public typealias Failure = CallError

    /// Reads the pieces one by one.
    public struct Iterator: AsyncIteratorProtocol {
        fileprivate let buffer: InboundBody

        /// Waits for the next piece, which is never empty; returns `nil` at the end.
        public mutating func next(
            isolation actor: isolated (any Actor)?
        ) async throws(CallError) -> [UInt8]? {
            try await buffer.next(isolation: actor)
        }
    }

    let buffer: InboundBody

    /// Begins to read; call this once.
    public func makeAsyncIterator() -> Iterator { Iterator(buffer: buffer) }

    /// Reads the rest of the body.
    ///
    /// - Parameter limit: the most bytes to accept.
    /// - Returns: the bytes that were not read before.
    /// - Throws: ``CallError/tooLarge(limit:)``, or the reason why the body is incomplete.
    public func collect(upTo limit: Int) async throws(CallError) -> [UInt8] {
        var collector = BodyCollector(limit: limit)
        while let piece = try await buffer.next() {
            collector.append(piece)
            if collector.isTooLarge { throw .tooLarge(limit: limit) }
        }
        return collector.bytes
    }
}

/// Writes the body of a call or a reply, as fast as the other side reads it.
///
/// The body ends when the closure with the writer returns.
public struct CallBodyWriter: Sendable {
    let buffer: OutboundBody

    /// Writes a part of the body, and waits until at most 512 KiB are unsent.
    ///
    /// - Parameter bytes: any number of bytes. Parts that several tasks write at once get mixed.
    /// - Throws: the reason why the rest of the body is not sent. With ``CallError/notWanted`` the
    ///   other side has read enough, and the call continues.
    public func write(_ bytes: [UInt8]) async throws(CallError) { try await buffer.write(bytes) }
}

/// A call of a method that this program serves.
public struct CallRequest: Sendable {
    /// The name of the calling member, which can be this node.
    ///
    /// Without encryption, anyone can claim any name. With encryption, anyone with a key can.
    public let caller: String
    /// The name of the method.
    public let method: String
    /// How long the caller waits, from the arrival of the call; `nil` if it does not say.
    ///
    /// Then, or when the caller gives up, the task of the handler is cancelled.
    public let timeout: Duration?
    /// The body of the call.
    public let body: CallBody
}

/// Joins the pieces of a body, up to a limit.
struct BodyCollector {
    let limit: Int
    private(set) var bytes: [UInt8] = []
    private(set) var isTooLarge = false

    init(limit: Int) { self.limit = limit }

    /// Appends a piece; drops everything if the body exceeds the limit.
    mutating func append(_ piece: [UInt8]) {
        isTooLarge = isTooLarge || piece.count > limit - bytes.count
        guard !isTooLarge else { return bytes = [] }
        if bytes.isEmpty { bytes = piece } else { bytes += piece }
    }
}
