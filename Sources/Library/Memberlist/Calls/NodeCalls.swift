// SPDX-License-Identifier: Apache-2.0

import Determinism
import Membership
import Messaging
import Reactor
import Synchronization
import Wire

/// The calls by and to a node (docs/internals/lane-protocol.md §8), on a traffic thread.
final class NodeCalls {
    private unowned let node: LaneLoop
    let loop: EventLoop
    var counts = CallCounts()
    private var endpoints: [CallID: CallEndpoint] = [:]
    private var lastIncoming: UInt64 = 0
    /// Why the callers of this node's methods get `busy`; `nil` while they are served.
    var refusal: CallRefusal?
    /// Chooses the calls that get the refusal.
    var isRefused: @Sendable (IncomingCall) -> Bool = { _ in true }
    var refused: [CallID: RefusedCall] = [:]

    init(_ node: LaneLoop) {
        self.node = node
        loop = node.loop
    }

    /// The number of endpoints whose call has not ended.
    var count: Int { endpoints.count }
    /// The endpoints whose call has not ended.
    var underWay: [CallEndpoint] { Array(endpoints.values) }

    func refuse(
        before ending: MemberEnding,
        where isRefused: @escaping @Sendable (IncomingCall) -> Bool
    ) {
        refusal = ending == .stop ? .restarting : .leaving
        self.isRefused = isRefused
    }

    /// Makes a call.
    func call(_ id: CallID, _ outgoing: OutgoingCall, _ observer: CallObserver) {
        counts.made += 1
        begin(id, outgoing, observer)
    }

    /// Keeps a call that its member has refused because it restarts.
    func hold(
        _ outgoing: OutgoingCall,
        as id: CallID,
        _ observer: CallObserver,
        until deadline: Instant?,
        refusedIn incarnation: Incarnation
    ) {
        let call = RefusedCall(
            outgoing,
            as: id,
            observer,
            until: deadline,
            refusedIn: incarnation,
            on: node
        )
        refused[id] = call
        call.memberHasNews()
    }

    /// Makes one attempt of a call.
    func begin(_ id: CallID, _ outgoing: OutgoingCall, _ observer: CallObserver) {
        do throws(CallFailure) {
            let other = try peer(for: outgoing)
            let endpoint = CallEndpoint(id, observer, on: other?.lane, of: self)
            endpoints[id] = endpoint
            if let other {
                endpoint.call(outgoing, of: other.incarnation, at: loop.now)
            } else {
                endpoint.call(outgoing, localEndpoint(for: outgoing), at: loop.now)
            }
        } catch {
            counts.fail(error)
            observer.receive(.ended(error))
        }
    }

    /// Finds the member of a call; `nil` if that is this node.
    private func peer(for outgoing: OutgoingCall) throws(CallFailure) -> (
        lane: PeerLane, incarnation: Incarnation
    )? {
        let bytes = outgoing.method.utf8.count
        let limit = LaneLimits.methodBytes
        guard (1...limit).contains(bytes) else { throw .tooLarge(bytes: bytes, limit: limit) }
        let name = MemberName(outgoing.member)
        guard let member = node.members[name] else { throw .unknownMember }
        if member.name == node.name { return nil }
        guard node.isAddressable(member), !(outgoing.failsFast && member.state == .left) else {
            throw .memberNotAlive
        }
        guard node.lanes.carries(member) else {
            throw node.lanes.hasLanes(member) ? .unreachable : .notCapable
        }
        guard let peer = node.lanes.peer(member) else { throw .overloaded }
        return (peer, member.incarnation)
    }

    /// Handles a call by another node.
    func receive(_ call: LaneCall, from peer: PeerLane) {
        let id = nextIncoming()
        let incoming = IncomingCall(
            caller: peer.name.text,
            method: call.method,
            body: call.body,
            isStreamed: call.isStreamed,
            budget: call.budget,
            handle: CallHandle(id, on: loop.remote)
        )
        // The large grants of pingd are for what it proxies.
        let isPlain: Bool = node.delegate?.proxyMethods.contains(call.method) != true
        let isSurplus: Bool = isPlain && peer.plainCalls >= LanePool.settings.grants.calls
        let observer: CallObserver = isSurplus ? Self.refuse(incoming) : observer(for: incoming)
        let endpoint = CallEndpoint(id, observer, on: peer, of: self)
        endpoints[id] = endpoint
        peer.calls[.theirs(call.number)] = endpoint
        endpoint.accept(call, isPlain: isPlain && !isSurplus)
    }

