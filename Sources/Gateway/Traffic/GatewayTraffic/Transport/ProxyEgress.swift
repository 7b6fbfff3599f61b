// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import Memberlist
import Messaging
import Reactor
import ServiceRouting

/// Makes a request of a member's call, for an `ApplicationTransport`, and frames of its response.
///
/// It stays on the traffic thread of that member, and so do its connections to the application.
final class ProxyEgress: TransportListener {
    private enum Reply {
        /// Can go to opening, begun, over.
        case awaited
        /// The frame with the response's head waits for the content that has come with it.
        case opening([UInt8])
        case begun
        case over
    }

    private let call: CallHandle
    private let caller: String
    private let target: ServiceCall.Target
    private let applications: any Applications
    private let counts: ProxyCounts
    private let loop: EventLoop
    private let openRequests: OpenRequests
    private var ticket: OpenRequests.Ticket?
    private var client: StreamEnding.Client = .other
    private var address: LoopAddress?
    private var transport: ApplicationTransport?
    private var reader = ProxyFrameReader(.request)
    private var flow = FlowCredit()
    private var reply: Reply = .awaited
    private var sender = ProxyFrameSender(window: TransportLimits.window)
    /// Bytes of the response's content for which the application has got no new credit.
    private var unconsumed: Int = 0
    /// How long the request may still take to the application once its call has ended.
    private var lingerTime: Duration = .zero

    private init(
        _ call: IncomingCall,
        to target: ServiceCall.Target,
        among applications: any Applications,
        _ counts: ProxyCounts,
        _ openRequests: OpenRequests,
        on loop: EventLoop
    ) {
        self.openRequests = openRequests
        self.call = call.handle
        caller = call.caller
        self.target = target
        self.applications = applications
        self.counts = counts
        self.loop = loop
    }

    /// Serves a call on the loop that has received it; `frames` are those of the call's body.
    static func serve(
        _ call: IncomingCall,
        _ frames: [UInt8],
        to target: ServiceCall.Target,
        among applications: any Applications,
        _ counts: ProxyCounts,
        _ open: OpenRequests
    ) -> CallListener {
        guard let loop = EventLoop.current else { preconditionFailure("a call outside a loop") }
        let egress = ProxyEgress(call, to: target, among: applications, counts, open, on: loop)
        let address: LoopAddress = loop.admit(egress)
        egress.address = address
        egress.read(frames, isLast: !call.isStreamed)
        return { event in (address.objectOnThisThread as? ProxyEgress)?.receive(event) }
    }

    private var isOver: Bool { if case .over = reply { true } else { false } }

    // MARK: Events of the caller

    private func receive(_ event: CallEvent) {
        switch event {
        case .body(let bytes, let isLast):
            flow.receive(bytes.count)
            read(bytes, isLast: isLast)
        case .taken(let count):
            sender.taken(count)
            flush()
        case .stopped, .ended:
            guard case .awaited = reply, let transport else { return close() }
            reply = .over
            loop.wait(until: { transport.hasDelivered }, atMost: lingerTime, then: close)
        case .reply: break
        }
    }

    private func read(_ bytes: [UInt8], isLast: Bool) {
        do throws(ProxyFault) {
            reader.receive(bytes)
            while !isOver, let event = try reader.next() { receive(event) }
            if isLast, !isOver { try reader.finish() }
        } catch {
            counts.broken.increment()
            giveUp()
        }
        giveCredit()
    }

    private func receive(_ event: ProxyEvent) {
        switch event {
        case .request(let head): begin(head)
        case .content(let content):
            flow.forward(content.count)
            transport?.write(Array(content))
        case .end(let trailers): transport?.finish(trailers: trailers)
        case .proceed, .response, .refusal: break
        }
    }

    private func begin(_ head: ClientRequest) {
        ticket = openRequests.add(head, from: .members)
        client = StreamEnding.Client(of: head)
        // Only a visitor's request has a host. A safe one may have gone on to another instance.
        if head.contains(.host), !head.method.isIdempotent || head.length != .none {
            lingerTime = TransportLimits.lingerTime(of: head.method)
        }
        do throws(ProxyRefusal) {
            transport = try ApplicationTransport(
                head,
                from: caller,
                to: target,
                among: applications,
                on: loop,
                for: self
            )
        } catch {
            return refuse(error)
        }
        guard head.expectsContinue else { return }
        reply = .begun
        call.perform(.share(target.service.text))
        call.perform(.reply(.ok, body: ProxyFrameWriter.proceed, isStreamed: true))
    }

    private func giveCredit() {
        guard !isOver, let count = flow.consumable() else { return }
        call.perform(.consume(count))
    }

    // MARK: Events of the application

    var takesDirectContent: Bool { false }
    var responseSocket: Int32? { nil }

    func receive(_ event: TransportEvent) {
        guard !isOver else { return }
        switch event {
        case .whole(let head, let content):
            begin(head)
            sender.add(content)
            sender.close(with: ProxyFrameWriter.end())
        case .room:
            flow.sent(flow.unsent - (transport?.held ?? 0))
            giveCredit()
        case .response(let head):
            ticket.follow(head, to: client)
            begin(head)
        case .content(let content):
            unconsumed += content.count
            sender.add(Array(content))
            // Pieces that wait together are copied once more.
            if case .begun = reply { flush() }
        case .end(let trailers): sender.close(with: ProxyFrameWriter.end(trailers))
        case .failed(.refused(let refusal)): refuse(refusal)
        case .failed: giveUp()
        case .proceed, .stopped, .passed: break
        }
    }

    private func begin(_ head: ResponseHead) {
        guard let frame = ProxyFrameWriter.response(head) else {
            counts.broken.increment()
            return refuse(.largeHead)
        }
        guard case .begun = reply else { return reply = .opening(frame) }
        call.perform(.write(frame, isLast: false))
        sender.count(frame.count)
    }

    /// Sends as much as there is room for.
    func flush() {
        if case .opening(var frames) = reply {
            reply = .begun
            let isLast: Bool = sender.takeAll(into: &frames, upTo: TransportLimits.shortBytes)
            let excess: [UInt8] = Array(frames.dropFirst(TransportLimits.callBytes))
            frames.removeLast(excess.count)
            if !isLast { call.perform(.share(target.service.text)) }
            call.perform(.reply(.ok, body: frames, isStreamed: !isLast))
            if isLast { return close() }
            if !excess.isEmpty { call.perform(.write(excess, isLast: false)) }
            sender.count(excess.count)
        }
        guard case .begun = reply else { return }
        while let (bytes, isLast) = sender.next() {
            call.perform(.write(bytes, isLast: isLast))
            if isLast { return close() }
        }
        let sent: Int = unconsumed - sender.held
        guard sent > 0 else { return }
        unconsumed -= sent
        transport?.consume(sent)
    }

    // MARK: The end

    /// Replies why there is no response of the application, and wants no more of the request.
    private func refuse(_ refusal: ProxyRefusal) {
        let frame: [UInt8] = ProxyFrameWriter.refusal(refusal)
        if case .begun = reply {
            call.perform(.write(frame, isLast: true))
        } else {
            call.perform(.reply(.ok, body: frame, isStreamed: false))
        }
        call.perform(.stop(.cancelled))
        close()
    }

    private func giveUp() {
        call.perform(.cancel(.failed))
        close()
    }

    private func close() {
        reply = .over
        ticket = nil
        transport.take()?.cancel()
        address.take().map(loop.dismiss)
    }
}
