// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor

/// Carries out the actions of an `ActiveExchange`: a connection of HTTP/1.1, or a stream of HTTP/2.
protocol ExchangeOwner: AnyObject {
    func perform(_ entries: ArraySlice<ActionQueue.Entry>, of exchange: ActiveExchange)
    /// Whether the client owes bytes of its body, for which the owner has a deadline of its own.
    var isAwaitingContent: Bool { get }
    /// See `StreamedClient`.
    var takesDirectContent: Bool { get }
    var directSocket: Int32? { get }
}

/// The state of a request whose handler gets the body while it arrives.
final class ActiveExchange: StreamedClient {
    let metadata: RequestMetadata
    let loop: EventLoop
    /// `nil` once the owner is done with the request; the listener refers to this object.
    private(set) var listener: (any StreamedListener)?
    fileprivate private(set) var owner: (any ExchangeOwner)?
    private let actions: ActionQueue
    private(set) var departure: ClientEnd?
    /// Counts the request against its limits for as long as the listener works for it.
    var permit: StreamPermit?
    private var timeout: Duration
    private var isUpgraded: Bool = false
    /// The time of the next `overdue`; `nil` once a response over HTTP has begun.
    var deadline: Instant?
    /// Whether the handler has got the end of the body.
    var hasEnded: Bool = false
    var hasBegun: Bool = false
    /// Bytes of content that the handler has written, and that were not reported as taken.
    var unsent: Int = 0

    init(
        of owner: any ExchangeOwner,
        on server: ServerLoop,
        _ listener: any StreamedListener,
        _ metadata: RequestMetadata,
        timeout: Duration
    ) {
        self.owner = owner
        actions = server.actions
        self.listener = listener
        self.metadata = metadata
        self.timeout = timeout
        loop = server.loop
        deadline = loop.now + timeout
    }

    func receive(_ event: StreamedEvent) { listener?.receive(event) }

    func leave(_ departure: ClientEnd) {
        self.departure = departure
        receive(.left)
    }

    func checkDeadline(at now: Instant) {
        guard let deadline, deadline <= now else { return }
        // The timeout is the handler's, so it does not run while the client pauses.
        if !isUpgraded, owner?.isAwaitingContent == true { return progress(at: now) }
        cutOff()
    }

    /// Has the handler end the request now.
    func cutOff() {
        deadline = nil
        receive(.overdue)
    }

    /// Ends the events, and lets go of the owner, whose socket closes with its last reference.
    func detach() {
        listener = nil
        owner = nil
    }

    func progress(at now: Instant) {
        if !hasBegun || isUpgraded { deadline = now + timeout }
    }

    /// Expects the bytes of another protocol instead of a body.
    func upgrade(idle: Duration, at now: Instant) {
        hasBegun = true
        hasEnded = false
        isUpgraded = true
        timeout = idle
        progress(at: now)
    }

    // MARK: StreamedClient

    func perform(_ action: StreamedExchange.Action) {
        if owner != nil { actions.add(action, of: self) }
    }

    func flush() { if owner != nil { actions.carryOut() } }

    var takesDirectContent: Bool { owner?.takesDirectContent == true }
    var directSocket: Int32? { actions.isEmpty ? owner?.directSocket : nil }
}

/// The actions that the listeners on one loop have asked for; one queue saves each an allocation.
final class ActionQueue: TurnHandler {
    typealias Entry = (exchange: ActiveExchange, action: StreamedExchange.Action)

    private var entries: [Entry] = []
    /// The storage of the last batch; `nil` while a batch is being carried out.
    private var spare: [Entry]? = []
    private var isScheduled: Bool = false

    var isEmpty: Bool { entries.isEmpty && spare != nil }

    func add(_ action: StreamedExchange.Action, of exchange: ActiveExchange) {
        entries.append((exchange, action))
        guard !isScheduled else { return }
        isScheduled = true
        exchange.loop.atEndOfTurn(for: self)
    }

    func turnEnds() {
        isScheduled = false
        carryOut()
    }

    /// Consecutive actions of one request take one write to its socket.
    func carryOut() {
        guard !entries.isEmpty, var batch = spare.take() else { return }
        swap(&batch, &entries)
        var start: Int = 0
        while start < batch.count {
            let exchange: ActiveExchange = batch[start].exchange
            var end: Int = start + 1
            while end < batch.count, batch[end].exchange === exchange { end += 1 }
            exchange.owner?.perform(batch[start..<end], of: exchange)
            start = end
        }
        batch.removeAll(keepingCapacity: true)
        spare = batch
    }
}

/// Passes the events of a request to the closure of `StreamedReply.open`.
final class ClosureListener: StreamedListener {
    private let closure: (StreamedEvent) -> Void

    init(_ closure: @escaping (StreamedEvent) -> Void) { self.closure = closure }

    var directSocket: Int32? { nil }

    func begin(with client: any StreamedClient) {}
    func receive(_ event: StreamedEvent) { closure(event) }
    func passed(_ count: Int) {}
}
