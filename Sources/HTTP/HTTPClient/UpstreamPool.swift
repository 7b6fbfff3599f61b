// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Determinism
import HTTP1
import Reactor
import Synchronization
import TLS

/// The connections and the requests of one upstream, on one loop.
final class UpstreamPool {
    /// The pause before a unix socket without room is tried again.
    private static let backlogPause = Duration.milliseconds(5)

    let shared: SharedUpstream
    let loop: EventLoop
    private let pools: UpstreamPools

    private var connections: [ObjectIdentifier: UpstreamConnection] = [:]
    private var dials: [ObjectIdentifier: Dial] = [:]
    private var pace = DialPace()
    private var idle: [UpstreamConnection] = []
    /// Idle connections that wait for the next step of a login, by its owner.
    private var logins: [String: UpstreamConnection] = [:]
    private var waiting: Deque<UpstreamExchange> = [] {
        didSet {
            let growth: Int = waiting.count - exchange(&countedWaiting, with: waiting.count)
            shared.count { $0.waiting += growth }
        }
    }
    private var countedWaiting: Int = 0
    private var crowd = CrowdMemory()
    private var waitingTimer: TimerID?
    /// Whether the upstream's unix socket has no room for a connection, and is tried again soon.
    private var isBacklogFull: Bool = false
    private var isLookingUp: Bool = false
    private var isStopped: Bool = false

    init(_ shared: SharedUpstream, among pools: UpstreamPools, on loop: EventLoop) {
        self.shared = shared
        self.pools = pools
        self.loop = loop
    }

    var buffer: UnsafeMutableRawBufferPointer { pools.buffer }

    // MARK: Requests

    func start(
        _ request: ClientRequest,
        for purpose: RequestPurpose,
        _ listener: any UpstreamListener
    )
        -> UpstreamExchange
    {
        var request = request
        if !request.contains(.host) {
            request.added.append(.host, shared.settings.address.authority)
        }
        let isValid: Bool = request.isValid
        let exchange = UpstreamExchange(request, for: purpose, upstream: self, listener: listener)
        shared.requests.add(1, ordering: .relaxed)
        if isValid { place(exchange) } else { fail(exchange, .invalidRequest) }
        return exchange
    }

    /// Ends `exchange` with a complete response; its connection is closed or free by now.
    func complete(_ exchange: UpstreamExchange, _ trailers: HeaderFields) {
        exchange.end()
        shared.completed.add(1, ordering: .relaxed)
        exchange.report(last: .end(trailers: trailers))
    }

    /// The listener hears of it at the end of the turn, because it may be the caller.
    func fail(_ exchange: UpstreamExchange, _ error: UpstreamError) {
        guard !exchange.isOver else { return }
        // The upstream may have carried out the first attempt, whatever keeps the second from it.
        let reported: UpstreamError = exchange.isRetried && !exchange.isSent ? .closed : error
        remove(exchange)
        shared.count {
            $0.failed += 1
            if error == .overloaded { $0.overloaded += 1 }
        }
        loop.atEndOfTurn { exchange.report(last: .failed(reported)) }
    }

    /// Forgets `exchange`, and closes the connection that carries it.
    func remove(_ exchange: UpstreamExchange) {
        guard !exchange.isOver else { return }
        let (dial, connection): (Dial?, UpstreamConnection?) = (exchange.dial, exchange.connection)
        exchange.end()
        if let connection { return connection.close() }
        if let dial {
            dial.close()
            forget(dial)
            return shared.release()
        }
        if let index = waiting.firstIndex(where: { $0 === exchange }) { waiting.remove(at: index) }
    }

    /// Sends `exchange` again over a new connection, because the upstream may have closed the idle
    /// ones too.
    func retry(_ exchange: UpstreamExchange) {
        exchange.isRetried = true
        exchange.isSent = false
        exchange.connection = nil
        exchange.dialsSince = loop.now
        shared.count { $0.retried += 1 }
        if !connect(exchange) { waitAhead(exchange) }
    }

    // MARK: Connections

    private func place(_ exchange: UpstreamExchange) {
        if let connection = takeLogin(for: exchange.request) {
            connection.begin(exchange)
        } else if exchange.purpose == .proxy, let connection = takeIdle() {
            connection.begin(exchange)
        } else if exchange.purpose == .proxy && !waiting.isEmpty || !connect(exchange) {
            wait(exchange)
        }
    }

    private func takeIdle() -> UpstreamConnection? {
        guard let connection = idle.popLast() else { return nil }
        shared.idle.subtract(1, ordering: .relaxed)
        return connection
    }

