// SPDX-License-Identifier: Apache-2.0

package import Wire

/// Decodes the one frame with which a member answers a stranger, from pieces of any size.
package struct AnswerReader {
    /// Most bytes that are kept of a member's error text.
    private static let errorBytes: Int = 200

    private var decoder: StreamDecoder
    private var received: Int = 0

    package init(_ settings: LookSettings) {
        var limits = StreamLimits()
        limits.members = LookSettings.tableMembers
        limits.frameBytes = LookSettings.answerBytes
        limits.acceptsSnappy = true
        decoder = StreamDecoder(
            side: .dialer,
            label: settings.label,
            encryption: settings.encryption,
            limits: limits
        )
    }

    /// Whether no byte has come.
    package var isEmpty: Bool { received == 0 }

    /// What the end of the connection means before the frame is complete.
    package var failureAtEnd: LookFailure {
        isEmpty ? .closed : .malformed("it ends after \(received) bytes")
    }

    /// Returns the frame if these bytes complete it; an error frame is thrown.
    package mutating func receive(
        _ bytes: UnsafeRawBufferPointer
    ) throws(LookFailure) -> StreamFrame? {
        received += bytes.count
        guard received <= LookSettings.answerBytes else { throw .tooLarge }
        let frame: StreamFrame?
        do {
            frame = try decoder.receive(bytes)
        } catch {
            throw LookFailure(error)
        }
        guard case .error(let text)? = frame else { return frame }
        throw .refused(String(decoding: text.utf8.prefix(Self.errorBytes), as: UTF8.self))
    }
}
