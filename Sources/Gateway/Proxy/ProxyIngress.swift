// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Memberlist
import Messaging
import Synchronization

/// Relays one client's request to the application beside a member, and the response back.
///
/// Events come from the client's thread and from the node's. `State` decides what follows; the
/// actions are performed under the same lock, so that content of one body stays in order. To
/// perform an action only queues it for the other thread.
final class ProxyIngress: Sendable {
    /// Bytes of one body that may wait here and on the way to the member.
    static let window = 256 * 1024
    /// Bytes that a call or a reply itself may carry (docs/lane-protocol.md §8).
    static let callBytes = 64 * 1024 - 512

    private let client: StreamedExchange
    private let state: Mutex<State>

    /// - Parameters:
    ///   - request: the request as it is relayed.
    ///   - member: the member to call.
    ///   - target: what the client asks for.
    ///   - heads: rewrites the head of the response.
    ///   - client: the client's end.
    ///   - counts: counts failures.
    ///   - upgrade: the place of the connection if it is to go over to another protocol.
    init(
        of request: RelayedRequest,
        to member: String,
        at target: ApplicationTarget,
        heads: ProxyHead,
        client: StreamedExchange,
        counts: ProxyCounts,
        upgrade: UpgradePlace? = nil
    ) {
        self.client = client
        let kind: RelayReader.Kind =
            upgrade == nil ? .response(isToHead: request.method == .head) : .responseToUpgrade
        state = Mutex(
            State(
                member: member,
                target: target,
                heads: heads,
                counts: counts,
                upgrade: upgrade,
                isIdempotent: request.method.isIdempotent,
                waitsForContinue: request.expectsContinue,
                waitsForUpgrade: upgrade != nil,
                awaitsRequestEnd: upgrade != nil,
                hasRequestEnded: request.length == .none,
                reader: RelayReader(kind)
            )
        )
    }

    /// Calls the member; `body` has the head of the request, and its end if it has no content.
    func start(
        _ body: [UInt8],
        by call: @Sendable (CallOrder, @escaping CallListener) -> CallHandle
    ) {
        let (member, isStreamed) = state.withLock { ($0.member, !$0.hasRequestEnded) }
        let isWhole = body.count <= Self.callBytes
        let order = CallOrder(
            member,
            PeerMethod.proxy.rawValue,
            body: isWhole ? body : Array(body[..<Self.callBytes]),
            isStreamed: isStreamed || !isWhole,
            timeout: nil
        )
        let exchange = call(order) { self.receive($0) }
        if !isWhole {
            exchange.perform(.write(Array(body[Self.callBytes...]), isLast: !isStreamed))
        }
        change { $0.start(exchange) }
    }

    func receive(_ event: StreamedEvent) { change { $0.receive(event) } }

    func receive(_ event: CallEvent) { change { $0.receive(event) } }

    private func change(_ body: (inout State) -> Void) {
        state.withLock { state in
            body(&state)
            client.perform(state.toClient)
            for action in state.toMember { state.exchange?.perform(action) }
            (state.toClient, state.toMember) = ([], [])
        }
    }
}

private struct State {
    /// Asks the client for content only when there is room for this many bytes.
    private static let step = 64 * 1024
    /// How long a connection with another protocol may be silent.
    private static let idleUpgrade = Duration.seconds(3_600)

    let member: String
    let target: ApplicationTarget
    let heads: ProxyHead
    let counts: ProxyCounts
    /// Held until the connection ends, if it is to go over to another protocol.
    let upgrade: UpgradePlace?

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
    /// Whether the next end is that of the request itself, and not of the other protocol's bytes.
    var awaitsRequestEnd: Bool
    var hasRequestEnded: Bool
    /// Whether the application wants no more of the body, which the client still sends.
    var isRequestDropped = false

    // The response.
    var reader: RelayReader
    var flow = FlowCredit()
    var hasResponseBegun = false
    /// Whether the connection carries another protocol.
    var isUpgraded = false
    /// Whether the response is complete or has failed; later events are ignored.
    var isOver = false

    /// `nil` until the call has begun.
    var exchange: CallHandle?
    var toClient: [StreamedExchange.Action] = []
    var toMember: [CallHandle.Action] = []

    mutating func start(_ exchange: CallHandle) {
        self.exchange = exchange
        if isOver { toMember.append(.cancel(.cancelled)) }
        consume()
        requestContent()
    }

