// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayCluster
import Reactor

/// The wait of one request or forwarded connection for a restart; it stays on their loop.
final class InstanceWait {
    private let roster: Roster
    private let loop: EventLoop
    /// The outlook before the last try.
    private var tried: RestartOutlook?
    private var waiting: (task: Task<Void, Never>, address: LoopAddress, retry: () -> Void)?

    init(_ roster: Roster, on loop: EventLoop) {
        self.roster = roster
        self.loop = loop
    }

    var isWaiting: Bool { waiting != nil }

    /// Calls `retry` in a later turn: when the outlook has changed, or at `deadline`.
    ///
    /// A new outlook may be later than the failure of the last try, so it is tried at once.
    func begin(
        after outlook: RestartOutlook,
        until deadline: Instant? = nil,
        retry: @escaping () -> Void
    ) {
        cancel()
        let isTried: Bool = exchange(&tried, with: outlook) == outlook
        let timeout: Duration? = deadline.map { $0 - loop.now }
        let address: LoopAddress = loop.admit(self)
        let task = Task { [roster] in
            if isTried { await roster.awaitNews(after: outlook, within: timeout) }
            address.post { ($0 as? InstanceWait)?.end()?() }
        }
        waiting = (task, address, retry)
    }

    func cancel() { _ = end() }

    private func end() -> (() -> Void)? {
        guard let (task, address, retry) = waiting.take() else { return nil }
        task.cancel()
        loop.dismiss(address)
        return retry
    }
}
