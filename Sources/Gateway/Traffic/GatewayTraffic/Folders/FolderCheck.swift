// SPDX-License-Identifier: Apache-2.0

import Reactor
import ServiceRouting
import Synchronization

/// Checks again and again that a folder can be read, until this is released.
///
/// A deploy with two renames leaves the folder missing for a moment. So a folder that has passed
/// must fail twice, and is then checked often, since one passed check makes it healthy again.
final class FolderCheck: InstanceCheck {
    /// The time between two checks of a folder that cannot be read.
    private static let quickInterval: Duration = .milliseconds(200)

    private let task = Mutex<Task<Void, Never>?>(nil)
    /// Ends the wait for the next check.
    private let pause = Mutex(Waiter<Void>())
    /// Whether a check waits for the disk; the next ones then time out without a job of their own.
    private let isWaiting = Atomic<Bool>(false)

    /// Begins the first check; `report` runs on another thread.
    init(
        _ folder: Folder,
        _ times: CheckDefinition,
        report: @escaping @Sendable (any InstanceCheck, CheckResult) -> Void
    ) {
        let rounds: Task<Void, Never> = Task { [weak self] in
            var hasPassed: Bool = false
            while !Task.isCancelled {
                let start: ContinuousClock.Instant = .now
                let pause = Waiter<Void>()
                self?.pause.withLock { $0 = pause }
                let found: CheckResult? = await Waiter.value(within: times.timeout) {
                    self?.begin(folder, $0)
                }
                let result = found ?? .failed(.timeout, "The folder's disk does not respond.")
                let isUnreadable: Bool =
                    if case .failed(.unreadable, _) = result { true } else { false }
                if let self, !(isUnreadable && hasPassed) { report(self, result) }
                hasPassed = result == .passed(byRedirect: false)
                try? await Task.sleep(until: start + min(Self.quickInterval, times.interval))
                if !isUnreadable { _ = await pause.wait(within: start + times.interval - .now) }
            }
        }
        task.withLock { $0 = rounds }
    }

    deinit { task.withLock { $0 }?.cancel() }

    func doubt() { pause.withLock { $0 }.finish(with: ()) }

    private func begin(_ folder: Folder, _ finish: @escaping @Sendable (CheckResult) -> Void) {
        guard !isWaiting.exchange(true, ordering: .acquiringAndReleasing) else { return }
        folder.disk.run(isUrgent: true) { [weak self] in
            let result: CheckResult = folder.check()
            self?.isWaiting.store(false, ordering: .releasing)
            finish(result)
        }
    }
}
