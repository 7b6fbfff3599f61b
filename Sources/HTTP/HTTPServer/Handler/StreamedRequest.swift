// SPDX-License-Identifier: Apache-2.0

import Determinism

/// What a `Session` or an `HTTP2Stream` knows of its request while it is a listener's `Client`.
struct StreamedRequest {
    let listener: any ClientListener
    /// In nanoseconds; with a `Duration`, each copy of this value would go through the runtime.
    private var timeout: Int64
    private var isUpgraded: Bool = false
    /// When the listener is overdue; `nil` once a response over HTTP has begun.
    var deadline: Instant?
    /// Whether the listener has got the end of the body.
    var hasEnded: Bool = false
    private(set) var hasBegun: Bool = false
    /// Bytes of content that the listener has written, and that were not reported as taken.
    var unsent: Int = 0

    init(_ listener: any ClientListener, timeout: Duration, at now: Instant) {
        self.listener = listener
        self.timeout = timeout.nanoseconds
        deadline = now + timeout
    }

    /// The timeout is the listener's, so it does not run while the client owes bytes of its body.
    mutating func isOverdue(at now: Instant, awaitsContent: Bool) -> Bool {
        guard let deadline, deadline <= now else { return false }
        guard isUpgraded || !awaitsContent else {
            progress(at: now)
            return false
        }
        return true
    }

    mutating func progress(at now: Instant) {
        if !hasBegun || isUpgraded { deadline = now + .nanoseconds(timeout) }
    }

    mutating func beginResponse() { (hasBegun, deadline) = (true, nil) }

    /// Expects the bytes of another protocol instead of a body.
    mutating func upgrade(idle: Duration, at now: Instant) {
        (hasBegun, hasEnded, isUpgraded) = (true, false, true)
        timeout = idle.nanoseconds
        progress(at: now)
    }
}
