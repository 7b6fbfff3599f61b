// SPDX-License-Identifier: Apache-2.0

package import HTTP1
import Reactor

/// Controls a request to an upstream, from any thread.
///
/// Calls after the end of the request are ignored.
package struct UpstreamRequest: Sendable {
    let id: UInt64
    let remote: LoopRemote

    /// Sends more of the request's body, within `UpstreamSettings.writeWindow`.
    package func write(_ content: [UInt8]) {
        guard !content.isEmpty else { return }
        perform { $0.write(content) }
    }

    /// Ends the request's body.
    package func finish(trailers: HeaderFields = HeaderFields()) {
        perform { $0.transport?.finish(trailers: trailers) }
    }

    /// Makes room for `count` more bytes of the response's body.
    package func consume(_ count: Int) { perform { $0.transport?.consume(count) } }

    /// Cancels the request and closes its connection; until that happens, the listener is called.
    package func cancel() { perform { $0.cancel() } }

    private func perform(_ action: @escaping @Sendable (RemoteRequest) -> Void) {
        remote.post { UpstreamPools.of($0).remoteRequests[id].map(action) }
    }
}

/// Takes the response to an `UpstreamRequest`, on the client's thread; it must not block.
///
/// The calls are those of `UpstreamListener`.
package protocol RemoteListener: Sendable {
    func upstreamTook(_ count: Int)
    func upstreamSent(interim head: Head)
    func upstreamSent(_ head: Head, body: BodyLength?)
    /// Call `UpstreamRequest.consume(_:)` when the content is processed.
    func upstreamSent(_ content: borrowing Span<UInt8>)
    func upstreamEnded(trailers: HeaderFields)
    func upstreamFailed(_ error: UpstreamError)
}

extension RemoteListener {
    package func upstreamTook(_ count: Int) {}
    package func upstreamSent(interim head: Head) {}
    package func upstreamSent(_ head: Head, body: BodyLength?) {}
    package func upstreamSent(_ content: borrowing Span<UInt8>) {}
}

/// Keeps the transport of an `UpstreamRequest`, on the client's thread.
final class RemoteRequest: UpstreamListener {
    private let listener: any RemoteListener
    private let whenOver: () -> Void
    fileprivate private(set) var transport: (any Transport)?

    init(_ listener: any RemoteListener, whenOver: @escaping () -> Void) {
        self.listener = listener
        self.whenOver = whenOver
    }

    var takesDirectContent: Bool { false }
    var responseSocket: Int32? { nil }

    func moved(to transport: any Transport) { self.transport = transport }
    func upstreamTook(_ count: Int) { listener.upstreamTook(count) }
    func upstreamSent(interim head: Head) { listener.upstreamSent(interim: head) }
    func upstreamSent(_ head: Head, body: BodyLength?) {
        listener.upstreamSent(head, body: body)
    }
    func upstreamSent(_ content: borrowing Span<UInt8>) { listener.upstreamSent(content) }
    func upstreamPassed(_ count: Int) {}
    func releaseHead() {}
    func flush() {}

    func upstreamEnded(trailers: HeaderFields) {
        end()
        listener.upstreamEnded(trailers: trailers)
    }

    func upstreamFailed(_ error: UpstreamError, isInHead: Bool) {
        end()
        listener.upstreamFailed(error)
    }

    fileprivate func write(_ content: [UInt8]) {
        guard let transport else { return }
        guard transport.held + content.count > UpstreamSettings.writeWindow else {
            return transport.write(content)
        }
        transport.cancel()
        upstreamFailed(.windowExceeded, isInHead: false)
    }

    fileprivate func cancel() {
        transport?.cancel()
        end()
    }

    private func end() {
        transport = nil
        whenOver()
    }
}