    /// Only a request with credentials continues a login: one connection of a proxy may carry the
    /// requests of many clients.
    private func takeLogin(for request: ClientRequest) -> UpstreamConnection? {
        guard let owner = request.loginOwner, request.logsInConnection else { return nil }
        return logins.removeValue(forKey: owner)
    }

    /// Connects to the next address, or fails the request; returns `false` if it has to wait.
    private func connect(_ exchange: UpstreamExchange, after last: UpstreamError? = nil) -> Bool {
        let addresses = shared.addresses
        let isCheck = exchange.purpose != .proxy
        guard !addresses.isEmpty else {
            lookUp()
            return false
        }
        var last: UpstreamError? = last
        for address in addresses where !exchange.tried.contains(address) {
            if !isCheck, pace.unanswered > 0, timeLeft(for: exchange) <= .zero {
                last = giveUp(address, for: exchange, .connectTimeout)
                continue
            }
            guard isCheck || !isBacklogFull && !pace.isFull,
                shared.reserve(for: loop.remote, isCheck: isCheck)
            else { return false }
            do throws(Errno) {
                try open(address, for: exchange)
                return true
            } catch {
                shared.release()
                if error == .tryAgain, case .unix = address {
                    pauseForBacklog()
                    return false
                }
                last = giveUp(address, for: exchange, .unreachable(error.description))
            }
        }
        // The name may have new addresses.
        lookUp()
        fail(exchange, last ?? .unreachable("it has no address"))
        return true
    }

    private func open(_ address: SocketAddress, for exchange: UpstreamExchange) throws(Errno) {
        shared.count { $0.connects += 1 }
        let socket = try StreamSocket.connecting(
            to: address,
            isHidden: exchange.purpose == .hiddenTCPCheck,
            isNarrow: exchange.purpose == .proxy
        )
        var patience: Duration?
        if exchange.purpose == .proxy, socket.isConnected {
            pace.noteAnswer(after: .zero, at: loop.now)
            if !shared.settings.address.isSecure { return begin(exchange, on: socket, nil) }
        } else if exchange.purpose == .proxy {
            let silence: Duration = pace.silence(since: exchange.dialsSince, at: loop.now)
            patience = min(pace.patience(after: silence) ?? .seconds(60), timeLeft(for: exchange))
        }
        let dial = try Dial(socket, for: exchange, of: self, patience: patience)
        if dial.isPaced { pace.begin(at: loop.now) }
        dials[ObjectIdentifier(dial)] = dial
        exchange.dial = dial
    }

    private func begin(
        _ exchange: UpstreamExchange,
        on socket: consuming StreamSocket,
        _ tls: TLSStream?
    ) {
        shared.prefer(socket.peer)
        let connection = UpstreamConnection(socket, tls, for: exchange.purpose, upstream: self)
        connections[ObjectIdentifier(connection)] = connection
        crowd.grow(to: connections.count)
        connection.begin(exchange)
    }

    /// An address is given up when it has answered no dial for `connectTime`.
    private func timeLeft(for exchange: UpstreamExchange) -> Duration {
        shared.settings.connectTime - pace.silence(since: exchange.dialsSince, at: loop.now)
    }

    private func giveUp(
        _ address: SocketAddress,
        for exchange: UpstreamExchange,
        _ error: UpstreamError
    ) -> UpstreamError {
        shared.count { $0.connectFailures += 1 }
        exchange.tried.append(address)
        exchange.dialsSince = loop.now
        return error
    }

    /// Connects again when the upstream has had time to accept earlier connections.
    ///
    /// A TCP socket is connected in the background, but connect(2) of a non-blocking unix socket
    /// fails with `EAGAIN` while the listener's queue is full.
    private func pauseForBacklog() {
        guard !exchange(&isBacklogFull, with: true) else { return }
        loop.schedule(at: loop.now + Self.backlogPause) { [weak self] in
            self?.isBacklogFull = false
            self?.serve()
        }
    }

    /// Notes that the upstream's system has accepted or refused a paced dial.
    func noteAnswer(after time: Duration) {
        endPacedDial()
        pace.noteAnswer(after: time, at: loop.now)
    }

    private func endPacedDial() {
        pace.end()
        if !waiting.isEmpty { loop.atEndOfTurn { self.serve() } }
    }

    private func forget(_ dial: Dial) {
        dials[ObjectIdentifier(dial)] = nil
        dial.exchange.dial = nil
        if dial.isPaced { endPacedDial() }
    }

