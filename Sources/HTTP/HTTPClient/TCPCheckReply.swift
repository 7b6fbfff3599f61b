// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Reactor
import TextForms

/// Reads what a server of any protocol answers to `UpstreamClient.tcpCheck`.
struct TCPCheckReply {
    /// Bytes of a server after which a TCP check ends.
    private static let limitBytes: Int = 4 * 1024

    private var count: Int = 0
    private var hasProbed: Bool = false

    /// Reports the bytes that wait, and returns whether the knock is over.
    ///
    /// `hasEnded` if this node can no longer send: it has hung up, or the server has reset.
    mutating func read(
        _ socket: borrowing StreamSocket,
        for listener: any UpstreamListener,
        hasEnded: Bool
    )
        -> Bool
    {
        while count < Self.limitBytes {
            let bytes: [UInt8]?
            do { bytes = try socket.read(atMost: Self.limitBytes) } catch { return true }
            guard let bytes else { return false }
            socket.resetAtClose(false)
            guard bytes.isEmpty else {
                count += bytes.count
                listener.upstreamSent(bytes.span)
                continue
            }
            guard count == 0, !hasEnded else { return true }
            // A server that only receives may end its side at once, and has refused nothing.
            if !exchange(&hasProbed, with: true) { socket.probe() }
            return false
        }
        return true
    }
}

/// The events of `UpstreamClient.tcpCheck`.
package enum TCPCheckEvent: Equatable, Sendable {
    case connected
    case received([UInt8])
    /// The server has closed or reset the connection, or has said more than a check reads.
    case closed
    case failed(UpstreamError)
}

/// Reports what happens to the connection of a TCP check.
struct TCPCheckListener: RemoteListener {
    let isHidden: Bool
    let report: @Sendable (TCPCheckEvent) -> Void

    func upstreamTook(_ count: Int) { report(.connected) }
    func upstreamSent(_ content: borrowing Span<UInt8>) { report(.received(Array(content))) }
    func upstreamEnded(trailers: HeaderFields) { report(isHidden ? .connected : .closed) }
    func upstreamFailed(_ error: UpstreamError) { report(.failed(error)) }
}
