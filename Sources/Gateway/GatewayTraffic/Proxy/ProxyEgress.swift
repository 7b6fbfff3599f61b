// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPClient
import Memberlist
import Messaging
import ServiceRouting
import Synchronization

/// Relays one call of a member to the application beside this node, and the response back.
///
/// Events come from the call and from the upstream's client; see `ProxyIngress` for the lock.
final class ProxyEgress: Sendable {
    private let exchange: CallHandle
    private let state: Mutex<State>
    /// Held until the end, so that a drain waits for the request.
    private let open: Application.OpenRequest?

    init(
        _ exchange: CallHandle,
        of caller: String,
        at backend: ProxyBackend,
        as open: Application.OpenRequest? = nil,
        for service: ServiceName = .upstream
    ) {
        self.open = open
        self.exchange = exchange
        state = Mutex(State(caller: caller, service: service, backend: backend))
    }

    func start(_ body: [UInt8], isLast: Bool) { change { $0.start(body, isLast: isLast) } }

    func receive(_ event: CallEvent) { change { $0.receive(event) } }

    private func change(_ body: (inout State) -> Void) {
        let request = state.withLock { state in
            body(&state)
            for action in state.toCaller { exchange.perform(action) }
            state.toCaller = []
            state.performUpstreamActions()
            return state.request.take()
        }
        guard let (request, client) = request else { return }
        let upstream = client.request(request) { events in
            for event in events { self.report(event) }
            let isStopping: Bool = self.open?.application.isStopping == true
            self.change { $0.receive(events, isStopping: isStopping) }
        }
        state.withLock { state in
            state.upstream = upstream
            state.performUpstreamActions()
            if state.isOver { upstream.cancel() }
        }
    }

    private func report(_ event: UpstreamEvent) {
        switch event {
        case .failed(let error): open?.failed(error)
        case .head(let status, let fields, let length):
            open?.responded()
            let isEvents: Bool = (length == nil || length == .chunked) && fields.declaresEventStream
            guard status == .switchingProtocols || isEvents else { return }
            let (place, client) = state.withLock { ($0.place, $0.client) }
            place?.becomeEndless()
            guard let ending = StreamEnding(status, fields, to: client) else { return }
            open?.streams { [weak self] in self?.change { $0.endStream(ending) } }
        default: break
        }
    }
}

private struct State {
    enum UpstreamAction {
        case write([UInt8])
        case finish(HeaderFields)
        case consume(Int)
        case cancel
    }

    /// Responses up to this size go into one piece.
    private static let shortBytes = 60 * 1024

    let caller: String
    let service: ServiceName
    let backend: ProxyBackend
    var place: StreamPlace?

    // The request.
    var reader = RelayReader(.request)
    var flow = FlowCredit()
    var isHead = false
    /// The fields of the head, if trailers may follow.
    var headFields = HeaderFields()
    var client: StreamEnding.Client = .other
    /// Whether the upstream knows the end of the request already, because there is no content.
    var isWhole = false
    /// The address of the application for the client and for itself; `nil` if the other node is an
    /// older pingd.
    var address: ApplicationAddress?

    // The response.
    var sender = RelaySender(window: ProxyIngress.window)
    /// The frame with the response's head, empty until there is one; `nil` once the reply has
    /// begun.
    var opening: [UInt8]? = []
    /// Bytes of content for which the reply waits, so that a short response goes into one piece.
    var awaited = 0
    var hasHead = false
    var hasUnfinishedHead: Bool = false
    /// Whether only the close of the connection marks the end of the content.
    var endsWithClose: Bool = false
    /// Bytes of content that the upstream has sent.
    var received = 0
    /// Bytes for which the upstream has got new credit.
    var consumed = 0
    /// Whether the reply is complete or has failed; later events are ignored.
    var isOver = false

