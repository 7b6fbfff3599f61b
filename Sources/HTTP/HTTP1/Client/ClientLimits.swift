// SPDX-License-Identifier: Apache-2.0

/// The limits for the responses of a server.
///
/// The length of a body is unlimited, because its receiver can hold it back.
package struct ClientLimits: Equatable, Sendable {
    /// Bytes of the status line without its end.
    package var statusLineBytes = 8 * 1024
    /// Fields of a head, and of a trailer section.
    package var fields = 128
    /// Bytes of all field lines of a head, and of a trailer section.
    package var fieldBytes = 32 * 1024
    /// Bytes of a chunk-size line with its extensions.
    package var chunkLineBytes = 1024
    /// Interim responses within a second; a long request may report its progress with many.
    package var interimResponses = 16
    /// Time from the end of the request, or from an interim response, to the end of the next head.
    package var headTime: Duration = .seconds(60)
    /// Time in which the server takes no byte of the request; another protocol has no limit.
    package var writeStall: Duration = .seconds(30)
    /// Time between two bytes of a body; `nil` waits for ever, which event streams need.
    package var bodyProgress: Duration?
    /// Time without a request; after that the connection closes.
    ///
    /// Shorter than the 2 s of gunicorn, and than any whole second that a server may be set to: a
    /// request that meets the server's close is lost.
    package var idle: Duration = .milliseconds(900)

    package init() {}

    /// The same limits for the code that requests and responses share.
    var parsing: HTTPLimits {
        var limits = HTTPLimits()
        limits.requestLineBytes = statusLineBytes
        limits.fields = fields
        limits.fieldBytes = fieldBytes
        limits.chunkLineBytes = chunkLineBytes
        limits.chunkOverheadBytes = .max
        limits.bodyBytes = .max
        limits.isLenient = true
        return limits
    }
}
