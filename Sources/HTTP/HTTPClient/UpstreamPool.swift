// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import Reactor
import Synchronization

/// The connections and the requests of one upstream, on the `UpstreamThread`.
///
/// `UpstreamClient` hands it the requests.
final class UpstreamPool {
    private let number: UInt64
    private let shared: UpstreamPools
    let loop: EventLoop
    let settings: UpstreamSettings
    private let resolver: UpstreamResolver?
    private let counters: UpstreamCounters
    private var addresses: [SocketAddress] = []
    /// The index of the address that was connected to last.
    private var preferred = 0
    private var isLookingUp = false
    private var exchanges: [UInt64: ActiveRequest] = [:]
    private var idle: [UpstreamConnection] = [] { didSet { count { $0.idle = idle.count } } }
    /// Idle connections that wait for the next step of a login, by its owner.
    private var logins: [String: UpstreamConnection] = [:]
    private var waiting: [ActiveRequest] = [] {
        didSet { count { $0.waiting = waiting.count } }
    }
    private var crowd: CrowdMemory = CrowdMemory()
    private var servesSoon = false
    private var waitingTimer: TimerID?
    /// Whether the upstream's unix socket has no room for a connection, and is tried again soon.
    private var isBacklogFull = false
    private var isStopped = false

    /// The pause before a unix socket without room is tried again.
    private static let backlogPause = Duration.milliseconds(5)

    init(
        _ number: UInt64,
        among shared: UpstreamPools,
        on loop: EventLoop,
        settings: UpstreamSettings,
        resolver: UpstreamResolver?,
        counters: UpstreamCounters
    ) {
        (self.number, self.shared, self.loop) = (number, shared, loop)
        self.settings = settings
        self.resolver = resolver
        self.counters = counters
    }

    var buffer: UnsafeMutableRawBufferPointer { shared.buffer }

    func begin() {
        if let address = settings.destination ?? settings.address.literal {
            addresses = [address]
        } else {
            lookUp()
        }
    }

    // MARK: Requests

    func start(
        _ id: UInt64,
        _ request: ClientRequest,
        for purpose: RequestPurpose,
        _ listener: @escaping UpstreamClient.Listener
    ) {
        var request = request
        if !request.fields.contains("Host") {
            request.fields.append("Host", settings.address.authority)
        }
        let exchange = ActiveRequest(id, request, upstream: self, listener: listener)
        exchange.purpose = purpose
        exchanges[id] = exchange
        count { $0.requests += 1 }
        guard !isStopped else { return fail(exchange, .stopped) }
        guard request.isValid else { return fail(exchange, .invalidRequest) }
        place(exchange)
    }

    func perform(_ id: UInt64, _ action: (ActiveRequest) -> Void) {
        if let exchange = exchanges[id] { action(exchange) }
    }

    /// Ends `exchange` with a complete response.
    func complete(_ exchange: ActiveRequest, _ trailers: HeaderFields) {
        exchange.report(.end(trailers: trailers))
        exchange.connection = nil
        remove(exchange)
        count { $0.completed += 1 }
        exchange.deliver()
    }

    func fail(_ exchange: ActiveRequest, _ error: UpstreamError) {
        // The upstream may have carried out the first attempt, whatever keeps the second from it.
        exchange.report(.failed(exchange.isRetried && !exchange.isSent ? .closed : error))
        remove(exchange)
        count {
            $0.failed += 1
            if error == .overloaded { $0.overloaded += 1 }
        }
        exchange.deliver()
    }

    /// Forgets `exchange`, and closes the connection that carries it.
    func remove(_ exchange: ActiveRequest) {
        guard exchanges.removeValue(forKey: exchange.id) != nil else { return }
        let connection = exchange.connection
        exchange.end()
        connection?.close()
        if !waiting.isEmpty { waiting.removeAll { $0 === exchange } }
    }

    /// Sends `exchange` again over a new connection, because the upstream may have closed the idle
    /// ones too.
    func retry(_ exchange: ActiveRequest) {
        exchange.isRetried = true
        exchange.isSent = false
        exchange.connection = nil
        count { $0.retried += 1 }
        connect(exchange)
    }

    // MARK: Connections

    private func place(_ exchange: ActiveRequest) {
        if let connection = takeLogin(for: exchange.request) {
            connection.begin(exchange)
        } else if exchange.purpose == .relay, let connection = idle.popLast() {
            connection.begin(exchange)
        } else if addresses.isEmpty {
            wait(exchange)
            lookUp()
        } else if mayConnect || exchange.purpose != .relay {
            connect(exchange)
        } else {
            wait(exchange)
        }
    }

    /// Only a request with credentials continues a login: one connection of a proxy may carry the
    /// requests of many clients.
    private func takeLogin(for request: ClientRequest) -> UpstreamConnection? {
        guard let owner = request.loginOwner, request.fields.logsInConnection else { return nil }
        return logins.removeValue(forKey: owner)
    }

