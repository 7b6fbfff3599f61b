// SPDX-License-Identifier: Apache-2.0

import HTTP1
import Memberlist
import Messaging
import ServiceRouting

/// The body of the method `pingd.service`: a byte of length, `NAME` or `NAME/ID`, and the frames.
///
/// `pingd.connect` has the same without frames.
struct ServiceCall {
    /// An instance, or without `id` any instance of a service.
    struct Target: Sendable {
        static let upstream = Target(service: .upstream, id: nil)

        let service: ServiceName
        let id: InstanceID?
    }

    let target: Target
    let frames: [UInt8]

    init?(_ body: [UInt8]) {
        guard let end = body.first.map({ 1 + Int($0) }), end <= body.count else { return nil }
        let slash: Int? = body[1..<end].firstIndex(of: UInt8(ascii: "/"))
        guard let name = ServiceName(String(decoding: body[1..<(slash ?? end)], as: UTF8.self))
        else { return nil }
        let id = slash.flatMap { InstanceID(String(decoding: body[$0 + 1..<end], as: UTF8.self)) }
        target = Target(service: name, id: id)
        frames = Array(body[end...])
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

/// Serves the calls that carry HTTP requests, on the traffic thread of their caller.
extension LocalServices: Applications {
    /// Serves the method `pingd.service`.
    func take(_ call: IncomingCall) -> CallListener {
        guard let parts = ServiceCall(call.body), let proxy else {
            let refusal = ProxyRefusal(.unreachable, "It has no such service; try again.")
            call.handle.perform(
                .reply(.ok, body: ProxyFrameWriter.refusal(refusal), isStreamed: false)
            )
            call.handle.perform(.stop(.cancelled))
            return { _ in }
        }
        return ProxyEgress.serve(
            call,
            parts.frames,
            to: parts.target,
            among: self,
            proxy.counts,
            openRequests
        )
    }

    /// Serves the method `pingd.proxy`.
    func takeForUpstream(_ call: IncomingCall) -> CallListener {
        ProxyEgress.serve(
            call,
            call.body,
            to: .upstream,
            among: self,
            proxy?.counts ?? ProxyCounts(),
            openRequests
        )
    }

    func use(_ target: ServiceCall.Target, for caller: String) throws(ProxyRefusal)
        -> ApplicationUse
    {
        do {
            return ApplicationUse(try admit(caller, to: target, speaksHTTP: true), for: caller)
        } catch {
            guard error.code == .noUpstream, let proxy else { throw error }
            return proxy.use(target, for: caller)
        }
    }

    /// The same for a request of this node, at the instance that its route has chosen.
    func use(_ instance: RouteInstance) throws(ProxyRefusal) -> ApplicationUse {
        let caller: String = instance.key.member
        if let request = admissions.request(at: instance) {
            return ApplicationUse(request, for: caller)
        }
        let target = ServiceCall.Target(service: instance.series.key.service, id: instance.key.id)
        return ApplicationUse(
            try admit(caller, to: target, speaksHTTP: true, noting: instance),
            for: caller
        )
    }
}
