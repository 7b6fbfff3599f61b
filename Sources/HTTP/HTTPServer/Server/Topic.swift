// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// A subject that parked requests and streams wait on, such as the list of members.
///
/// Thousands of clients may wait for one change, on several threads. A callback for each client
/// would make the thread that has the news do the work for all of them. So the owner of the data
/// only wakes its topic, which posts one job to each loop with waiting sessions. There each session
/// looks for itself whether it has news. Wakes that come before that job has run are merged. For
/// example, ten joins within one turn cost a loop one round over its long polls.
package final class Topic: Sendable {
    /// One for each loop on which a session has ever waited for this topic.
    private let handles = Mutex<[TopicHandle]>([])

    /// `nil` unless the news is work that only one session takes; says whether any is left.
    let hasWork: (@Sendable () -> Bool)?

    package init(hasWork: (@Sendable () -> Bool)? = nil) { self.hasWork = hasWork }

    /// Has all parked requests and streams on this topic check for news; any thread may call this.
    ///
    /// Cheap if no session waits, or if a wake is already pending.
    package func wake() {
        for handle in handles.withLock({ $0 }) where handle.claimWake() {
            handle.loop.post { $0.wake(self) }
        }
    }

    fileprivate func add(_ handle: TopicHandle) { handles.withLock { $0.append(handle) } }
}

/// The sessions of one loop that wait on one topic.
final class TopicWaiters {
    let topic: Topic
    /// Whether the next round is for these sessions.
    var isWoken = false
    private(set) var sessions: [SessionID: Session] = [:]
    private let handle: TopicHandle

    init(_ topic: Topic, on loop: ServerMailbox) {
        self.topic = topic
        handle = TopicHandle(loop)
        topic.add(handle)
    }

    func add(_ session: Session) {
        sessions[session.id] = session
        handle.hasWaiters.store(true, ordering: .sequentiallyConsistent)
    }

    /// Returns whether the session was waiting.
    func remove(_ session: Session) -> Bool {
        guard sessions.removeValue(forKey: session.id) != nil else { return false }
        if sessions.isEmpty { handle.hasWaiters.store(false, ordering: .sequentiallyConsistent) }
        return true
    }

    /// Returns the sessions to look at; a change from now on wakes the loop again.
    func beginRound() -> some Sequence<Session> {
        isWoken = false
        handle.isWakePosted.store(false, ordering: .sequentiallyConsistent)
        return sessions.values
    }
}

/// What other threads know of a `TopicWaiters`.
///
/// A session is added before its first look, and a change is made before `claimWake()`. So either
/// the session sees the change or the other thread sees the session, and the accesses must not be
/// reordered.
private final class TopicHandle: Sendable {
    let loop: ServerMailbox
    let hasWaiters = Atomic<Bool>(false)
    let isWakePosted = Atomic<Bool>(false)

    init(_ loop: ServerMailbox) { self.loop = loop }

    /// Whether the caller has to wake the loop: sessions wait, and no other thread has woken it.
    func claimWake() -> Bool {
        hasWaiters.load(ordering: .sequentiallyConsistent)
            && !isWakePosted.exchange(true, ordering: .sequentiallyConsistent)
    }
}

/// The parked requests and the streams of one loop; any thread may read the numbers.
final class WaitCounts: Sendable {
    private let parkedCount = Atomic<Int>(0)
    private let streamCount = Atomic<Int>(0)

    var parked: Int { parkedCount.load(ordering: .sequentiallyConsistent) }
    var streams: Int { streamCount.load(ordering: .sequentiallyConsistent) }

    func add(_ change: Int, isStream: Bool) {
        if isStream {
            streamCount.add(change, ordering: .sequentiallyConsistent)
        } else {
            parkedCount.add(change, ordering: .sequentiallyConsistent)
        }
    }
}
