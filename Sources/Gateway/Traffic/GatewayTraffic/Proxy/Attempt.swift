// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import HTTP1
import Memberlist
import Reactor
import ServiceRouting

/// One try of a `ProxiedRequest` at one member.
struct Attempt {
    let member: String
    let transport: any RequestTransport
    /// Whether the instance is on this host, so that the attempt stays within its loop.
    let isLocal: Bool
    /// Whether the application wants the rest of the body, which the client may still send.
    var takesBody: Bool = true

    /// Sends the head to `instance`, or without one to the member's upstream.
    init(
        _ head: ClientRequest,
        to member: String,
        _ instance: ServiceRoute.Attempt?,
        by proxy: RequestProxy,
        on loop: EventLoop,
        for listener: any TransportListener
    ) throws(TransportFailure) {
        self.member = member
        isLocal =
            (instance?.target.isLocal ?? proxy.access.roster.isLocal(member))
            && proxy.services.proxy != nil
        guard isLocal else {
            transport = try LaneTransport(
                head,
                to: member,
                instance,
                by: proxy.access.node,
                on: loop,
                for: listener
            )
            return
        }
        do throws(ProxyRefusal) {
            transport = try ApplicationTransport(
                head,
                from: member,
                to: ServiceCall.Target(
                    service: instance?.service ?? .upstream,
                    id: instance?.instance.id,
                    instance: instance?.target
                ),
                among: proxy.services,
                on: loop,
                for: listener
            )
        } catch {
            throw .refused(error)
        }
    }

    /// Sends the part of the body that came before this attempt.
    func catchUp(with kept: KeptBody) {
        if !kept.content.isEmpty { transport.write(kept.content) }
        if let trailers = kept.trailers { transport.finish(trailers: trailers) }
    }

    func write(_ content: [UInt8]) { if takesBody { transport.write(content) } }

    func finish(trailers: HeaderFields) { if takesBody { transport.finish(trailers: trailers) } }

    /// The third member through which the attempt goes; `nil` on a direct route.
    func relay(of proxy: RequestProxy) -> String? {
        isLocal ? nil : proxy.access.node.routes.relay(to: member)
    }
}
