// SPDX-License-Identifier: Apache-2.0

/// The frames of an HTTP message that one node proxies to another (lane protocol §8).
///
/// A frame is one byte of type, four bytes of length, and the contents.
package enum ProxyFrameType: UInt8, Sendable {
    case request = 1
    case response = 2
    case content = 3
    case end = 4
    case refusal = 5
    /// Asks for the body of the request, as 100 Continue does.
    case proceed = 6
}

/// The limits for the frames of a peer.
package struct ProxyLimits: Equatable, Sendable {
    /// Bytes of a frame other than content.
    package var headBytes = 128 * 1024
    /// Fields of a head, and of trailers.
    package var fields = 512

    package init() {}
}

/// Why the frames of a peer are refused.
package enum ProxyFault: String, Error, Hashable, Sendable {
    /// The type of a frame is unknown, or not allowed at this place.
    case unexpectedType = "unexpected-type"
    /// A frame exceeds the limits.
    case tooLarge = "too-large"
    /// The parts of a frame are longer or shorter than the frame.
    case malformed
    /// A method, target, status or field is not valid in HTTP.
    case invalid
    /// The content is longer or shorter than its head states.
    case length
    /// Frames are missing at the end, or follow it.
    case incomplete
}
