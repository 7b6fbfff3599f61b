// SPDX-License-Identifier: Apache-2.0

import Messaging
import Reactor
import Synchronization

/// The two bodies of a call, for the tasks of one end.
struct CallBodies: Sendable {
    let inbound: InboundBody
    let outbound: OutboundBody
    /// The name of the member at the other end.
    let member: String

    func receive(_ event: CallEvent) {
        switch event {
        case .body(let bytes, let isLast): inbound.receive(bytes, isLast: isLast)
        case .taken(let count): outbound.taken(count)
        case .stopped: outbound.fail(.notWanted)
        case .ended(let failure): fail(CallError(failure, member: member))
        case .reply: break
        }
    }

    func fail(_ error: CallError) {
        inbound.fail(error)
        outbound.fail(error)
    }
}

/// A call by this node whose bodies are written and read at the same time.
final class ClientCall: Sendable {
    let bodies: CallBodies
    private let handle: CallHandle
    /// The error of the closure that writes the body.
    private let writeError = Mutex<(any Error)?>(nil)

    init(_ handle: CallHandle, to member: String) {
        self.handle = handle
        bodies = CallBodies(
            inbound: InboundBody(handle),
            outbound: OutboundBody(handle, ofReply: false),
            member: member
        )
    }

    func receive(_ event: CallEvent) {
        guard case .reply(let status, let body, let isStreamed) = event else {
            return bodies.receive(event)
        }
        guard let error = CallError(status, body) else {
            return bodies.inbound.open(body, isLast: !isStreamed)
        }
        bodies.fail(error)
        cancel()
    }

    /// Runs the closure that writes the body.
    func write(_ body: @Sendable (CallBodyWriter) async throws -> Void) async {
        do {
            try await body(CallBodyWriter(buffer: bodies.outbound))
            bodies.outbound.finish()
        } catch {
            // If the member refuses the rest of the body, the call continues.
            if let error = error as? CallError, error == .notWanted { return }
            writeError.withLock { $0 = $0 ?? error }
            cancel()
            bodies.fail(.cancelled)
        }
    }

    /// Cancels the call, unless it has ended.
    func cancel() { handle.perform(.cancel(.cancelled)) }

    /// Returns the error to throw when reading the reply has thrown `error`.
    ///
    /// An error of the closure that writes the body comes first, because it has cancelled the call.
    func cause(of error: any Error) -> any Error {
        guard let error = error as? CallError, error == .cancelled else { return error }
        return writeError.withLock { $0 } ?? error
    }
}

/// A call of this node's method, with the task of its handler.
final class ServerCall: Sendable {
    /// Replies, or throws the reason why there is no reply.
    typealias Handler = @Sendable (CallRequest, OutboundBody) async throws -> Void

    private let handle: CallHandle
    private let request: CallRequest
    private let bodies: CallBodies
    private let task = Mutex<Task<Void, Never>?>(nil)

    private init(_ call: IncomingCall) {
        handle = call.handle
        bodies = CallBodies(
            inbound: InboundBody(handle),
            outbound: OutboundBody(handle, ofReply: true),
            member: call.caller
        )
        request = CallRequest(
            caller: call.caller,
            method: call.method,
            timeout: call.budget,
            body: CallBody(buffer: bodies.inbound)
        )
        bodies.inbound.open(call.body, isLast: !call.isStreamed)
    }

    /// Starts the handler's task; call this on a traffic thread.
    ///
    /// `completion` gets the error of the handler, unless that is a `CallError`.
    static func start(
        _ call: IncomingCall,
        on executor: (any TaskExecutor)? = nil,
        _ handler: @escaping Handler,
        _ completion: @escaping @Sendable ((any Error)?) -> Void = { _ in }
    ) -> CallListener {
        let served = ServerCall(call)
        served.task.withLock { task in
            task = Task(executorPreference: executor) {
                completion(await served.run(handler))
                served.task.withLock { $0 = nil }
            }
        }
        return { event in
            served.bodies.receive(event)
            if case .ended = event { served.task.withLock { $0 }?.cancel() }
        }
    }

    private func run(_ handler: Handler) async -> (any Error)? {
        do {
            try await handler(request, bodies.outbound)
            if !bodies.inbound.isDone { handle.perform(.stop(.cancelled)) }
            bodies.outbound.finish()
            return nil
        } catch {
            let (status, words) = (error as? CallError)?.status ?? (.failed, [])
            if !bodies.inbound.isDone { handle.perform(.stop(status)) }
            bodies.outbound.abandon(status, words)
            return error is CallError ? nil : error
        }
    }
}

extension IncomingCall {
    /// Returns the reply to a call, or throws the reason why it has no reply.
    package typealias Handler = @Sendable (CallRequest) async throws(CallError) -> [UInt8]

    /// Replies with the result of `handler`, which runs in a task of its own.
    ///
    /// - `isShort`: whether the task may stay on the traffic thread, if the body is small.
    package func reply(isShort: Bool = false, with handler: @escaping Handler) -> CallListener {
        let executor = isShort && !isStreamed ? ShortWork.executor(for: body.count) : nil
        return ServerCall.start(self, on: executor) { $1.reply(try await handler($0)) }
    }
}
