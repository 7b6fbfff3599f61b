// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Memberlist
import Messaging
import ServiceRouting

/// Decides what follows from each event of a relayed request; `ProxyIngress` does it.
struct IngressState {
    /// The way of the response's content to the client.
    enum Download {
        /// At the client's pace.
        case direct
        /// The same, until the client turns out to be slow.
        case watched
        /// With the bytes that the client has taken since the measurement began.
        case measured(Int)
        case spooled(Spool)
    }

    /// Asks the client for content only when there is room for this many bytes.
    private static let step = 64 * 1024
    /// How long a connection with another protocol may be silent.
    private static let idleUpgrade = Duration.seconds(3_600)
    /// Bytes in a second; a disk would not free the application sooner than such a client does.
    private static let fastRate: Double = 50e6

    var member: String
    let front: any RelayFront
    let context: ProxyIngress.Context
    /// `nil` once the monitor has it.
    var record: RequestRecord?
    var place: StreamPlace?

    // A request to a service.
    var failover: Failover?
    /// The frames with the head, while the request may be repeated.
    var head: [UInt8]?
    /// The number of calls that were given up.
    var round: Int = 0
    /// The member that is to get the request in place of `member`.
    var nextMember: String?

    // The request.
    /// Whether the client may repeat the request although it may have been carried out.
    let isIdempotent: Bool
    var sender = RelaySender(window: ProxyIngress.window)
    /// Bytes that the client was asked for and has not sent.
    var wanted = 0
    /// Whether the member has not said yet that the client should send the body.
    var waitsForContinue: Bool
    /// Whether the application has not said yet whether it speaks another protocol.
    var waitsForUpgrade: Bool
    /// The protocols that the application may choose from.
    let upgradeOffer: UpgradeOffer?
    /// Whether the next end is that of the request itself, and not of the other protocol's bytes.
    var awaitsRequestEnd: Bool
    var hasRequestEnded: Bool
    /// Whether the application wants no more of the body, which the client still sends.
    var isRequestDropped = false

    // The response.
    let responseKind: RelayReader.Kind
    var reader: RelayReader
    var flow = FlowCredit()
    var download: Download = .direct
    var hasResponseBegun = false
    /// Whether the member has sent all, so that the client needs only the spool.
    var isMemberDone: Bool = false
    /// Whether the connection carries another protocol.
    var isUpgraded = false
    var isWebSocket: Bool = false
    /// Whether the response is complete or has failed; later events are ignored.
    var isOver = false

    /// `nil` until the call has begun.
    var exchange: CallHandle?
    var toClient: [StreamedExchange.Action] = []
    var toMember: [CallHandle.Action] = []

    mutating func start(_ exchange: CallHandle) {
        self.exchange = exchange
        if isOver { toMember.append(.cancel(.cancelled)) }
        if !isOver { send() }
        consume()
        requestContent()
    }

    // MARK: Events of the client

    mutating func receive(_ event: StreamedEvent) {
        guard !isOver else { return }
        switch event {
        case .content(let bytes):
            wanted -= bytes.count
            record?.bytesIn += bytes.count
            failover?.keep(bytes)
            if !isRequestDropped { sender.add(bytes) }
            send()
            requestContent()
        case .end(let trailers):
            guard !awaitsRequestEnd else { return awaitsRequestEnd = false }
            guard !hasRequestEnded else { return }
            hasRequestEnded = true
            failover?.keep(trailers: trailers)
            guard !isRequestDropped else { return }
            sender.close(with: RelayWriter.end(trailers))
            send()
        case .taken(let count):
            if case .spooled(let spool) = download { return spool.want(count) }
            if case .measured(let taken) = download { download = .measured(taken + count) }
            flow.sent(count)
            consume()
        case .overdue where isUpgraded:
            isOver = true
            toClient.append(isWebSocket ? .end(trailers: HeaderFields()) : .fail)
            toMember.append(.cancel(.deadline))
        case .overdue:
            let isOwed: Bool = !hasRequestEnded && wanted > 0
            record?.isClientsFault = isOwed
            fail(.proxyTimeout(member, isIdempotent: isIdempotent), .timedOut)
            toMember.append(.cancel(.deadline))
        case .left:
            isOver = true
            if !isUpgraded {
                context.counts.failed.increment()
                record?.error = RequestRecord.clientLeft
            }
            toMember.append(.cancel(.cancelled))
        }
    }

