// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPClient
import Memberlist
import Messaging
import Reactor

/// Connects one call of `pingd.connect` to an application beside this node.
final class ForwardEgress: ForwardEnd {
    private let handle: ForwardHandle
    private let call: CallHandle
    private let connections: ForwardedConnections
    /// Held until the end, so that a drain waits for the connection.
    private let request: Application.OpenRequest
    private let place: StreamPlace
    /// The addresses of the application that have not been tried.
    private var addresses: [SocketAddress]
    private var pump: StreamPump?
    private var timer: TimerID?
    private(set) var member: String?

    private var loop: EventLoop { connections.loop }
    private var backend: ProxyBackend { request.application.backend }

    init(
        _ handle: ForwardHandle,
        _ call: CallHandle,
        as request: Application.OpenRequest,
        _ place: StreamPlace,
        among connections: ForwardedConnections
    ) {
        (self.handle, self.call, self.connections) = (handle, call, connections)
        (self.request, self.place) = (request, place)
        addresses = request.application.backend.upstream?.addresses(on: connections.loop) ?? []
    }

    func start() {
        connections.add(self, as: handle)
        connect(after: .unreachable("its name is unknown"))
    }

    /// Tries the next address, or refuses the call with the last error.
    private func connect(after last: UpstreamError) {
        closeSocket()
        guard !addresses.isEmpty else {
            request.failed(last)
            backend.upstream?.resolveAgain()
            let code: RelayRefusal.Code = last == .overloaded ? .overloaded : .unreachable
            ConnectReply.refused(RelayRefusal(code, last.sentence)).send(by: call)
            return close()
        }
        do throws(Errno) {
            pump = try StreamPump(.connecting(to: addresses.removeFirst()), on: loop, for: self)
            timer = loop.schedule(at: loop.now + backend.settings.connectTime) { [self] in
                connect(after: .connectTimeout)
            }
        } catch {
            connect(after: error.isLocalFault ? .overloaded : .unreachable("\(error)"))
        }
    }

    func ready(_ readiness: Readiness) {
        guard let pump else { return }
        guard member == nil else { return pump.ready(readiness) }
        if let error = pump.connectError() { return connect(after: .unreachable("\(error)")) }
        timer.take().map(loop.cancel)
        (member, addresses) = (request.caller, [])
        connections.watch(request.caller)
        ConnectReply.connected.send(by: call)
        pump.ready(readiness)
        pump.start(call) { [self] in if $0 == .complete { close() } else { cancel() } }
        request.whenDraining { [handle] in
            handle.post { ($0 as? ForwardEgress)?.pump?.sayFarewell() }
        }
    }

    func receive(_ event: CallEvent, attempt: UInt64) {
        // The caller sends nothing before the reply.
        guard member != nil else { return cancel() }
        pump?.receive(event)
    }

    func abort(_ code: String) { cancel() }

    private func cancel() {
        call.perform(.cancel(.cancelled))
        close()
    }

    private func close() { if connections.remove(handle) { closeSocket() } }

    private func closeSocket() {
        timer.take().map(loop.cancel)
        pump.take()?.stop()
    }
}
