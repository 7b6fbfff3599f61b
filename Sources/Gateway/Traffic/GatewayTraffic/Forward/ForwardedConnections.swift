// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import HTTP1
import Memberlist
import Messaging
import Reactor
import Synchronization

/// One node's end of a forwarded connection.
protocol ForwardEnd: ReadinessHandler {
    /// The member at the other end; `nil` until the application has accepted the connection.
    var member: String? { get }
    var pump: StreamPump? { get }

    /// `attempt` tells the calls of one connection apart.
    func receive(_ event: CallEvent, attempt: UInt64)
    /// Resets the connection; `code` names the cause in the access log.
    func abort(_ code: String)
}

/// Reaches one `ForwardEnd` from any thread, for as long as it is open.
struct ForwardHandle: Sendable {
    private static let last = Atomic<UInt64>(0)

    let number: UInt64 = last.add(1, ordering: .relaxed).newValue
    let remote: LoopRemote

    func post(_ job: @escaping @Sendable (any ForwardEnd) -> Void) {
        remote.post { $0.guest(ForwardedConnections.self)?.ends[number].map(job) }
    }

    func listener(attempt: UInt64 = 0) -> CallListener {
        { event in post { $0.receive(event, attempt: attempt) } }
    }
}

/// The listeners and the open connections of forwards, on one traffic thread.
final class ForwardedConnections: LoopGuest {
    /// The time between two looks for members that have died.
    private static let watchInterval: Duration = .milliseconds(500)

    let loop: EventLoop
    var listeners: [ForwardListener] = []
    private(set) var ends: [UInt64: any ForwardEnd] = [:]
    private let roster: Roster
    /// The members that had a connection while they were alive.
    private var watched: Set<String> = []
    /// Those that were gone at the last look; a false report of a death is refuted by the next.
    private var missed: Set<String> = []

    init(on loop: EventLoop, roster: Roster) { (self.loop, self.roster) = (loop, roster) }

    func add(_ end: any ForwardEnd, as handle: ForwardHandle) { ends[handle.number] = end }

    /// Returns whether the connection was still open.
    func remove(_ handle: ForwardHandle) -> Bool { ends.removeValue(forKey: handle.number) != nil }

    /// Resets the member's connections when it is given up; the lane to a frozen one lasts longer.
    func watch(_ member: String) {
        guard !watched.contains(member), roster.isPresent(member) else { return }
        if watched.isEmpty { lookLater() }
        watched.insert(member)
    }

    private func lookLater() {
        loop.schedule(at: loop.now + Self.watchInterval) { [self] in
            let before: Set<String> = missed
            missed = watched.filter {
                !roster.isPresent($0) && (try? roster.member(named: $0))?.isBrieflySilent != true
            }
            for member in missed.intersection(before) {
                missed.remove(member)
                watched.remove(member)
                // A member that leaves may still have bytes on the lane, which it closes itself.
                guard (try? roster.member(named: member))?.state != .left else { continue }
                for end in ends.values where end.member == member {
                    end.abort(CallFailure.memberNotAlive.code)
                }
            }
            if ends.isEmpty { (watched, missed) = ([], []) }
            if !watched.isEmpty { lookLater() }
        }
    }

    // MARK: The end of the node

    /// Calls `finish` when the exchanges that are under way now have ended, or after `limit`.
    func finishExchanges(within limit: Duration, then finish: @escaping () -> Void) {
        var open: [UInt64: Int?] = ends.mapValues { $0.pump?.activity.exchanges }
        poll(atMost: limit, then: finish) { [self] in
            open = open.filter { number, exchange in
                guard let activity = ends[number]?.pump?.activity else { return false }
                return activity.exchanges == exchange && activity.isBusy(at: loop.now)
            }
            return open.isEmpty
        }
    }

    /// Resets each connection as soon as waiting cannot help it, and then calls `finish`.
    func endConnections(then finish: @escaping () -> Void) {
        poll(atMost: ForwardActivity.lastExchangeTime, then: finish) { [self] in
            for end in ends.values
            where end.member != nil && end.pump?.activity.isWorthLastWait(at: loop.now) != true {
                end.abort(CallFailure.stopped.code)
            }
            return ends.isEmpty
        }
    }

    private func poll(
        atMost limit: Duration,
        then finish: @escaping () -> Void,
        until isDone: @escaping () -> Bool
    ) {
        let backoff = Backoff(.milliseconds(5), atMost: .milliseconds(10))
        loop.wait(until: isDone, atMost: limit, backoff: backoff, then: finish)
    }

    func loopEnds() {
        for listener in exchange(&listeners, with: []) { listener.stop() }
        for end in ends.values { end.abort(CallFailure.stopped.code) }
    }
}

extension CallHandle {
    /// One end of a call within this node, whose actions are the events of the other end.
    static func direct(to listener: @escaping CallListener) -> CallHandle {
        CallHandle { action in
            switch action {
            case .reply(let status, let body, let isStreamed):
                listener(.reply(status, body: body, isStreamed: isStreamed))
            case .write(let bytes, let isLast): listener(.body(bytes, isLast: isLast))
            case .consume(let count): listener(.taken(count))
            case .stop(let status): listener(.stopped(status))
            case .cancel: listener(.ended(.cancelled))
            case .readToEnd, .withdraw, .share: break
            }
        }
    }
}

/// The reply to the method `pingd.connect` (docs/internals/lane-protocol.md §8).
enum ConnectReply: Equatable {
    case connected
    case refused(ProxyRefusal)

    /// Takes any other reply for a refusal.
    init(_ body: [UInt8], isStreamed: Bool) {
        if isStreamed, body == [0] {
            self = .connected
        } else if !isStreamed, let code = body.first.flatMap(ProxyRefusal.Code.init) {
            self = .refused(ProxyRefusal(code, String(decoding: body.dropFirst(), as: UTF8.self)))
        } else {
            self = .refused(ProxyRefusal(.broken, "Its reply is malformed."))
        }
    }

    var body: [UInt8] {
        guard case .refused(let refusal) = self else { return [0] }
        return [refusal.code.rawValue] + refusal.sentence.utf8
    }

    func send(by call: CallHandle) {
        call.perform(.reply(.ok, body: body, isStreamed: self == .connected))
        call.perform(self == .connected ? .readToEnd : .stop(.cancelled))
    }
}
