// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import Messaging
import Reactor
import ServiceRouting
import TextForms

/// The `Client` of a request that comes in a member's call; it makes frames of the response.
///
/// It stays on the traffic thread of that member, and so do its connections to the application.
final class ProxyEgress: Client, TurnHandler {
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
    let loop: EventLoop
    private let openRequests: OpenRequests
    /// Has a stop wait for as long as this object exists.
    private var ticket: OpenRequests.Ticket?
    private var client: StreamEnding.Client = .other
    private var address: LoopAddress?
    /// `nil` after its last call.
    private var exchange: EgressExchange?
    private var reader = ProxyFrameReader(.request)
    private var flow = FlowCredit()
    private var reply: Reply = .awaited
    private var sender = ProxyFrameSender(window: TransportLimits.window)
    /// Bytes of the response's content for which the application has got no new credit.
    private var unconsumed: Int = 0 { didSet { charge.set(unconsumed) } }
    private var charge = ResponseMemory.Charge()
    private var isScheduled: Bool = false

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
        case .stopped, .ended: close(after: .closed)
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
        case .request(let head): open(head)
        case .content(let content):
            flow.forward(content.count)
            exchange?.send(Array(content))
        case .end(let trailers): exchange?.clientEnded(trailers: trailers)
        case .proceed, .response, .refusal: break
        }
    }

    private func open(_ head: Head) {
        ticket = openRequests.add(head.method, from: .service(target.service.text))
        client = StreamEnding.Client(of: head)
        do throws(ProxyRefusal) {
            let use: ApplicationUse = try applications.use(target, for: caller)
            let pool: ExchangePool = .ofThisLoop
            let exchange: EgressExchange = pool.egresses.take(of: pool, among: applications.loops)
            self.exchange = exchange
            exchange.open(head, of: self, use)
        } catch {
            return refuse(error)
        }
        guard head.expectsContinue, !isOver else { return }
        reply = .begun
        call.perform(.share(target.service.text))
        call.perform(.reply(.ok, body: ProxyFrameWriter.proceed, isStreamed: true))
    }

    private func giveCredit() {
        guard !isOver, let count = flow.consumable() else { return }
        call.perform(.consume(count))
    }

    // MARK: Client

    /// The caller gets credit for what has left this node, whatever the exchange asks for.
    func want(_ count: Int) {
        flow.sent(flow.unsent - (exchange?.held ?? 0))
        giveCredit()
    }

    func respond(_ head: Head, content: borrowing Span<UInt8>) {
        guard send(head) else { return }
        sender.add(Array(content))
        end(trailers: HeaderFields())
    }

    func begin(_ head: Head) -> Bool {
        ticket.follow(head, to: client)
        return send(head)
    }

    func upgrade(_ head: Head, idle: Duration) {
        let former: EgressExchange? = exchange
        guard !begin(head) else { return }
        // An upgrade cannot tell its exchange that it was the last call.
        loop.atEndOfTurn { former?.clientLeft(ClientDeparture(.stopped)) }
    }

    func write(_ content: borrowing Span<UInt8>) {
        guard !isOver, !content.isEmpty else { return }
        unconsumed += content.count
        flushLater()
        guard case .begun = reply else { return sender.add(Array(content)) }
        if let frame = sender.frame(orAdd: content) { call.perform(.write(frame, isLast: false)) }
    }

    func passed(_ count: Int) {}

    func end(trailers: HeaderFields) {
        exchange = nil
        sender.close(with: ProxyFrameWriter.end(trailers))
        flushLater()
    }

    /// Only the caller's node makes responses of its own.
    func respond(_ response: Response) { fail() }

    func fail() { fail(.ended(.cancelled)) }

    /// A last call, which tells the caller why if the response has not begun.
    func fail(_ failure: TransportFailure) {
        exchange = nil
        guard !isOver else { return }
        if case .refused(let refusal) = failure { refuse(refusal) } else { giveUp() }
    }

    /// Returns false if the head is too large for a frame.
    private func send(_ head: Head) -> Bool {
        guard let frame = ProxyFrameWriter.response(head) else {
            counts.broken.increment()
            fail(.refused(.largeHead))
            return false
        }
        flushLater()
        if case .begun = reply {
            call.perform(.write(frame, isLast: false))
            sender.count(frame.count)
        } else {
            reply = .opening(frame)
        }
        return true
    }

    private func flushLater() {
        if !Swift.exchange(&isScheduled, with: true) { loop.atEndOfTurn(for: self) }
    }

    func turnEnds() {
        isScheduled = false
        flush()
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
        exchange?.consume(sent)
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

    private func close(after end: ClientEnd = .malformed) {
        reply = .over
        let former: EgressExchange? = exchange.take()
        former?.clientLeft(ClientDeparture(end, charges: [self]))
        address.take().map(loop.dismiss)
    }
}
