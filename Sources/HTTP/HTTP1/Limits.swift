// SPDX-License-Identifier: Apache-2.0

import Determinism

/// The limits of one connection of the server.
///
/// A number like 414 is the status of the response to a request that exceeds the limit.
package struct HTTPLimits: Equatable, Sendable {
    /// Bytes of the request line without its line end; above that 414.
    package var requestLineBytes = 8 * 1024
    /// Whether a target may have any visible byte but `#`, and not only what RFC 3986 allows.
    ///
    /// Browsers send `/photo[1].jpg?q=100%`. `Head.hasLooseTarget` marks such a request.
    package var allowsLooseTargets: Bool = false
    /// Whether flaws pass that leave no doubt about where a message ends; only for responses.
    ///
    /// Those are lines that end in LF alone, the same length twice, and space after a chunk's size.
    var isLenient: Bool = false
    /// Fields of a head, and of a trailer section; above that 431.
    package var fields = 100
    /// Bytes of all field lines of a head, and of a trailer section; above that 431.
    package var fieldBytes = 16 * 1024
    /// Bytes of a body without the framing of its chunks; above that 413.
    package var bodyBytes = 1024 * 1024
    /// Bytes of the bodies above 64 KiB that a server reads at once; above that 503.
    package var arrivingBytes: Int = .max
    /// Bytes of a chunk-size line with its extensions; above that 400.
    package var chunkLineBytes = 256
    /// Bytes of all chunk-size lines of a body, beyond three for each byte of content; then 400.
    package var chunkOverheadBytes = 64 * 1024
    /// Time from the first byte of a head to its last; after that 408.
    ///
    /// A TLS handshake has as much.
    package var headTime: Duration = .seconds(10)
    /// Time between two bytes of a body; after that 408.
    package var bodyProgress: Duration = .seconds(10)
    /// Time from the end of the head to the end of the body; after that 408, which ends a body that
    /// drips byte by byte.
    package var bodyTime: Duration = .seconds(60)
    /// Time without a request; after that the connection closes.
    package var idle: Duration = .seconds(60)
    /// Whether responses say how long the connection stays open (`Keep-Alive`), so that a client
    /// does not send a request while it is closed.
    package var announcesIdle = false
    /// Time in which the peer takes no byte of its responses; after that the connection closes.
    package var writeStall: Duration = .seconds(30)
    /// Time for which a closing connection reads on, so that its last response arrives.
    package var linger: Duration = .seconds(2)
    /// Time for the response to a client that has closed its sending side; after that the
    /// connection closes.
    package var halfClosed: Duration = .seconds(2)
    /// Unsent responses, above which the next request is not read.
    package var pipelined = 128
    /// Unsent bytes of responses, above which the next request is not read.
    package var unsentBytes = 64 * 1024
    /// Bytes read ahead while a response is being made; further ones stay in the socket's buffer.
    package var readAheadBytes = 16 * 1024

    package init() {}
}

/// Those of the limits that the reader of a head needs.
package struct HeadLimits: Equatable, Sendable {
    let firstLineBytes: Int
    let fields: Int
    let fieldBytes: Int
    let allowsLooseTargets: Bool
    /// Whether the head is a response's, whose flaws pass as with `HTTPLimits.isLenient`.
    let isOfResponse: Bool

    package init(_ limits: borrowing HTTPLimits) {
        firstLineBytes = limits.requestLineBytes
        (fields, fieldBytes) = (limits.fields, max(0, limits.fieldBytes))
        (allowsLooseTargets, isOfResponse) = (limits.allowsLooseTargets, limits.isLenient)
    }
}

/// The limits of all connections, stored once.
package final class SharedLimits: Sendable {
    package let values: HTTPLimits
    let ofHeads: HeadLimits
    /// The limits for a body in pieces, which may have any length.
    let inPieces: HTTPLimits
    /// The field `Keep-Alive` after a line end; empty without one.
    let keepAlive: [UInt8]
    // The times in nanoseconds, because every request adds them to `Instant`s.
    let headTime: Int64
    let bodyProgress: Int64
    let bodyTime: Int64
    let idle: Int64
    let writeStall: Int64
    let linger: Int64
    let halfClosed: Int64

    package init(_ values: HTTPLimits) {
        self.values = values
        ofHeads = HeadLimits(values)
        var inPieces = values
        inPieces.bodyBytes = .max
        inPieces.chunkOverheadBytes = .max
        self.inPieces = inPieces
        // A request that is under way when the time is over would be lost.
        let seconds = values.idle.components.seconds - Self.keepAliveMargin
        let isAnnounced = values.announcesIdle && seconds > 0
        keepAlive = isAnnounced ? Array("\r\nKeep-Alive: timeout=\(seconds)".utf8) : []
        headTime = Self.bounded(values.headTime)
        bodyProgress = Self.bounded(values.bodyProgress)
        bodyTime = Self.bounded(values.bodyTime)
        idle = Self.bounded(values.idle)
        writeStall = Self.bounded(values.writeStall)
        linger = Self.bounded(values.linger)
        halfClosed = Self.bounded(values.halfClosed)
    }

    /// Seconds that a client is told less than the connection stays open.
    private static let keepAliveMargin: Int64 = 5

    /// Cuts at a century, so that no sum with an `Instant` overflows.
    private static func bounded(_ duration: Duration) -> Int64 {
        min(max(0, duration.nanoseconds), 100 * 365 * 86_400 * 1_000_000_000)
    }
}
