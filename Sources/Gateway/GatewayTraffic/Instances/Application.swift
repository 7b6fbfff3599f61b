// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTPClient
import Reactor
import Synchronization

/// The program at one address of an instance, with the requests that this node relays to it.
final class Application: Sendable {
    /// What `LocalServices` has to know, on any thread.
    enum Event: Sendable {
        case refused(UpstreamError)
        /// The last request has ended, during a drain.
        case drained
    }

    private struct State: Sendable {
        var open: Int = 0
        var lastResponse: Instant = MonotonicClock.now
        var isDraining: Bool = false
        /// What ends each WebSocket, event stream and forwarded connection.
        var streams: [ObjectIdentifier: @Sendable () -> Void] = [:]
        var streamsEnd: Instant?
        /// What asks the client of each forwarded connection to move on.
        var farewells: [ObjectIdentifier: @Sendable () -> Void] = [:]
        /// Who has made each request, and what cuts it off.
        var callers: [ObjectIdentifier: (member: String, end: @Sendable () -> Void)] = [:]
    }

    let backend: ProxyBackend
    let place: ApplicationPlace
    let speaksHTTP: Bool
    private let connectionLimit: Int
    private let report: @Sendable (Application, Event) -> Void
    private let state: Mutex<State> = Mutex(State())
    private let stopping = Atomic<Bool>(false)

    init(
        _ definition: InstanceDefinition,
        _ backend: ProxyBackend,
        report: @escaping @Sendable (Application, Event) -> Void
    ) {
        (self.backend, self.report) = (backend, report)
        (place, speaksHTTP) = (ApplicationPlace(definition.address), definition.speaksHTTP)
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
            state.isDraining = isDraining
            if isDraining {
                for farewell in exchange(&state.farewells, with: [:]).values { farewell() }
            }
            return exchange(&state.streamsEnd, with: streamsEnd)
        }
        if let streamsEnd, streamsEnd != former { endStreams(at: streamsEnd) }
    }

    private func endStreams(at time: Instant) {
        backend.upstream?.thread.after(max(.zero, time - MonotonicClock.now)) { [weak self] in
            let ends: [@Sendable () -> Void]? = self?.state.withLock {
                $0.streamsEnd == time ? Array(exchange(&$0.streams, with: [:]).values) : []
            }
            for end in ends ?? [] { end() }
        }
    }

    /// Cuts off the requests of members that have lost their right.
    ///
    /// That runs on the node's thread, so it cannot miss a request that is just being admitted.
    func endRequests(unless isAllowed: @escaping @Sendable (_ member: String) -> Bool) {
        guard open > 0 else { return }
        backend.upstream?.thread.after(.zero) { [self] in
            let requests = state.withLock { Dictionary(grouping: $0.callers.values, by: \.member) }
            for (member, group) in requests where !isAllowed(member) {
                for request in group { request.end() }
            }
        }
    }

    /// Stands for a request to the application, which is open until this is released.
    final class OpenRequest: Sendable {
        let application: Application
        let caller: String

        init(of caller: String, at application: Application) {
            (self.caller, self.application) = (caller, application)
            application.state.withLock { $0.open += 1 }
        }

        deinit {
            let identity: ObjectIdentifier = ObjectIdentifier(self)
            let isDrained: Bool = application.state.withLock { state in
                state.open -= 1
                state.callers[identity] = nil
                if !state.streams.isEmpty { state.streams[identity] = nil }
                if !state.farewells.isEmpty { state.farewells[identity] = nil }
                return state.open == 0 && state.isDraining
            }
            if isDrained { application.report(application, .drained) }
        }

        func responded() { application.responded() }

        /// Notes what cuts the request off if its caller loses the right to it.
        func whenDenied(_ end: @escaping @Sendable () -> Void) {
            application.state.withLock { $0.callers[ObjectIdentifier(self)] = (caller, end) }
        }

        /// Runs `farewell`, which must not block, when a drain begins or has begun.
        func whenDraining(_ farewell: @escaping @Sendable () -> Void) {
            application.state.withLock { state in
                if state.isDraining {
                    farewell()
                } else {
                    state.farewells[ObjectIdentifier(self)] = farewell
                }
            }
        }

        /// Notes that the response is a stream, which a drain may stop with `end`.
        func streams(until end: @escaping @Sendable () -> Void) {
            let time: Instant? = application.state.withLock { state in
                state.streams[ObjectIdentifier(self)] = end
                return state.streamsEnd
            }
            if let time { application.endStreams(at: time) }
        }

        func failed(_ error: UpstreamError) {
            if error.isRefusal { application.report(application, .refused(error)) }
        }
    }
}

extension UpstreamError {
    var isRefusal: Bool { if case .unreachable = self { true } else { false } }
}
