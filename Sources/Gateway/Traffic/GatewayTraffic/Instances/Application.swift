// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTPClient
import Reactor
import ServiceRouting
import Synchronization

/// The program at one address of an instance, with the requests that this node proxies to it.
final class Application: Sendable {
    /// What `LocalServices` has to know, on any thread.
    enum Event: Sendable {
        case refused(UpstreamError)
        /// The last request has ended, during a drain.
        case drained
    }

    /// What the loop of an open request is told.
    enum Notice: Sendable {
        /// The client of a forwarded connection should move on, if its protocol allows that.
        case drainBegan
        /// A drain waits no longer for WebSockets, event streams and forwarded connections.
        case streamsEnd
        /// The caller has lost its right to the application.
        case denied
    }

    private struct User: Sendable {
        let member: String
        let address: LoopAddress

        func tell(_ notice: Notice) {
            address.post { ($0 as? any ApplicationUser)?.receive(notice) }
        }
    }

    private struct State: Sendable {
        var users = Slots<User>()
        /// The users whose response has no end of its own, by their slot.
        var streams: [Int: User] = [:]
        var lastResponse: Instant = MonotonicClock.now
        var isDraining: Bool = false
        var streamsEnd: Instant?

        var open: Int { users.count }

        mutating func endStreams() {
            for user in exchange(&streams, with: [:]).values { user.tell(.streamsEnd) }
        }
    }

    let backend: ProxyBackend
    let place: ApplicationPlace
    let speaksHTTP: Bool
    /// Limits the requests and connections to all instances of the service at this node.
    let streams: StreamLimit.Share
    private let connectionLimit: Int
    private let report: @Sendable (Application, Event) -> Void
    private let state = Mutex(State())
    private let stopping = Atomic<Bool>(false)

    init(
        _ definition: InstanceDefinition,
        _ backend: ProxyBackend,
        report: @escaping @Sendable (Application, Event) -> Void
    ) {
        self.backend = backend
        self.report = report
        place = ApplicationPlace(definition.address)
        speaksHTTP = definition.speaksHTTP
        streams = backend.streams.share(of: .instances(of: definition.name.text))
        connectionLimit = definition.connections ?? .max
    }

    var open: Int { state.withLock { $0.open } }
    var exceedsConnections: Bool { open > connectionLimit }

    /// Whether open requests may explain a check that times out.
    var isBusy: Bool {
        state.withLock {
            $0.open > 0 && MonotonicClock.now - $0.lastResponse < backend.settings.timeout
        }
    }

    /// Whether the owner of the program stops it, without waiting for the open requests.
    var isStopping: Bool { stopping.load(ordering: .acquiring) }

    func noteStopping() { stopping.store(true, ordering: .releasing) }

    /// Notes a response, to a request or to a check.
    func responded() { state.withLock { $0.lastResponse = MonotonicClock.now } }

    /// Says whether a drain waits for the last request, and when streams are ended for that.
    func setDraining(_ isDraining: Bool, streamsEnd: Instant?) {
        let former: Instant? = state.withLock { state in
            if !exchange(&state.isDraining, with: isDraining), isDraining {
                for user in state.streams.values { user.tell(.drainBegan) }
            }
            return exchange(&state.streamsEnd, with: streamsEnd)
        }
        if let streamsEnd, streamsEnd != former { endStreams(at: streamsEnd) }
    }

    private func endStreams(at time: Instant) {
        backend.upstream?.thread.after(max(.zero, time - MonotonicClock.now)) { [weak self] in
            self?.state.withLock { if $0.streamsEnd == time { $0.endStreams() } }
        }
    }

    func endStreams() { state.withLock { $0.endStreams() } }

    /// Cuts off the requests of members that have lost their right.
    func endRequests(unless isAllowed: (_ member: String) -> Bool) {
        for (member, users) in Dictionary(grouping: state.withLock { $0.users.all }, by: \.member)
        where !isAllowed(member) {
            for user in users { user.tell(.denied) }
        }
    }

    /// Stands for a request to the application, which is open for as long as this exists.
    struct OpenRequest: ~Copyable, Sendable {
        let application: Application
        let caller: String

        private let slot: Int

        /// `address` is that of an `ApplicationUser`.
        init(of caller: String, at application: Application, noticesTo address: LoopAddress) {
            self.caller = caller
            self.application = application
            slot = application.state.withLock {
                $0.users.insert(User(member: caller, address: address))
            }
        }

        deinit {
            let isDrained: Bool = application.state.withLock { state in
                state.users.remove(at: slot)
                if !state.streams.isEmpty { state.streams[slot] = nil }
                return state.open == 0 && state.isDraining
            }
            if isDrained { application.report(application, .drained) }
        }

        func responded() { application.responded() }

        /// Notes that the response has no end of its own, so that a drain may end it.
        func becomeStream() {
            let time: Instant? = application.state.withLock { state in
                state.streams[slot] = state.users[slot]
                if state.isDraining { state.users[slot]?.tell(.drainBegan) }
                return state.streamsEnd
            }
            if let time { application.endStreams(at: time) }
        }

        func failed(_ error: UpstreamError) {
            if error.isRefusal { application.report(application, .refused(error)) }
        }
    }
}

/// The object on a loop that has an `Application.OpenRequest`.
protocol ApplicationUser: AnyObject {
    func receive(_ notice: Application.Notice)
}

extension UpstreamError {
    var isRefusal: Bool { if case .unreachable = self { true } else { false } }
}
