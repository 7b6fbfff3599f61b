// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor

/// Parked requests and streams, which wait until their topic is woken.
extension ServerLoop {
    /// Sessions that are offered a topic's work before all others are.
    private static let firstWorkers: Int = 4

    /// Has `session` looked at each time `topic` is woken, until `stopWaiting`.
    ///
    /// Call this before the first look: a change after that look then wakes the session.
    func wait(_ session: Session, on topic: Topic, isStream: Bool) {
        waiters(for: topic).add(session)
        waitCounts.add(1, isStream: isStream)
        if isStream { setHeartbeat() }
    }

    func stopWaiting(_ session: Session, on topic: Topic, isStream: Bool) {
        if waiters(for: topic).remove(session) { waitCounts.add(-1, isStream: isStream) }
    }

    /// The sessions that wait on `topic`; a server has only a few topics.
    private func waiters(for topic: Topic) -> TopicWaiters {
        if let known = waiting.first(where: { $0.topic === topic }) { return known }
        let waiters = TopicWaiters(topic, on: mailbox)
        waiting.append(waiters)
        return waiters
    }

    /// Looks at the sessions that wait on `topic`: at all, or until its work is taken.
    func wake(_ topic: Topic) {
        let waiters: TopicWaiters = waiters(for: topic)
        if let hasWork = topic.hasWork {
            for session in Array(waiters.beginRound().prefix(Self.firstWorkers)) where hasWork() {
                session.look(isHeartbeat: false)
            }
            guard hasWork() else { return }
        }
        waiters.isWoken = true
        if !isRoundScheduled { continueRound() }
    }

    /// Looks at `session` in a later turn.
    func lookAgain(at session: Session) {
        round.add(session)
        scheduleRound()
    }

    private func scheduleRound() {
        guard !isRoundScheduled else { return }
        isRoundScheduled = true
        loop.schedule(at: loop.now) { [weak self] in
            guard let self else { return }
            self.isRoundScheduled = false
            self.continueRound()
        }
    }

    private func continueRound() {
        if round.isOver { beginRound() }
        for _ in 0..<WakeQueue.sessionsPerTurn {
            guard let session = round.next() else { break }
            session.look(isHeartbeat: round.isHeartbeat)
        }
        if !round.isEmpty || isHeartbeatDue || waiting.contains(where: \.isWoken) {
            scheduleRound()
        }
    }

    private func beginRound() {
        for waiters in waiting where waiters.isWoken {
            for session in waiters.beginRound() { round.add(session) }
        }
        if isHeartbeatDue {
            for session in waiting.flatMap(\.sessions.values) where session.stream != nil {
                round.add(session)
            }
        }
        round.begin(isHeartbeat: isHeartbeatDue)
        isHeartbeatDue = false
    }

    /// Sets the timer that all streams of the loop share.
    private func setHeartbeat() {
        guard !isHeartbeatSet else { return }
        isHeartbeatSet = true
        loop.schedule(at: loop.now + context.settings.heartbeat) { [weak self] in
            guard let self else { return }
            self.isHeartbeatSet = false
            self.isHeartbeatDue = true
            self.scheduleRound()
            if self.waitCounts.streams > 0 { self.setHeartbeat() }
        }
    }
}

/// The sessions to look at, a few in each turn of the loop.
///
/// A change that wakes thousands of readers must not hold up new requests until all are served.
/// Sessions that are woken during a round are looked at in the next one, so that each gets as many
/// looks as any other.
struct WakeQueue {
    /// Sessions looked at in one turn.
    static let sessionsPerTurn = 64

    /// The sessions of this round, in reverse.
    private var current: [Session] = []
    private var following: [Session] = []
    /// Whether streams send a heartbeat in this round.
    private(set) var isHeartbeat = false

    /// Whether all sessions of this round have been looked at.
    var isOver: Bool { current.isEmpty }
    var isEmpty: Bool { current.isEmpty && following.isEmpty }

    /// Adds a session to the next round, unless it is there.
    mutating func add(_ session: Session) {
        guard !session.isInRound else { return }
        session.isInRound = true
        following.append(session)
    }

    /// Begins the next round; call this when the last one is over.
    mutating func begin(isHeartbeat: Bool) {
        self.isHeartbeat = isHeartbeat
        current = following.reversed()
        following = []
    }

    /// Removes the next session of this round.
    mutating func next() -> Session? {
        let session = current.popLast()
        session?.isInRound = false
        return session
    }
}
