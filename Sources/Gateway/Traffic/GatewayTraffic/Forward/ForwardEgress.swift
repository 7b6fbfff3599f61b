// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPClient
import Memberlist
import Messaging
import Reactor
import ServiceRouting

/// Connects one call of `pingd.connect` to an application beside this node.
final class ForwardEgress: ForwardEnd, ApplicationUser {
    private let handle: ForwardHandle
    private let call: CallHandle
    private let connections: ForwardedConnections
    private var caller: String = ""
    /// Held until the end, so that a drain waits for the connection.
    private var request: Application.Admission?
    private var permit: StreamLimit.Permit?
    /// The addresses of the application that have not been tried.
    private var addresses: [SocketAddress] = []
    private(set) var pump: StreamPump?
    private var timer: TimerID?
    private(set) var member: String?

    private var loop: EventLoop { connections.loop }

    /// Takes the events of the call, from any thread.
    var listener: CallListener { handle.listener() }

    init(_ call: CallHandle, among connections: ForwardedConnections) {
        self.call = call
        self.connections = connections
        handle = ForwardHandle(remote: connections.loop.remote)
    }

    /// `target` is `nil` for a malformed call.
    func start(for caller: String, to target: ServiceCall.Target?, _ forwarder: Forwarder) {
        connections.add(self, as: handle)
        self.caller = caller
        forwarder.traffic.loops.add(loop)
        do throws(ProxyRefusal) {
            guard let target else { throw ProxyRefusal(.invalidRequest, "The call is malformed.") }
            let request: Application.Admission = try forwarder.services.admit(
                caller,
                to: target,
                speaksHTTP: false
            )
            let application: Application = request.application
            if !application.exceedsConnections { permit = application.streams.admit() }
            guard permit != nil else {
                throw ProxyRefusal(.overloaded, "It has too many connections.")
            }
            application.noteStream()
            if application.isDraining {
                handle.post { ($0 as? ForwardEgress)?.receive(.drainBegan) }
            }
            self.request = consume request
            forwarder.counts.forwardsServed.increment()
            call.perform(.share(target.service.text))
            addresses = application.backend.upstream?.addresses ?? []
            connect(after: .unreachable("its name is unknown"))
        } catch {
            ConnectReply.refused(error).send(by: call)
            close()
        }
    }

    /// Tries the next address, or refuses the call with the last error.
    private func connect(after last: UpstreamError) {
        closeSocket()
        guard let backend = request?.application.backend else { return }
        guard !addresses.isEmpty else {
            request?.application.failed(last)
            backend.upstream?.resolveAgain()
            let code: ProxyRefusal.Code = last == .overloaded ? .overloaded : .unreachable
            ConnectReply.refused(ProxyRefusal(code, last.sentence)).send(by: call)
            return close()
        }
        do throws(Errno) {
            pump = try StreamPump(
                .connecting(to: addresses.removeFirst()),
                facesClient: false,
                on: loop,
                for: self
            )
            timer = loop.schedule(at: loop.now + backend.settings.connectTime) { [self] in
                connect(after: .connectTimeout)
            }
        } catch {
            connect(after: error.isLocalFault ? .overloaded : .unreachable("\(error)"))
        }
    }

    func ready(_ readiness: Readiness) {
        guard let pump, request != nil else { return }
        guard member == nil else { return pump.ready(readiness) }
        if let error = pump.connectError() { return connect(after: .unreachable("\(error)")) }
        timer.take().map(loop.cancel)
        member = caller
        addresses = []
        connections.watch(caller)
        ConnectReply.connected.send(by: call)
        pump.ready(readiness)
        pump.start(call) { [self] in if $0 == .complete { close() } else { cancel() } }
    }

    func receive(_ event: CallEvent, attempt: UInt64) {
        // The caller sends nothing before the reply.
        guard member != nil else { return cancel() }
        pump?.receive(event)
    }

    func use(of application: Application) -> Application.Use? {
        request?.application === application ? Application.Use(caller: caller, isStream: true) : nil
    }

    func receive(_ notice: Application.Notice) {
        if notice == .drainBegan { pump?.sendGoaway() } else { cancel() }
    }

    func abort(_ code: String) { cancel() }

    private func cancel() {
        call.perform(.cancel(.cancelled))
        close()
    }

    private func close() {
        guard connections.remove(handle) else { return }
        closeSocket()
        request = nil
        permit = nil
    }

    private func closeSocket() {
        timer.take().map(loop.cancel)
        pump.take()?.stop()
    }
}
