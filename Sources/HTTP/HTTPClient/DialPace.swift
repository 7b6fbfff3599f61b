// SPDX-License-Identifier: Apache-2.0

import Determinism

/// Opens new connections to an upstream at the pace at which it accepts them.
///
/// A server whose queue of connections is full does not refuse: its system drops the attempt, and
/// ours repeats that after 1, 3 and 7 s. If a page dials 100 times at once into five places, the
/// repeats collide again, and the page takes half a minute. So only a few dials may be unanswered
/// at once, and an overdue one is begun anew. An upstream that keeps up is not slowed: on this host
/// a dial is answered within the call, and a distant one gets more of them at once.
struct DialPace {
    private static let leastAtOnce: Int = 4
    /// Each such part of a round trip allows one more dial, which makes 4,000 a second.
    private static let spacing: Duration = .microseconds(250)
    private static let leastPatience: Duration = .milliseconds(5)
    /// After this time the system repeats a dial itself.
    private static let systemRepeat: Duration = .seconds(1)

    private(set) var unanswered: Int = 0
    /// `nil` until a dial has been answered.
    private var roundTrip: Duration?
    /// Since when dials have waited, and none was answered.
    private var silentSince: Instant?

    var isFull: Bool {
        unanswered >= Self.leastAtOnce + Int((roundTrip ?? .zero) / Self.spacing)
    }

    mutating func begin(at now: Instant) {
        unanswered += 1
        silentSince = silentSince ?? now
    }

    /// Ends a dial that has not been answered so far.
    mutating func end() { unanswered -= 1 }

    mutating func noteAnswer(after time: Duration, at now: Instant) {
        if time < Self.systemRepeat { roundTrip = time }
        silentSince = unanswered > 0 ? now : nil
    }

    /// For how long a request that wants a connection since `start` has seen no dial answered.
    func silence(since start: Instant, at now: Instant) -> Duration {
        now - max(start, silentSince ?? now)
    }

    /// When to dial anew, which doubles with the silence; `nil` to leave that to the system.
    func patience(after silence: Duration) -> Duration? {
        guard let roundTrip else { return nil }
        let time: Duration = Self.leastPatience + roundTrip * 4 + silence
        return time < Self.systemRepeat ? time : nil
    }
}
