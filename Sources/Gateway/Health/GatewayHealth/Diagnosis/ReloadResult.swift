// SPDX-License-Identifier: Apache-2.0

package import Counting
import Synchronization

/// Whether the node's files are not what it runs with, as after a failed reload.
package final class ReloadResult: Sendable {
    private static let metrics: [Metric<Bool>] = [
        .gauge(
            "reload_failed",
            "1 if a setting or certificate was not loaded.",
            named: .reloadFailed
        ) {
            $0 ? 1 : 0
        }
    ]

    private let hasFailed = Atomic<Bool>(false)

    package init() {}

    package func note(isReloaded: Bool) { hasFailed.store(!isReloaded, ordering: .relaxed) }

    package var readings: Readings {
        Readings(Self.metrics, of: hasFailed.load(ordering: .relaxed))
    }
}

extension CountName {
    static let reloadFailed: Self = "reload-failed"
}
