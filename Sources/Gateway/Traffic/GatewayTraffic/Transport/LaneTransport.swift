// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import HTTP1
import HTTPClient
import Memberlist
import Messaging
import Reactor
import ServiceRouting

/// Carries a request to another member, as the frames of a call; `ProxyEgress` is its other end.
///
/// The call's events come on the member's traffic thread. If that is this loop, as always with one
/// such thread, the request never changes threads.
final class LaneTransport: Transport {
    /// How long a lane may take to send what it was given; a cancelled call is not sent.
    private static let sendTime: Duration = .milliseconds(250)

    private let loop: EventLoop
    private var lastWrite: Instant
    /// `nil` once the attempt has ended.
    private var exchange: IngressExchange?
    private var call: (handle: CallHandle, address: LoopAddress)?
    private var sender = ProxyFrameSender(window: TransportLimits.window)
    private var reader: ProxyFrameReader
    private var flow = FlowCredit()
    /// Whether the call lacks its last frame.
    private var isSending: Bool

    /// Calls the instance of a service, or without `attempt` the member's upstream.
    init(
        _ head: Head,
        to member: String,
        _ attempt: ServiceRoute.Attempt?,
        by node: any ClusterNode,
        for exchange: IngressExchange
    ) throws(TransportFailure) {
        isSending = head.hasBody
        guard let frames = ProxyFrameWriter.request(head, isWhole: !isSending) else {
            throw .headTooLarge
        }
        loop = exchange.loop
        lastWrite = exchange.loop.now
        self.exchange = exchange
        reader = ProxyFrameReader(
            head.isUpgrade ? .responseToUpgrade : .response(isToHead: head.method == .head)
        )
        let body =
            attempt.map { ServiceCall.body(for: $0.service, $0.instance.id, frames) } ?? frames
        let excess: [UInt8] = Array(body.dropFirst(TransportLimits.callBytes))
        var outgoing = OutgoingCall(
            member,
            (attempt == nil ? PeerMethod.proxy : .service).rawValue,
            body: excess.isEmpty ? body : Array(body[..<TransportLimits.callBytes]),
            isStreamed: isSending || !excess.isEmpty,
            timeout: nil
        )
        outgoing.failsFast = attempt != nil
        outgoing.needsRoute = true
        outgoing.share = (attempt?.service ?? .upstream).text
        let address: LoopAddress = loop.admit(self)
        let handle: CallHandle = node.call(outgoing) { event in
            // A node that has stopped ends the call at once, from within `call`.
            if let transport = address.objectOnThisThread as? LaneTransport, transport.call != nil {
                return transport.receive(event)
            }
            address.post(moving: event.size) { ($0 as? LaneTransport)?.receive(event) }
        }
        call = (handle, address)
        if !excess.isEmpty { handle.perform(.write(excess, isLast: !isSending)) }
    }

    // MARK: Transport

    var held: Int { sender.held }
    var hasDelivered: Bool { sender.held == 0 && loop.now - lastWrite >= Self.sendTime }
    var requestSocket: Int32? { nil }

    func write(_ content: [UInt8]) {
        sender.add(content)
        send()
    }

    func finish(trailers: HeaderFields) {
        sender.close(with: ProxyFrameWriter.end(trailers))
        send()
    }

    func consume(_ count: Int) {
        flow.sent(count)
        giveCredit()
    }

    func cancel() {
        call?.handle.perform(.cancel(.cancelled))
        close()
    }

    /// Gives up a member that does not answer; see `CallHandle.Action.withdraw`.
    func withdraw(evenIfSent: Bool) { call?.handle.perform(.withdraw(evenIfSent: evenIfSent)) }

    func passed(_ count: Int) {}

    // MARK: Events of the call

    private func receive(_ event: CallEvent) {
        guard let exchange else { return }
        switch event {
        case .reply(.ok, let body, let isStreamed): read(body, isLast: !isStreamed)
        case .reply(let status, _, _): fail(.rejected(status))
        case .body(let bytes, let isLast):
            flow.receive(bytes.count)
            read(bytes, isLast: isLast)
        case .taken(let count):
            sender.taken(count)
            send()
            exchange.upstreamTook(count)
        case .stopped:
            sender = ProxyFrameSender(window: TransportLimits.window)
            exchange.stopSending()
        case .ended(let failure): fail(.ended(failure))
        }
    }

    private func read(_ bytes: [UInt8], isLast: Bool) {
        do throws(ProxyFault) {
            reader.receive(bytes)
            while exchange != nil, let event = try reader.next() { receive(event) }
            if isLast, exchange != nil { try reader.finish() }
        } catch {
            call?.handle.perform(.cancel(.failed))
            fail(.malformed)
        }
        if let exchange { exchange.flush() }
        giveCredit()
    }

    private func receive(_ event: ProxyEvent) {
        guard let exchange else { return }
        switch event {
        case .proceed: exchange.proceed()
        case .response(let head): exchange.respond(head)
        case .content(let content):
            flow.forward(content.count)
            exchange.pass(content.span)
        case .end(let trailers):
            // The application may have answered without the rest of the request.
            if isSending { cancel() } else { close() }
            exchange.complete(with: trailers)
        case .refusal(let refusal): fail(.refused(refusal))
        case .request: break
        }
    }

    private func send() {
        while let call, let (bytes, isLast) = sender.next() {
            if isLast { isSending = false }
            lastWrite = loop.now
            call.handle.perform(.write(bytes, isLast: isLast))
        }
    }

    private func giveCredit() {
        guard let call, let count = flow.consumable() else { return }
        call.handle.perform(.consume(count))
    }

    private func fail(_ failure: TransportFailure) {
        let exchange: IngressExchange? = exchange
        cancel()
        exchange?.fail(failure)
    }

    private func close() {
        exchange = nil
        if let call = call.take() { loop.dismiss(call.address) }
    }
}

/// Back pressure for a body that comes over a lane: the sender may send as many more bytes as
/// have left this node.
struct FlowCredit: Sendable {
    private static let step: Int = 16 * 1024

    /// Bytes of frames that have come.
    private var received: Int = 0
    /// Bytes for which the sender has got new credit.
    private var consumed: Int = 0
    /// Bytes of content that were forwarded and are not sent yet.
    private(set) var unsent: Int = 0

    mutating func receive(_ count: Int) { received += count }
    mutating func forward(_ count: Int) { unsent += count }
    mutating func sent(_ count: Int) { unsent = max(0, unsent - count) }

    /// Returns how many bytes to give credit for; `nil` while there are too few.
    mutating func consumable() -> Int? {
        let free: Int = received - consumed - unsent
        guard free > 0, free >= Self.step || unsent == 0 else { return nil }
        consumed += free
        return free
    }
}

extension CallEvent {
    /// Bytes of the body.
    var size: Int { if case .body(let bytes, _) = self { bytes.count } else { 0 } }
}