    /// Creates the other end of a call that this node makes to itself.
    private func localEndpoint(for outgoing: OutgoingCall) -> CallEndpoint {
        let id = nextIncoming()
        let incoming = IncomingCall(
            caller: outgoing.member,
            method: outgoing.method,
            body: outgoing.body,
            isStreamed: outgoing.isStreamed,
            budget: outgoing.timeout,
            handle: CallHandle(id, on: loop.remote)
        )
        let endpoint = CallEndpoint(id, observer(for: incoming), on: nil, of: self)
        endpoints[id] = endpoint
        return endpoint
    }

    private func nextIncoming() -> CallID {
        counts.taken += 1
        lastIncoming += 1
        return .incoming(lastIncoming)
    }

    /// Carries out an action of a `CallHandle`.
    func perform(_ id: CallID, _ action: CallHandle.Action) {
        if let endpoint = endpoints[id] { return endpoint.perform(action) }
        if case .cancel = action { refused[id]?.cancel() }
    }

    func remove(_ id: CallID) { endpoints[id] = nil }

    func shutDown() {
        for endpoint in Array(endpoints.values) { endpoint.end(.stopped) }
        for call in Array(refused.values) { call.end(.stopped) }
    }

    // MARK: Methods

    /// Calls the method, and returns the observer for the events of the call.
    private func observer(for call: IncomingCall) -> CallObserver {
        switch call.method {
        case "ping": call.handle.perform(.reply(.ok, body: [], isStreamed: false))
        case "echo": return Self.echo(call)
        default:
            if let refusal, isRefused(call) { return Self.refuse(call, saying: refusal.body) }
            if let method = node.methods[call.method] ?? node.delegate?.method(named: call.method) {
                return CallObserver(method(call))
            }
            let message = "this node has no method \(call.method)"
            call.handle.perform(
                .reply(.unknownMethod, body: Array(message.utf8), isStreamed: false)
            )
        }
        return CallObserver { _ in }
    }

    private static func refuse(_ call: IncomingCall, saying body: [UInt8] = []) -> CallObserver {
        call.handle.perform(.reply(.busy, body: body, isStreamed: false))
        return CallObserver { _ in }
    }

    /// Replies with the body of the call, as fast as the caller reads.
    private static func echo(_ call: IncomingCall) -> CallObserver {
        let handle = call.handle
        handle.perform(.reply(.ok, body: call.body, isStreamed: call.isStreamed))
        return CallObserver { event in
            switch event {
            case .body(let bytes, let isLast): handle.perform(.write(bytes, isLast: isLast))
            case .taken(let count): handle.perform(.consume(count))
            case .stopped(let status): handle.perform(.stop(status))
            case .reply, .ended: break
            }
        }
    }
}

/// The methods that the program serves; any thread may use the table.
final class MethodTable: Sendable {
    /// The methods that every node answers itself.
    private static let builtIn: Set<String> = ["ping", "echo"]
    /// Handlers that may run at once; the callers of others get `busy`.
    static let handledLimit = 1_024

    private struct State {
        var methods: [String: CallMethod] = [:]
        var isClosed = false
    }

    private let state = Mutex(State())
    private let handled = Atomic(0)

    subscript(name: String) -> CallMethod? { state.withLock { $0.methods[name] } }

    /// Adds a method, or replaces it.
    func serve(_ name: String, _ method: @escaping CallMethod) throws(ServeError) {
        let bytes = name.utf8.count
        guard (1...LaneLimits.methodBytes).contains(bytes) else {
            throw .invalidMethod(bytes: bytes, limit: LaneLimits.methodBytes)
        }
        guard !Self.builtIn.contains(name) else { throw .builtIn(name) }
        let isClosed = state.withLock { state in
            if !state.isClosed { state.methods[name] = method }
            return state.isClosed
        }
        if isClosed { throw .stopped }
    }

    /// Removes every method, because the node has shut down.
    func close() {
        let methods = state.withLock { state in
            defer { state = State(isClosed: true) }
            return state.methods
        }
        // A handler may use this table in its `deinit`, so it is released without the lock.
        withExtendedLifetime(methods) {}
    }

    /// Counts one more handler; returns `false` if too many run.
    func beginHandling() -> Bool {
        guard handled.add(1, ordering: .relaxed).newValue > Self.handledLimit else { return true }
        endHandling()
        return false
    }

    func endHandling() { handled.subtract(1, ordering: .relaxed) }
}