    private func connect(_ exchange: ActiveRequest, after last: UpstreamError? = nil) {
        var last = last
        while exchange.attempts < addresses.count {
            let index = (preferred + exchange.attempts) % addresses.count
            exchange.attempts += 1
            count { $0.connects += 1 }
            do throws(Errno) {
                let socket = try StreamSocket.connecting(
                    to: addresses[index],
                    isHidden: exchange.purpose == .hiddenKnock
                )
                _ = try UpstreamConnection(
                    socket,
                    addressIndex: index,
                    for: exchange,
                    upstream: self
                )
                count { $0.open += 1 }
                crowd.grow(to: openConnections)
                return
            } catch {
                if error == .tryAgain, case .unix = addresses[index] {
                    return waitForBacklog(exchange)
                }
                count { $0.connectFailures += 1 }
                last = .unreachable(error.description)
            }
        }
        // The name may have new addresses.
        if resolver != nil { lookUp() }
        fail(exchange, last ?? .unreachable("it has no address"))
    }

    /// Connects again when the upstream has had time to accept earlier connections.
    ///
    /// A TCP socket is connected in the background, but connect(2) of a non-blocking unix socket
    /// fails with `EAGAIN` while the listener's queue is full.
    private func waitForBacklog(_ exchange: ActiveRequest) {
        exchange.attempts = 0
        waiting.insert(exchange, at: 0)
        setWaitingTimer()
        guard !isBacklogFull else { return }
        isBacklogFull = true
        loop.schedule(at: loop.now + Self.backlogPause) { [weak self] in
            guard let self else { return }
            self.isBacklogFull = false
            self.serve()
        }
    }

    func connected(_ connection: UpstreamConnection) { preferred = connection.addressIndex }

    func notConnected(_ exchange: ActiveRequest, _ error: UpstreamError) {
        count { $0.connectFailures += 1 }
        exchange.connection = nil
        connect(exchange, after: error)
    }

    /// Uses `connection` for the next request, or keeps it.
    func release(_ connection: UpstreamConnection) {
        if let owner = connection.login.owner {
            logins.updateValue(connection, forKey: owner)?.close()
            return
        }
        guard waiting.isEmpty else {
            return connection.begin(waiting.removeFirst())
        }
        idle.append(connection)
    }

    func closeIdle() { for connection in idle + logins.values { connection.close() } }

    func closed(_ connection: UpstreamConnection, wasBusy: Bool) {
        if !wasBusy, let index = idle.firstIndex(where: { $0 === connection }) {
            idle.remove(at: index)
        }
        if let owner = connection.login.owner, logins[owner] === connection { logins[owner] = nil }
        count { $0.open -= 1 }
        crowd.shrink(to: openConnections)
        if !waiting.isEmpty { serveSoon() }
    }

    // MARK: Requests that wait for a connection

    private func wait(_ exchange: ActiveRequest) {
        guard waiting.count < settings.waiting else { return fail(exchange, .overloaded) }
        waiting.append(exchange)
        setWaitingTimer()
    }

    private func serveSoon() {
        guard !servesSoon else { return }
        servesSoon = true
        loop.atEndOfTurn { [self] in
            servesSoon = false
            serve()
        }
    }

    /// Connects for the oldest waiting requests, as far as the limit allows.
    private func serve() {
        while !waiting.isEmpty, !addresses.isEmpty, mayConnect {
            connect(waiting.removeFirst())
        }
    }

    private var mayConnect: Bool { !isBacklogFull && openConnections < settings.connections }

    private func setWaitingTimer() {
        guard waitingTimer == nil, let first = waiting.first else { return }
        waitingTimer = loop.schedule(at: first.deadline) { [weak self] in
            guard let self else { return }
            self.waitingTimer = nil
            while let first = self.waiting.first, first.deadline <= self.loop.now {
                let isNameless = self.addresses.isEmpty
                self.fail(first, isNameless ? .unreachable("its name is unknown") : .overloaded)
            }
            self.setWaitingTimer()
        }
    }

    // MARK: The name

    /// The addresses, beginning with the one that was connected to last.
    var orderedAddresses: [SocketAddress] {
        Array(addresses.dropFirst(preferred) + addresses.prefix(preferred))
    }

    func lookUp() {
        guard let resolver, !isLookingUp, let (host, port) = settings.address.server else {
            return
        }
        isLookingUp = true
        let handle: PoolHandle = PoolHandle(number: number, remote: loop.remote)
        resolver.resolve(host, port: port) { result in
            handle.post { $0.found(result) }
        }
    }

    private func found(_ result: Result<[SocketAddress], HostLookup.Failure>) {
        isLookingUp = false
        switch result {
        case .success(let found):
            addresses = found
            preferred = 0
            serve()
        case .failure(let failure):
            // The old addresses may still be right.
            guard addresses.isEmpty else { return }
            for exchange in waiting { fail(exchange, .unreachable(failure.description)) }
        }
    }

    // MARK: The end, and statistics

    func stop() {
        guard !isStopped else { return }
        isStopped = true
        for exchange in Array(exchanges.values) { fail(exchange, .stopped) }
        closeIdle()
        shared.pools[number] = nil
    }

    private var openConnections: Int { counters.values.withLock { $0.open } }

    private func count(_ change: (inout UpstreamStatistics) -> Void) {
        counters.values.withLock { change(&$0) }
    }
}
