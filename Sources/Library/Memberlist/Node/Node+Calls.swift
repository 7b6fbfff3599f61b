// SPDX-License-Identifier: Apache-2.0

import Logging
import Messaging
package import Reactor
import Synchronization

/// Calls of other members' methods, and the methods of this node
/// (docs/internals/lane-protocol.md §8).
extension Node {
    /// Calls a method of a member, and returns its whole reply.
    ///
    /// Both nodes need lanes (``NodeSettings/lanes``). The member may be this node itself. The
    /// member receives the call at most once. Every node answers `ping` with an empty reply and
    /// `echo` with the body of the call. A pingd answers `self` with the response of its
    /// `GET /self`, and passes other methods to the application beside it.
    ///
    /// Cancelling the task cancels the call, and the member learns that.
    ///
    /// ```swift
    /// let reply = try await node.call("upper", of: "web2", body: Array("quiet".utf8))
    /// ```
    ///
    /// - Parameters:
    ///   - method: the method's name, 1 to 255 bytes of UTF-8.
    ///   - member: the member's name.
    ///   - body: as long as the method accepts. The node keeps it until it is sent.
    ///   - timeout: the time for the whole call.
    ///   - replyLimit: the largest reply to accept, in bytes.
    /// - Returns: the reply.
    /// - Throws: a ``CallError``. It says whether the member may have carried out the call.
    public func call(
        _ method: String,
        of member: String,
        body: [UInt8] = [],
        timeout: Duration = .seconds(10),
        replyLimit: Int = 1 << 20
    ) async throws(CallError) -> [UInt8] {
        let outgoing = OutgoingCall(member, method, body: body, timeout: timeout)
        return try await outgoing.reply(atMost: replyLimit, by: self.call)
    }