    /// `nil` until the request to the upstream has begun.
    var upstream: UpstreamRequest?
    /// The request that is to begin.
    var request: (ClientRequest, UpstreamClient)?
    var toCaller: [CallHandle.Action] = []
    var toUpstream: [UpstreamAction] = []

    /// Performs the upstream's actions, or keeps them until there is an upstream request.
    mutating func performUpstreamActions() {
        guard let upstream else { return }
        for action in toUpstream {
            switch action {
            case .write(let content): upstream.write(content)
            case .finish(let trailers): upstream.finish(trailers: trailers)
            case .consume(let count): upstream.consume(count)
            case .cancel: upstream.cancel()
            }
        }
        toUpstream = []
    }

    // MARK: Events of the caller

    mutating func start(_ body: [UInt8], isLast: Bool) {
        backend.counts.served.increment()
        receive(body, isLast: isLast)
    }

    mutating func receive(_ event: CallEvent) {
        guard !isOver else { return }
        switch event {
        case .body(let bytes, let isLast):
            flow.receive(bytes.count)
            receive(bytes, isLast: isLast)
        case .taken(let count):
            sender.taken(count)
            send()
        case .stopped, .ended:
            isOver = true
            toUpstream.append(.cancel)
        case .reply:
            break
        }
    }

    private mutating func receive(_ bytes: [UInt8], isLast: Bool) {
        do throws(RelayFault) {
            reader.receive(bytes)
            while !isOver, let event = try reader.next() { receive(event) }
            if isLast, !isOver { try reader.finish() }
        } catch {
            backend.counts.broken.increment()
            giveUp()
        }
        consume()
    }

    private mutating func receive(_ event: RelayEvent) {
        switch event {
        case .request(let head):
            isHead = head.method == .head
            client = StreamEnding.Client(of: head)
            switch backend.admit(head, from: caller) {
            case .success(let admitted):
                place = backend.streams.admit(.instances(of: service.text))
                guard place != nil else {
                    backend.counts.broken.increment()
                    return refuse(.tooManyStreams)
                }
                request = (admitted.request, admitted.upstream)
                address = admitted.address
                isWhole = head.length == .none
                if head.length == .chunked, !head.isUpgrade { headFields = head.fields }
                guard head.expectsContinue else { return }
                toCaller.append(.share(service.text))
                opening = nil
                toCaller.append(.reply(.ok, body: RelayWriter.proceed, isStreamed: true))
            case .failure(let refused):
                backend.counts.refused.increment()
                refuse(refused.refusal)
            }
        case .content(let content):
            flow.forward(content.count)
            toUpstream.append(.write(Array(content)))
        case .end(let trailers):
            guard !isWhole else { return }
            toUpstream.append(.finish(RequestFilter.trailers(trailers, after: headFields)))
        case .proceed, .response, .refusal:
            break
        }
    }

    private mutating func consume() {
        guard !isOver, let count = flow.consumable() else { return }
        toCaller.append(.consume(count))
    }

    // MARK: Events of the upstream

    /// `isStopping` if the application is being stopped, whose close then proves no complete body.
    mutating func receive(_ events: [UpstreamEvent], isStopping: Bool) {
        for event in events where !isOver {
            if isStopping, endsWithClose, case .end = event {
                receive(UpstreamEvent.failed(.closed))
            } else {
                receive(event)
            }
        }
        if !isOver { send() }
    }

    private mutating func receive(_ event: UpstreamEvent) {
        switch event {
        case .interim:
            // 1xx responses are for the next hop; the caller was told to go on already.
            break
        case .unfinishedHead:
            hasUnfinishedHead = true
        case .head(let status, let fields, let length):
            receiveHead(status, fields, length)
        case .body(let content):
            received += content.count
            sender.add(content)
            // Pieces that wait together are copied once more.
            if opening == nil { send() }
        case .taken(let count):
            flow.sent(count)
            consume()
        case .end(let trailers):
            awaited = 0
            sender.close(with: RelayWriter.end(trailers))
        case .failed(let error):
            backend.counts.broken.increment()
            // Once the reply has begun, the caller can no longer get an error instead.
            if hasHead, opening == nil { return giveUp() }
            refuse(RelayRefusal(error, afterBytes: hasHead || hasUnfinishedHead))
        }
    }