    func end(_ dial: Dial, with outcome: consuming Dial.Outcome) {
        let exchange: UpstreamExchange = dial.exchange
        forget(dial)
        var failure: UpstreamError?
        switch consume outcome {
        case .connected(let socket, let tls): return begin(exchange, on: socket, tls)
        case .unanswered: failure = timeLeft(for: exchange) > .zero ? nil : .connectTimeout
        case .failed(let error): failure = error
        }
        shared.release()
        if failure == nil, let connection = takeIdle() { return connection.begin(exchange) }
        let last: UpstreamError? = failure.map { giveUp(dial.address, for: exchange, $0) }
        if !connect(exchange, after: last) { waitAhead(exchange) }
    }

    /// Uses `connection` for the next request, or keeps it.
    func release(_ connection: UpstreamConnection) {
        if let owner = connection.login.owner {
            logins.updateValue(connection, forKey: owner)?.close()
        } else if shared.isWantedElsewhere(than: loop.remote, whichWaits: !waiting.isEmpty) {
            connection.close()
        } else if waiting.isEmpty {
            idle.append(connection)
            shared.idle.add(1, ordering: .relaxed)
        } else {
            connection.begin(waiting.removeFirst())
        }
    }

    /// Closes the connections that no login needs, so that another loop can make one.
    func closeUnused() { for connection in idle { connection.close() } }

    func closeIdle() { for connection in idle + logins.values { connection.close() } }

    func closed(_ connection: UpstreamConnection, wasBusy: Bool) {
        if !wasBusy, let index = idle.firstIndex(where: { $0 === connection }) {
            idle.remove(at: index)
            shared.idle.subtract(1, ordering: .relaxed)
        }
        if let owner = connection.login.owner, logins[owner] === connection { logins[owner] = nil }
        connections[ObjectIdentifier(connection)] = nil
        shared.release()
        crowd.shrink(to: connections.count)
    }

    // MARK: Requests that wait for a connection

    private func wait(_ exchange: UpstreamExchange) {
        guard waiting.count < shared.settings.waiting else { return fail(exchange, .overloaded) }
        waiting.append(exchange)
        setWaitingTimer()
    }

    /// Lets a request that has had its turn wait before all others.
    private func waitAhead(_ exchange: UpstreamExchange) {
        waiting.prepend(exchange)
        setWaitingTimer()
    }

    /// Connects for the oldest waiting requests, as far as the limit allows.
    func serve() {
        while !waiting.isEmpty {
            let next: UpstreamExchange = waiting.removeFirst()
            guard connect(next) else { return waitAhead(next) }
        }
        shared.stopWaiting(loop.remote)
    }

    private func setWaitingTimer() {
        guard waitingTimer == nil, let first = waiting.first else { return }
        let end: Instant = min(deadline(of: first), loop.now + shared.settings.waitingTime)
        waitingTimer = loop.schedule(at: end) { [weak self] in
            guard let self else { return }
            waitingTimer = nil
            while let first = waiting.first, deadline(of: first) <= loop.now {
                let isNameless: Bool = shared.addresses.isEmpty
                fail(first, isNameless ? .unreachable("its name is unknown") : .overloaded)
            }
            setWaitingTimer()
        }
    }

    /// Behind a short queue of the upstream, a request may wait as long as within a long one.
    private func deadline(of exchange: UpstreamExchange) -> Instant {
        let time: Duration = shared.settings.waitingTime
        guard pace.unanswered > 0 else { return exchange.start + time }
        return exchange.start
            + max(time, exchange.request.timeout ?? shared.settings.limits.headTime)
    }

    // MARK: The name

    func lookUp() {
        guard let resolver = shared.resolver, !isLookingUp,
            let (host, port) = shared.settings.address.server
        else { return }
        isLookingUp = true
        resolver.resolve(host, port: port) { [shared, remote = loop.remote] result in
            shared.post(to: remote) { $0.found(result) }
        }
    }

    private func found(_ result: Result<[SocketAddress], HostLookup.Failure>) {
        isLookingUp = false
        switch result {
        case .success(let found): shared.found(found)
        // The old addresses may still be right.
        case .failure(let failure) where shared.addresses.isEmpty:
            for exchange in waiting { fail(exchange, .unreachable(failure.description)) }
        case .failure: break
        }
        serve()
    }

    // MARK: The end

    func stop() {
        guard !exchange(&isStopped, with: true) else { return }
        for exchange in waiting + dials.values.map(\.exchange)
            + connections.values.compactMap(\.exchange)
        {
            fail(exchange, .stopped)
        }
        closeIdle()
        shared.stopWaiting(loop.remote)
        pools.pools[ObjectIdentifier(shared)] = nil
    }
}