    // MARK: Events of the member

    private var awaitsMember: Bool { !isOver && !isMemberDone }

    mutating func receive(_ event: CallEvent) {
        guard awaitsMember else { return }
        switch event {
        case .reply(let status, let body, let isStreamed):
            guard status == .ok else {
                return fail(.proxy(status, member, isIdempotent: isIdempotent), .init(status))
            }
            receive(body, isLast: !isStreamed)
        case .body(let bytes, let isLast):
            flow.receive(bytes.count)
            receive(bytes, isLast: isLast)
        case .taken(let count):
            sender.taken(count)
            send()
            requestContent()
        case .stopped:
            isRequestDropped = true
            sender = RelaySender(window: ProxyIngress.window)
            requestContent()
        case .ended(.cancelled) where waitsForUpgrade:
            // Version 0.1.0 takes the request for a malformed one.
            fail(.proxyUpgrade(member), .uncertain)
        case .ended(let failure):
            fail(.proxy(failure, member, isIdempotent: isIdempotent), .init(failure))
        }
    }

    private mutating func receive(_ bytes: [UInt8], isLast: Bool) {
        do throws(RelayFault) {
            reader.receive(bytes)
            while awaitsMember, let event = try reader.next() { receive(event) }
            if isLast, awaitsMember { try reader.finish() }
        } catch {
            fail(.proxyBadAnswer(member), .uncertain)
            toMember.append(.cancel(.failed))
        }
        consume()
    }

    private mutating func receive(_ event: RelayEvent) {
        switch event {
        case .proceed:
            waitsForContinue = false
            requestContent()
        case .response(let head):
            // A member with 0.4.0 passes every 101 on.
            guard
                head.status != .switchingProtocols
                    || upgradeOffer?.isAccepted(by: head.fields) == true
            else {
                fail(.proxyBadAnswer(member), .final)
                return toMember.append(.cancel(.failed))
            }
            begin(head)
        case .content(let content):
            flow.forward(content.count)
            if case .spooled(let spool) = download { spool.add(content) } else { write(content) }
        case .end(let sent):
            let trailers: HeaderFields = front.responseTrailers(sent)
            if case .spooled(let spool) = download {
                isMemberDone = true
                failover?.end()
                return spool.close(trailers: trailers)
            }
            toClient.append(.end(trailers: trailers))
            end()
        case .refusal(let refusal):
            fail(.proxy(refusal, member, isIdempotent: isIdempotent), .init(refusal))
            end()
        case .request:
            break
        }
    }

    private mutating func begin(_ head: RelayedResponse) {
        let response: Response = front.response(
            head,
            from: failover == nil ? nil : member,
            through: context.routes.relay(to: member)
        )
        record?.status = Int(head.status.code)
        let (attempt, monitor): (ServiceTraffic.Attempt?, RequestMonitor) = (
            failover?.attempt, context.monitor
        )
        let isStream: Bool = head.isStream
        if isStream { place?.becomeEndless() }
        if !isStream, front.buffersBodies, head.fields["X-Accel-Buffering"] != "no" {
            download = .watched
        }
        record?.respond(attemptedAt: attempt?.start, isStream: isStream, monitor)
        self.head = nil
        failover?.responded(head.status)
        hasResponseBegun = true
        waitsForUpgrade = false
        guard head.status == .switchingProtocols else {
            return toClient.append(.begin(response, length: head.length))
        }
        isUpgraded = true
        isWebSocket = head.fields.upgradesToWebSocket
        toClient.append(.upgrade(response, idle: Self.idleUpgrade))
        requestContent()
    }

    private mutating func write(_ content: ArraySlice<UInt8>) {
        record?.bytesOut += content.count
        toClient.append(.write(content))
    }

    /// Ends the call; the application has answered without the rest of the request.
    private mutating func end() {
        isOver = true
        if !hasRequestEnded { toMember.append(.cancel(.cancelled)) }
    }

