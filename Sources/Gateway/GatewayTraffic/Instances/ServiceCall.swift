// SPDX-License-Identifier: Apache-2.0

import HTTP1
package import Memberlist
import Messaging
import ServiceRouting

/// The body of the method `pingd.service`: a byte of length, `NAME` or `NAME/ID`, and the frames.
///
/// `pingd.connect` has the same without frames.
struct ServiceCall {
    let service: ServiceName
    let id: InstanceID?
    let frames: [UInt8]

    init?(_ body: [UInt8]) {
        guard let end = body.first.map({ 1 + Int($0) }), end <= body.count else { return nil }
        let slash: Int? = body[1..<end].firstIndex(of: UInt8(ascii: "/"))
        guard let name = ServiceName(String(decoding: body[1..<(slash ?? end)], as: UTF8.self))
        else { return nil }
        id = slash.flatMap { InstanceID(String(decoding: body[$0 + 1..<end], as: UTF8.self)) }
        (service, frames) = (name, Array(body[end...]))
    }

    static func body(for service: ServiceName, _ id: InstanceID?, _ frames: [UInt8]) -> [UInt8] {
        let name: String = id.map { service.text + "/" + $0.text } ?? service.text
        var body: [UInt8] = []
        body.reserveCapacity(1 + name.utf8.count + frames.count)
        body.append(UInt8(name.utf8.count))
        body += name.utf8
        body += frames
        return body
    }
}

/// Serves the calls that carry HTTP requests, on the node's thread.
extension LocalServices {
    /// Serves the method `pingd.service`.
    package func take(_ call: IncomingCall) -> CallListener {
        guard let parts = ServiceCall(call.body) else {
            return refuse(call, RelayRefusal(.unreachable, "It has no such service; try again."))
        }
        return relay(call, parts.frames, to: parts.service, parts.id)
    }

    /// Serves the method `pingd.proxy`.
    package func takeForUpstream(_ call: IncomingCall) -> CallListener {
        relay(call, call.body, to: .upstream, nil)
    }

    private func relay(
        _ call: IncomingCall,
        _ frames: [UInt8],
        to service: ServiceName,
        _ id: InstanceID?
    )
        -> CallListener
    {
        let request: Application.OpenRequest
        do { request = try admit(call.caller, to: service, id, speaksHTTP: true) } catch {
            if error.refusal.code == .noUpstream, let proxy { return proxy.take(call) }
            return refuse(call, error.refusal)
        }
        let egress: ProxyEgress = ProxyEgress(
            call.handle,
            of: call.caller,
            at: request.application.backend,
            as: request,
            for: service
        )
        request.whenDenied { [weak egress, handle = call.handle] in
            egress?.receive(.ended(.cancelled))
            handle.perform(.cancel(.cancelled))
        }
        egress.start(frames, isLast: !call.isStreamed)
        return { egress.receive($0) }
    }

    private func refuse(_ call: IncomingCall, _ refusal: RelayRefusal) -> CallListener {
        call.handle.perform(.reply(.ok, body: RelayWriter.refusal(refusal), isStreamed: false))
        call.handle.perform(.stop(.cancelled))
        return { _ in }
    }
}
