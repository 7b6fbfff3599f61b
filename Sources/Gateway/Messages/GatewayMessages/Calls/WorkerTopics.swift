// SPDX-License-Identifier: Apache-2.0

import HTTPServer
import Synchronization
import TextForms

/// Where the workers of a `CallBroker` wait, so that a call wakes few that cannot take it.
///
/// Methods come and go, and a loop keeps each topic for ever. So methods share some by their hash.
struct WorkerTopics: Sendable {
    private final class Flag: Sendable {
        let isSet = Atomic<Bool>(false)
    }

    private static let count: Int = 32

    private let hasCalls = Flag()
    private let ofOneMethod: [Topic]
    /// For the workers of several methods, or of any.
    private let ofOthers: Topic

    init() {
        let hasWork: @Sendable () -> Bool = { [hasCalls] in
            hasCalls.isSet.load(ordering: .sequentiallyConsistent)
        }
        ofOneMethod = (0..<Self.count).map { _ in Topic(hasWork: hasWork) }
        ofOthers = Topic(hasWork: hasWork)
    }

    func topic(ofWorkersOf methods: Set<String>?) -> Topic {
        guard let methods, methods.count == 1, let only = methods.first else { return ofOthers }
        return topic(of: only)
    }

    /// Call this under the lock of the queue, and before a wake for a call that it has got.
    func noteWaiting(_ calls: Int) {
        hasCalls.isSet.store(calls > 0, ordering: .sequentiallyConsistent)
    }

    func wake(workersOf method: String) {
        topic(of: method).wake()
        ofOthers.wake()
    }

    func wakeAll() { for topic in ofOneMethod + [ofOthers] { topic.wake() } }

    private func topic(of method: String) -> Topic {
        var hash = FNVHash()
        hash.add(method.utf8)
        return ofOneMethod[Int(hash.value % UInt64(Self.count))]
    }
}
