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

    /// Cancels the request and closes its connection; events that are on their way still arrive.
    package func cancel() { perform { $0.cancel() } }

    private func perform(_ action: @escaping @Sendable (RemoteRequest) -> Void) {
        remote.post { UpstreamPools.of($0).remoteRequests[id].map(action) }
    }
}

/// A call of `UpstreamListener` as a value for another thread; the last is `end` or `failed`.
package enum UpstreamEvent: Equatable, Sendable {
    case taken(Int)
    case interim(HTTPStatus, HeaderFields)
    case head(ResponseHead, body: BodyLength?)
    /// Call `UpstreamRequest.consume(_:)` when it is processed.
    case body([UInt8])
    case end(trailers: HeaderFields)
    case failed(UpstreamError)
}

/// The listener of an `UpstreamRequest`, which passes the events of one turn to a closure.
final class RemoteRequest: UpstreamListener {
    private let listener: UpstreamClient.Listener
    private let whenOver: () -> Void
    private var events: [UpstreamEvent] = []
    fileprivate private(set) var transport: (any Transport)?

    init(_ listener: @escaping UpstreamClient.Listener, whenOver: @escaping () -> Void) {
        self.listener = listener
        self.whenOver = whenOver
    }

    var takesDirectContent: Bool { false }
    var responseSocket: Int32? { nil }

    func moved(to transport: any Transport) { self.transport = transport }
    func upstreamTook(_ count: Int) { events.append(.taken(count)) }
    func upstreamSent(interim head: ResponseHead) {
        events.append(.interim(head.status, head.fields))
    }
    func upstreamSent(_ head: ResponseHead, body: BodyLength?) {
        events.append(.head(head, body: body))
    }
    func upstreamSent(_ content: borrowing Span<UInt8>) { events.append(.body(Array(content))) }
    func upstreamPassed(_ count: Int) {}
    func upstreamEnded(trailers: HeaderFields) { end(with: .end(trailers: trailers)) }
    func upstreamFailed(_ error: UpstreamError, isInHead: Bool) { end(with: .failed(error)) }
    func flush() { if !events.isEmpty { listener(exchange(&events, with: [])) } }

    fileprivate func write(_ content: [UInt8]) {
        guard let transport else { return }
        guard transport.held + content.count > UpstreamSettings.writeWindow else {
            return transport.write(content)
        }
        transport.cancel()
        end(with: .failed(.windowExceeded))
    }

    fileprivate func cancel() {
        transport.take()?.cancel()
        whenOver()
    }

    private func end(with event: UpstreamEvent) {
        transport = nil
        events.append(event)
        whenOver()
        flush()
    }
}