    private mutating func receiveHead(
        _ status: HTTPStatus,
        _ fields: HeaderFields,
        _ length: BodyLength?
    ) {
        hasHead = true
        endsWithClose = length == nil && !fields.upgradesToWebSocket
        var head = RelayedResponse(status, fields: fields.forwardable)
        address?.translateResponse(&head.fields)
        if status == .switchingProtocols, let accepted = fields["Upgrade"] {
            head.fields.append("Upgrade", accepted)
        }
        switch length {
        case _ where status == .switchingProtocols: head.length = nil
        case .bytes(let count): head.length = count
        case BodyLength.none?: head.length = isHead ? Self.length(in: fields) : 0
        case .chunked, nil: head.length = nil
        }
        guard let bytes = RelayWriter.response(head) else {
            backend.counts.broken.increment()
            toUpstream.append(.cancel)
            return refuse(.largeHead)
        }
        guard opening != nil else {
            toCaller.append(.write(bytes, isLast: false))
            sender.count(bytes.count)
            return
        }
        opening = bytes
        if !isHead, let count = head.length, count <= Self.shortBytes - bytes.count {
            awaited = count
        }
    }

    /// Returns the length that a GET request would get, as the response to HEAD says it.
    private static func length(in fields: HeaderFields) -> Int? {
        fields["Content-Length"].flatMap { Int($0) }.flatMap { $0 < 0 ? nil : $0 }
    }

    /// Sends as much as there is room for; a short response in one piece once it is complete.
    private mutating func send() {
        if var body = opening {
            guard !body.isEmpty, received >= awaited else { return }
            opening = nil
            let isLast = sender.takeAll(into: &body, upTo: Self.shortBytes)
            let isShort = body.count <= ProxyIngress.callBytes
            let first = isShort ? body : Array(body[..<ProxyIngress.callBytes])
            if !isLast { toCaller.append(.share(service.text)) }
            toCaller.append(.reply(.ok, body: first, isStreamed: !isLast))
            isOver = isLast
            if isLast { return }
            if !isShort {
                toCaller.append(.write(Array(body[first.count...]), isLast: false))
                sender.count(body.count - first.count)
            }
        }
        while let (bytes, isLast) = sender.next() {
            toCaller.append(.write(bytes, isLast: isLast))
            isOver = isLast
            if isLast { return }
        }
        let sent = received - consumed - sender.held
        guard sent > 0 else { return }
        consumed += sent
        toUpstream.append(.consume(sent))
    }

    /// Ends a response that has no end of its own, for a drain.
    mutating func endStream(_ ending: StreamEnding) {
        guard !isOver, hasHead else { return }
        guard ending == .orderly else { return giveUp() }
        toUpstream.append(.cancel)
        receive([.end(trailers: HeaderFields())], isStopping: false)
        // A client that does not read must not hold up the drain.
        if isOver { toCaller.append(.stop(.cancelled)) } else { giveUp() }
    }

    // MARK: Failures

    /// Replies why there is no response of the application, and wants no more of the request.
    private mutating func refuse(_ refusal: RelayRefusal) {
        let bytes = RelayWriter.refusal(refusal)
        toCaller.append(
            opening == nil
                ? .write(bytes, isLast: true) : .reply(.ok, body: bytes, isStreamed: false)
        )
        toCaller.append(.stop(.cancelled))
        isOver = true
    }

    /// Cancels the call and the request to the upstream.
    private mutating func giveUp() {
        isOver = true
        toCaller.append(.cancel(.failed))
        toUpstream.append(.cancel)
    }
}
