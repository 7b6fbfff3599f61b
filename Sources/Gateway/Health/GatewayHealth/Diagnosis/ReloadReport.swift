// SPDX-License-Identifier: Apache-2.0

package import Counting
package import Findings
import Synchronization

/// Keeps the node's `ReloadState` for the self-check, and shows it as gauges.
package final class ReloadReport: Sendable {
    private static let metrics: [Metric<ReloadState>] = [
        .gauge("reload_failed", "1 if a setting or certificate was not loaded.") {
            $0.failure == nil ? 0 : 1
        },
        .gauge(
            "reload_refused_guard",
            "1 if a failed reload left a site's new access rule inactive."
        ) {
            $0.lacksGuard ? 1 : 0
        },
        .gauge("reload_needs_restart", "1 if a changed setting needs a restart.") {
            $0.needsRestart ? 1 : 0
        },
    ]

    private let latest = Mutex(ReloadState())

    package init() {}

    package var state: ReloadState {
        get { latest.withLock(\.self) }
        set { latest.withLock { $0 = newValue } }
    }

    package var readings: Readings { Readings(Self.metrics, of: state) }
}
