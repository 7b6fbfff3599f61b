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
    private(set) lazy var name = NameWait(self)
    /// Connections from before this time may lead to an address that the upstream's name has lost.
    var lossTime: Instant = .origin

    private var connections: [ObjectIdentifier: UpstreamConnection] = [:]
    private var dials: [ObjectIdentifier: Dial] = [:]
    private var pace = DialPace()
    private var trust = KeepAliveTrust()
    /// The connection that is left open while none is used again.
    private var trial: UpstreamConnection?
    private var idle: [UpstreamConnection] = []
    /// Idle connections that wait for the next step of a login, by its owner.
    private var logins: [String: UpstreamConnection] = [:]
    private var waiting: Deque<WaitingRequest> = [] {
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
    private var isStopped: Bool = false

    init(_ shared: SharedUpstream, among pools: UpstreamPools, on loop: EventLoop) {
        self.shared = shared
        self.pools = pools
        self.loop = loop
    }

    var buffer: UnsafeMutableRawBufferPointer { pools.buffer }

    // MARK: Requests

    /// `request` must have a `Host`.
    func start(
        _ request: Head,
        for purpose: RequestPurpose,
        _ listener: any UpstreamListener
    ) -> any Transport {
        shared.requests.add(1, ordering: .relaxed)
        let isValid: Bool = request.isValid
        if isValid, purpose == .proxy, let connection = takeLogin(for: request) ?? takeIdle() {
            connection.begin(request, listener, isRetried: false)
            return connection
        }
        let waiter = WaitingRequest(request, for: purpose, listener, at: self)
        if !isValid {
            fail(waiter, .invalidRequest)
        } else if purpose == .proxy && !waiting.isEmpty {
            wait(waiter)
        } else {
            connectOrWait(waiter)
        }
        waiter.isKnown = true
        return waiter.connection ?? waiter
    }

    /// The listener hears of it at the end of the turn, because it may be the caller.
    private func fail(_ waiter: WaitingRequest, _ error: UpstreamError) {
        guard !waiter.isOver else { return }
        remove(waiter)
        shared.count(error)
        // The upstream may have carried out the first attempt, whatever keeps the second from it.
        loop.atEndOfTurn { waiter.report(waiter.isRetried ? .closed : error) }
    }

    /// Forgets `waiter`, and ends its dial.
    func remove(_ waiter: WaitingRequest) {
        guard !exchange(&waiter.isOver, with: true) else { return }
        if let dial = waiter.dial {
            dial.close()
            forget(dial)
            return shared.release()
        }
        if let index = waiting.firstIndex(where: { $0 === waiter }) { waiting.remove(at: index) }
    }

    /// Sends a request again over a new connection: the upstream may have closed the idle ones too.
    func retry(_ request: Head, _ listener: any UpstreamListener) {
        let waiter = WaitingRequest(request, for: .proxy, listener, at: self, isRetried: true)
        waiter.isKnown = true
        listener.moved(to: waiter)
        shared.count { $0.retried += 1 }
        if !connect(waiter) { waitAhead(waiter) }
    }

    // MARK: Connections

    private func takeIdle() -> UpstreamConnection? {
        guard trust.reuses, let connection = idle.popLast() else { return nil }
        shared.idle.subtract(1, ordering: .relaxed)
        return connection
    }

    /// Only a request with credentials continues a login: one connection of a proxy may carry the
    /// requests of many clients.
    private func takeLogin(for request: Head) -> UpstreamConnection? {
        guard request.fields.logsInConnection, let owner = request.loginOwner else { return nil }
        return logins.removeValue(forKey: owner)
    }

    func connectOrWait(_ waiter: WaitingRequest) { if !connect(waiter) { wait(waiter) } }

    /// Connects to the next address, or fails the request; returns `false` if it has to wait.
    private func connect(_ waiter: WaitingRequest) -> Bool {
        switch name.clearance(for: waiter) {
        case .granted(let addresses): return connect(waiter, to: addresses)
        case .denied(let error): fail(waiter, error)
        case .pending where waiter.purpose != .proxy: name.hold(waiter)
        case .pending: return false
        }
        return true
    }

    private func connect(_ waiter: WaitingRequest, to addresses: [SocketAddress]) -> Bool {
        let isCheck = waiter.purpose != .proxy
        waiter.granted = nil
        for address in addresses where !waiter.tried.contains(address) {
            if !isCheck, pace.unanswered > 0, timeLeft(for: waiter) <= .zero {
                giveUp(address, for: waiter, .connectTimeout)
                continue
            }
            guard isCheck || !isBacklogFull && !pace.isFull,
                shared.reserve(for: loop.remote, isCheck: isCheck)
            else { return false }
            do throws(Errno) {
                waiter.granted = addresses
                try open(address, for: waiter)
                return true
            } catch {
                shared.release()
                if error == .tryAgain, case .unix = address {
                    pauseForBacklog()
                    return false
                }
                giveUp(address, for: waiter, .unreachable(error.description))
            }
        }
        let error: UpstreamError = waiter.failure ?? .unreachable("it has no address")
        shared.addresses.noteRefusal()
        // Each of the others would wait for a lookup of its own, only to be refused too.
        let others = shared.addresses.hasName && error != .connectTimeout ? Array(waiting) : []
        for refused in [waiter] + others { fail(refused, error) }
        return true
    }

    private func open(_ address: SocketAddress, for waiter: WaitingRequest) throws(Errno) {
        shared.count { $0.connects += 1 }
        let socket = try StreamSocket.connecting(
            to: address,
            isHidden: waiter.purpose == .hiddenTCPCheck,
            isNarrow: waiter.purpose == .proxy
        )
        var patience: Duration?
        if waiter.purpose == .proxy, socket.isConnected {
            pace.noteAnswer(after: .zero, at: loop.now)
            if !shared.settings.address.isSecure, !shared.addresses.hasName {
                return begin(waiter, on: socket, nil)
            }
        } else if waiter.purpose == .proxy {
            let silence: Duration = pace.silence(since: waiter.dialsSince, at: loop.now)
            patience = min(pace.patience(after: silence) ?? .seconds(60), timeLeft(for: waiter))
        }
        let dial = try Dial(socket, for: waiter, of: self, patience: patience)
        if dial.isPaced { pace.begin(at: loop.now) }
        dials[ObjectIdentifier(dial)] = dial
        waiter.dial = dial
    }

    private func begin(
        _ waiter: WaitingRequest,
        on socket: consuming StreamSocket,
        _ tls: TLSStream?
    ) {
        let connection = UpstreamConnection(socket, tls, for: waiter.purpose, upstream: self)
        connections[ObjectIdentifier(connection)] = connection
        crowd.grow(to: connections.count)
        waiter.move(to: connection)
    }

    /// An address is given up when it has answered no dial for `connectTime`.
    private func timeLeft(for waiter: WaitingRequest) -> Duration {
        shared.settings.connectTime - pace.silence(since: waiter.dialsSince, at: loop.now)
    }

    private func giveUp(
        _ address: SocketAddress,
        for waiter: WaitingRequest,
        _ error: UpstreamError
    ) {
        shared.count { $0.connectFailures += 1 }
        waiter.tried.append(address)
        waiter.dialsSince = loop.now
        waiter.failure = error
    }

    /// Lets the queue learn from a dial that found no route, which would take each of it seconds.
    func share(_ error: UpstreamError, at address: SocketAddress) {
        for waiter in waiting where !waiter.tried.contains(address) {
            giveUp(address, for: waiter, error)
        }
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
        dial.waiter.dial = nil
        if dial.isPaced { endPacedDial() }
    }

    func end(_ dial: Dial, on socket: consuming StreamSocket, _ tls: TLSStream?) {
        guard name.accepts(dial, isSecure: tls != nil) else {
            return end(dial, after: dial.waiter.purpose == .probe ? .connectTimeout : nil)
        }
        forget(dial)
        begin(dial.waiter, on: socket, tls)
    }

    /// `error` is `nil` if the upstream's system has not answered within the dial's patience.
    func end(_ dial: Dial, after error: UpstreamError?) {
        let waiter: WaitingRequest = dial.waiter
        forget(dial)
        let failure: UpstreamError? =
            error ?? (timeLeft(for: waiter) > .zero ? nil : .connectTimeout)
        shared.release()
        if failure == nil, waiter.purpose == .proxy, let connection = takeIdle() {
            return waiter.move(to: connection)
        }
        if let failure { giveUp(dial.address, for: waiter, failure) } else { waiter.granted = nil }
        if !connect(waiter) { waitAhead(waiter) }
    }

    /// Uses `connection` for the next request, or keeps it.
    func release(_ connection: UpstreamConnection, wasReused: Bool) {
        if wasReused { trust.noteReuse() }
        if connection.start < lossTime {
            connection.close()
        } else if let owner = connection.login.owner {
            logins.updateValue(connection, forKey: owner)?.close()
        } else if !trust.reuses {
            tryOut(connection)
        } else if let next = shared.nextUser(after: loop.remote, whichWaits: !waiting.isEmpty) {
            give(connection, to: next)
        } else {
            use(connection)
        }
    }

    private func use(_ connection: UpstreamConnection) {
        guard waiting.isEmpty else { return waiting.removeFirst().move(to: connection) }
        idle.append(connection)
        shared.idle.add(1, ordering: .relaxed)
    }

    /// Moves a free connection to another loop; one with TLS closes, to make room for a new one.
    private func give(_ connection: UpstreamConnection, to next: LoopRemote) {
        guard let socket = connection.sharedSocket() else {
            connection.close()
            return shared.post(to: next) { $0.serve() }
        }
        shared.reserveForHandover()
        connection.close()
        shared.post(to: next) { [handover = Handover(socket), start = connection.start] in
            if let socket = handover.take() { $0.adopt(socket, from: start) }
        }
    }

    private func adopt(_ socket: consuming StreamSocket, from start: Instant) {
        let connection = UpstreamConnection(adopting: socket, from: start, upstream: self)
        connections[ObjectIdentifier(connection)] = connection
        if start < lossTime { connection.close() } else { use(connection) }
        serve()
    }

    /// Gives idle connections to the loops that wait for one.
    func giveUnused() {
        while let connection = idle.last,
            let next = shared.nextUser(after: loop.remote, whichWaits: false)
        {
            give(connection, to: next)
        }
    }

    private func tryOut(_ connection: UpstreamConnection) {
        // Under a limit of connections, a request may need its place.
        guard trial == nil, shared.hasRoom else { return connection.close() }
        trial = connection
        loop.schedule(at: loop.now + KeepAliveTrust.earlyTime) { [weak self] in
            guard let self, trial === connection else { return }
            trust.notePassedTrial()
            connection.close()
        }
    }

    /// Notes that the upstream has closed a connection that had served, without announcing that.
    func noteClose(ofConnectionFrom start: Instant, servedAt: Instant) {
        name.noteClose()
        guard loop.now - servedAt < KeepAliveTrust.earlyTime else { return }
        trust.noteEarlyClose(ofConnectionFrom: start, at: loop.now)
        if !trust.reuses { loop.atEndOfTurn { self.closeUnused() } }
    }

    /// Closes the connections that no login needs.
    private func closeUnused() { for connection in idle { connection.close() } }

    func closeIdle() {
        for connection in idle + logins.values { connection.close() }
        trial?.close()
    }

    func closed(_ connection: UpstreamConnection, wasBusy: Bool) {
        if !wasBusy, let index = idle.firstIndex(where: { $0 === connection }) {
            idle.remove(at: index)
            shared.idle.subtract(1, ordering: .relaxed)
        }
        if trial === connection { trial = nil }
        if let owner = connection.login.owner, logins[owner] === connection { logins[owner] = nil }
        connections[ObjectIdentifier(connection)] = nil
        shared.release()
        crowd.shrink(to: connections.count)
    }

    // MARK: Requests that wait for a connection

    private func wait(_ waiter: WaitingRequest) {
        guard waiting.count < shared.settings.waiting else { return fail(waiter, .overloaded) }
        waiting.append(waiter)
        setWaitingTimer()
    }

    /// Lets a request that has had its turn wait before all others.
    private func waitAhead(_ waiter: WaitingRequest) {
        waiting.prepend(waiter)
        setWaitingTimer()
    }

    /// Connects for the oldest waiting requests, as far as the limit allows.
    func serve() {
        while !waiting.isEmpty {
            let next: WaitingRequest = waiting.removeFirst()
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
                fail(first, shared.addresses.obstacle ?? .overloaded)
            }
            setWaitingTimer()
        }
    }

    /// Behind a short queue of the upstream, a request may wait as long as within a long one.
    private func deadline(of waiter: WaitingRequest) -> Instant {
        let time: Duration = shared.settings.waitingTime
        guard pace.unanswered > 0 else { return waiter.start + time }
        return waiter.start
            + max(time, waiter.request.timeout ?? shared.settings.limits.headTime)
    }

    // MARK: The end

    func stop() {
        guard !exchange(&isStopped, with: true) else { return }
        for waiter in waiting + dials.values.map(\.waiter) + name.takeChecks() {
            fail(waiter, .stopped)
        }
        for connection in connections.values { connection.fail(.stopped) }
        closeIdle()
        shared.stopWaiting(loop.remote)
        pools[shared.number] = nil
    }
}
