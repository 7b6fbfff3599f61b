// SPDX-License-Identifier: Apache-2.0

/// The loops that wait, and that the present turn of this thread's loop has given jobs to.
///
/// To wake a thread costs the system more than most jobs take. A loop that is woken for each job
/// also handles them one by one, with a write to its sockets for each. So the loops are woken
/// together: when the turn ends, or after some jobs.
final class LateWakes {
    /// Jobs after which the loops are woken before the turn ends, so that the work of several
    /// threads overlaps.
    private static let jobLimit = 16
    /// From this size on, a job takes longer than to wake a thread, and should not wait.
    private static let largeJobBytes = 16 << 10

    private var sleepers: [LoopRemote] = []
    private var jobs = 0

    /// Wakes a loop that has a new job which moves this many bytes, now or with others.
    static func wake(_ remote: LoopRemote, toMove bytes: Int) {
        guard bytes < largeJobBytes, let loop = EventLoop.current, loop.gathersWakes else {
            return remote.wakeIfWaiting()
        }
        loop.wakes.add(remote)
    }

    /// Notes that a loop has a new job, and waits.
    private func add(_ remote: LoopRemote) {
        if !sleepers.contains(where: { $0 === remote }) { sleepers.append(remote) }
        jobs += 1
        if jobs >= Self.jobLimit { wake() }
    }

    func wake() {
        guard jobs > 0 else { return }
        jobs = 0
        for remote in sleepers { remote.wakeIfWaiting() }
        sleepers.removeAll(keepingCapacity: true)
    }
}