    // MARK: Events of the client

    mutating func receive(_ event: StreamedEvent) {
        guard !isOver else { return }
        switch event {
        case .content(let bytes):
            wanted -= bytes.count
            if !isRequestDropped { sender.add(bytes) }
            send()
            requestContent()
        case .end(let trailers):
            guard !awaitsRequestEnd else { return awaitsRequestEnd = false }
            guard !hasRequestEnded else { return }
            hasRequestEnded = true
            guard !isRequestDropped else { return }
            sender.close(with: RelayWriter.end(trailers))
            send()
        case .taken(let count):
            flow.sent(count)
            consume()
        case .overdue where isUpgraded:
            isOver = true
            toClient.append(.end(trailers: HeaderFields()))
            toMember.append(.cancel(.deadline))
        case .overdue:
            fail(.proxyTimeout(member, isIdempotent: isIdempotent))
            toMember.append(.cancel(.deadline))
        case .left:
            isOver = true
            if !isUpgraded { counts.failed.increment() }
            toMember.append(.cancel(.cancelled))
        }
    }

    // MARK: Events of the member

    mutating func receive(_ event: CallEvent) {
        guard !isOver else { return }
        switch event {
        case .reply(let status, let body, let isStreamed):
            guard status == .ok else {
                return fail(.proxy(status, member, isIdempotent: isIdempotent))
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
            fail(.proxyUpgrade(member))
        case .ended(let failure):
            fail(.proxy(failure, member, isIdempotent: isIdempotent))
        }
    }

    private mutating func receive(_ bytes: [UInt8], isLast: Bool) {
        do throws(RelayFault) {
            reader.receive(bytes)
            while !isOver, let event = try reader.next() { receive(event) }
            if isLast, !isOver { try reader.finish() }
        } catch {
            fail(.proxyBadAnswer(member))
            toMember.append(.cancel(.failed))
        }
        consume()
    }

    private mutating func receive(_ event: RelayEvent) {
        switch event {
        case .proceed:
            waitsForContinue = false
            requestContent()
        case .response(let head): begin(head)
        case .content(let content):
            flow.forward(content.count)
            toClient.append(.write(content))
        case .end(let trailers):
            toClient.append(.end(trailers: trailers))
            end()
        case .refusal(let refusal):
            fail(.proxy(refusal, member, isIdempotent: isIdempotent))
            end()
        case .request:
            break
        }
    }

    private mutating func begin(_ head: RelayedResponse) {
        let (response, length) = heads.response(head, to: target)
        hasResponseBegun = true
        waitsForUpgrade = false
        guard head.status == .switchingProtocols else {
            return toClient.append(.begin(response, length: length))
        }
        isUpgraded = true
        toClient.append(.upgrade(response, idle: Self.idleUpgrade))
        requestContent()
    }

    /// Ends the call; the application has answered without the rest of the request.
    private mutating func end() {
        isOver = true
        if !hasRequestEnded { toMember.append(.cancel(.cancelled)) }
    }

    /// Answers with an error; if the response has begun, closes the connection.
    private mutating func fail(_ problem: Problem) {
        isOver = true
        counts.failed.increment()
        toClient.append(hasResponseBegun ? .fail : .respond(problem.response))
    }

    // MARK: Flow control

    private mutating func send() {
        while let (bytes, isLast) = sender.next() {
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
        guard exchange != nil, !isOver, let count = flow.consumable() else { return }
        toMember.append(.consume(count))
    }
}

/// Counts the bytes of a body that comes over a lane, so that the sender may send as many more as
/// have left this node.
struct FlowCredit: Sendable {
    /// Bytes of frames that have come.
    private var received = 0
    /// Bytes for which the sender has got new credit.
    private var consumed = 0
    /// Bytes of content that were forwarded and are not sent yet.
    private var unsent = 0

    private static let step = 16 * 1024

    mutating func receive(_ count: Int) { received += count }

    mutating func forward(_ count: Int) { unsent += count }

    mutating func sent(_ count: Int) { unsent = max(0, unsent - count) }

    /// Returns how many bytes to give credit for; `nil` while there are too few.
    mutating func consumable() -> Int? {
        let free = received - consumed - unsent
        guard free > 0, free >= Self.step || unsent == 0 else { return nil }
        consumed += free
        return free
    }
}