    /// Answers with an error; if the response has begun, closes the connection.
    ///
    /// A request to a service goes to another instance instead, if `failure` allows it.
    private mutating func fail(_ problem: Problem, _ failure: AttemptFailure) {
        isOver = true
        nextMember = failover?.move(after: failure, problem)
        guard nextMember == nil else { return }
        failover?.end(after: failure)
        refuse(failover?.doubt ?? problem)
    }

    private mutating func refuse(_ problem: Problem) {
        context.counts.failed.increment()
        record?.fail(with: problem)
        guard !hasResponseBegun else { return toClient.append(.fail) }
        let response: Response = front.response(for: problem)
        record?.status = Int(response.status.code)
        toClient.append(.respond(response))
    }

    // MARK: Slow downloads

    /// Returns true if content waits for the client, whose pace is measured until `endMeasuring`.
    mutating func beginsMeasuring() -> Bool {
        guard case .watched = download, flow.unsent > 0, hasRequestEnded else { return false }
        download = .measured(0)
        return true
    }

    mutating func endMeasuring(after time: Duration, makeSpool: () -> Spool) {
        guard case .measured(let taken) = download else { return }
        let isSlow: Bool = Double(taken) < Self.fastRate * (time / .seconds(1))
        guard flow.unsent > 0, isSlow else { return download = .watched }
        let spool: Spool = makeSpool()
        download = .spooled(spool)
        spool.want(2 * SpoolDisk.blockBytes - flow.unsent)
        flow.sent(flow.unsent)
        consume()
    }

    mutating func receive(spooled event: Spool.Event) {
        guard !isOver else { return }
        switch event {
        case .room(let count):
            flow.sent(count)
            consume()
        case .full: break
        case .content(let content): write(content[...])
        case .end(let trailers):
            toClient.append(.end(trailers: trailers))
            end()
        case .failed:
            fail(.server(.overloaded), .final)
            toMember.append(.cancel(.failed))
        }
    }

    // MARK: Failover

    /// Leaves an instance that hangs, if the request may be repeated or has not been sent.
    ///
    /// Other requests wait on until `isCertain`, because a late response is better than an error.
    mutating func interrupt(_ attempt: UInt64, after failure: AttemptFailure, isCertain: Bool) {
        guard !isOver, !hasResponseBegun, failover?.attempt?.number == attempt else { return }
        let problem = Problem.proxyTimeout(member, isIdempotent: isIdempotent)
        nextMember = failover?.move(after: failure, problem)
        isOver = nextMember != nil
        if !isOver { toMember.append(.withdraw(evenIfSent: isCertain)) }
    }

    /// Ends the attempt of a request that is over; returns whether another member is to get it.
    mutating func concludeIfOver() -> Bool {
        guard isOver else { return false }
        if let next = nextMember.take() {
            toMember.append(.cancel(.cancelled))
            member = next
            return true
        }
        failover?.end()
        (failover, place, download) = (nil, nil, .direct)
        if let record = record.take() { context.monitor.note(record) }
        return false
    }

    /// Forgets the call that was given up, and queues the body again.
    mutating func beginNextRound() {
        round += 1
        (exchange, isOver, isRequestDropped) = (nil, false, false)
        (reader, flow) = (RelayReader(responseKind), FlowCredit())
        sender = RelaySender(window: ProxyIngress.window)
        guard let body = failover?.body else { return }
        sender.add(body.content)
        if let trailers = body.trailers { sender.close(with: RelayWriter.end(trailers)) }
    }

    // MARK: Flow control

    private mutating func send() {
        while exchange != nil, let (bytes, isLast) = sender.next() {
            toMember.append(.write(bytes, isLast: isLast))
        }
    }

    /// Asks the client for as much content as there is room for.
    private mutating func requestContent() {
        guard !waitsForContinue, !waitsForUpgrade, !hasRequestEnded, !isOver else { return }
        let room = ProxyIngress.window - wanted - sender.held
        guard room >= Self.step else { return }
        wanted += room
        toClient.append(.want(room))
    }

    private mutating func consume() {
        guard exchange != nil, awaitsMember, let count = flow.consumable() else { return }
        toMember.append(.consume(count))
    }
}