    /// Calls a method of a member with a body, a reply, or both, of any length.
    ///
    /// `body` and `reply` run at the same time, each as fast as the other side reads or writes. The
    /// call ends when `reply` returns; what `body` has not written by then is not sent. If one of
    /// them throws, or the task is cancelled, the call is cancelled, and the member learns that.
    ///
    /// ```swift
    /// let total = try await node.call("total", of: "web2", timeout: .seconds(60)) { writer in
    ///     for piece in pieces { try await writer.write(piece) }
    /// } reply: { body in
    ///     try await body.collect(upTo: 1_024)
    /// }
    /// ```
    ///
    /// - Parameters:
    ///   - method: the method's name, 1 to 255 bytes of UTF-8.
    ///   - member: the member's name.
    ///   - timeout: the time for the whole call; `nil` for no limit.
    ///   - isolation: the actor on which `reply` runs; by default that of the caller.
    ///   - body: writes the body of the call, in a task of its own.
    ///   - reply: reads the reply. It starts when the reply begins.
    /// - Returns: the value that `reply` returns.
    /// - Throws: a ``CallError``, or the error of `body` or `reply`.
    public func call<Value>(
        _ method: String,
        of member: String,
        timeout: Duration?,
        isolation: isolated (any Actor)? = #isolation,
        body: @escaping @Sendable (CallBodyWriter) async throws -> Void,
        reply: (CallBody) async throws -> Value
    ) async throws -> Value {
        guard !Task.isCancelled else { throw CallError.cancelled }
        let outgoing = OutgoingCall(member, method, body: [], isStreamed: true, timeout: timeout)
        let (id, handle) = nextCall(to: outgoing.member)
        let call = ClientCall(handle, to: member)
        start(id, outgoing) { call.receive($0) }
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await call.write(body) }
            defer {
                call.cancel()
                group.cancelAll()
            }
            do {
                try await call.bodies.inbound.opened()
                return try await reply(CallBody(buffer: call.bodies.inbound))
            } catch {
                throw call.cause(of: error)
            }
        }
    }

    /// Answers the calls of a method with what `handler` returns.
    ///
    /// Each call runs in a task of its own, at most 1,024 at once; the callers of others get
    /// ``CallError/busy``. The task is cancelled when the caller has gone or its time is over. A
    /// part of the body that the handler does not read is not transferred.
    ///
    /// ```swift
    /// try node.serve("upper") { request in
    ///     let text = try await request.body.collect(upTo: 1 << 20)
    ///     return Array(String(decoding: text, as: UTF8.self).uppercased().utf8)
    /// }
    /// ```
    ///
    /// Serving a method again replaces its handler. To stop serving it, replace the handler by one
    /// that throws ``CallError/unknownMethod``. Serve your methods before you join the cluster, so
    /// that no early caller gets that error.
    ///
    /// - Parameters:
    ///   - method: the method's name, 1 to 255 bytes of UTF-8.
    ///   - handler: returns the reply, of any length. ``CallError`` describes what the caller
    ///     learns if the handler throws.
    /// - Throws: a ``ServeError`` if the method cannot be served; then nothing has changed.
    public func serve(
        _ method: String,
        _ handler: @escaping @Sendable (CallRequest) async throws -> [UInt8]
    ) throws(ServeError) {
        try serve(method) { (request, body: OutboundBody) in
            body.reply(try await handler(request))
        }
    }

    /// Answers the calls of a method with what `handler` writes.
    ///
    /// Like the `serve` above, for replies that are sent while they are made:
    /// ``CallBodyWriter/write(_:)`` waits for the caller to read. If the handler throws after it
    /// has begun to write, the reply breaks off, and the caller gets ``CallError/lost``.
    ///
    /// ```swift
    /// try node.serve("upper") { request, reply in
    ///     for try await piece in request.body { try await reply.write(upper(piece)) }
    /// }
    /// ```
    ///
    /// - Parameters:
    ///   - method: the method's name, 1 to 255 bytes of UTF-8.
    ///   - handler: writes the reply. The reply is complete when the handler returns.
    /// - Throws: a ``ServeError`` if the method cannot be served; then nothing has changed.
    public func serve(
        _ method: String,
        _ handler: @escaping @Sendable (CallRequest, CallBodyWriter) async throws -> Void
    ) throws(ServeError) {
        try serve(method) { (request, body: OutboundBody) in
            try await handler(request, CallBodyWriter(buffer: body))
        }
    }

    private func serve(
        _ method: String,
        _ handler: @escaping ServerCall.Handler
    ) throws(ServeError) {
        try methods.serve(method) { [methods, remote] call in
            guard methods.beginHandling() else {
                call.handle.perform(.reply(.busy, body: [], isStreamed: false))
                return { _ in }
            }
            return ServerCall.start(call, handler) { error in
                methods.endHandling()
                guard let error else { return }
                remote.postToNode { node in
                    node.logger.debug(
                        "the handler of a method has failed",
                        metadata: ["method": "\(method)", "error": "\(error)"]
                    )
                }
            }
        }
    }
}

// MARK: - Calls without a task

extension Node {
    /// Calls a method of a member.
    ///
    /// `listener` receives the call's events on the member's traffic thread; it must not block.
    package func call(_ outgoing: OutgoingCall, _ listener: @escaping CallListener) -> CallHandle {
        let (id, handle) = nextCall(to: outgoing.member)
        start(id, outgoing, listener)
        return handle
    }

    /// The traffic threads, which pingd shares for its own sockets; nothing on them may block.
    package var loops: [LoopRemote] { threads.remotes }

    /// The ID and the handle of a new call, for `start(_:_:_:)`.
    private func nextCall(to member: String) -> (CallID, CallHandle) {
        let id = CallID.outgoing(lastCall.add(1, ordering: .relaxed).newValue)
        return (id, CallHandle(id, on: threads.remote(of: member)))
    }

    private func start(_ id: CallID, _ outgoing: OutgoingCall, _ listener: @escaping CallListener) {
        let observer = CallObserver(listener)
        // Without `postToLanes`, which would need a second closure for each call.
        threads.remote(of: outgoing.member).post {
            ($0.resident as? LaneLoop)?.calls.call(id, outgoing, observer)
        }
    }
}
