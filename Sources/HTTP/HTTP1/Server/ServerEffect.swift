// SPDX-License-Identifier: Apache-2.0

package import Determinism

/// The next step that a `ServerConnection` needs from its driver.
package enum ServerEffect: Equatable, Sendable {
    /// No step: the connection waits for bytes, for room in the socket, for a deadline, or for the
    /// response to an earlier `answer`.
    case wait
    /// A request whose body has not been read: call `proceed(at:)` or `proceedInPieces(at:)` to
    /// read it, or `respond` to refuse the request.
    case decide(Head)
    /// A complete request: call `respond` or `stream`.
    case answer(Head, body: [UInt8])
    /// Malformed input: call `respond` with the reason; the connection then closes.
    case refuse(HTTPFault)
}

/// The result of `ServerConnection.write`.
package enum WriteOutcome: Sendable {
    /// There was nothing to write.
    case nothing
    /// Everything is written; the effect is the next step.
    case all(ServerEffect)
    /// The socket takes no more for now.
    case full
    case failed
}

/// The socket operations that a connection waits for.
package struct SocketDemand: Equatable, Sendable {
    package enum Ending: Equatable, Sendable {
        case none
        /// Close the sending side and read on.
        ///
        /// If the socket were closed while bytes arrive, the system would discard the last response
        /// (RFC 9112 §9.6).
        case sending
        /// Close the socket.
        case both
    }

    /// If false, leave bytes in the socket's buffer: once it is full, the peer has to wait.
    package var reads: Bool
    package var writes: Bool
    package var ending: Ending
}

/// The state of a connection at the end of a turn.
package struct ConnectionState: Equatable, Sendable {
    package var demand: SocketDemand
    /// When to call `advance(to:)`.
    package var deadline: Instant?
    /// Whether a request waits until the peer has taken earlier responses.
    package var isHeldBack: Bool
    package var silentClose: SilentClose?
}

/// The limit that closed a connection without a response.
package enum SilentClose: Equatable, Sendable {
    /// No request arrived in time.
    case idle
    /// The peer did not take its responses in time.
    case writeStall
    /// The rest of a body, whose request had its response already, was late, too large or
    /// malformed.
    case unreadBody
}
