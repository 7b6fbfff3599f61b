// SPDX-License-Identifier: Apache-2.0

/// Hears of each request to an application when it has ended.
package final class RequestMonitor: Sendable {
    package init() {}

    /// Runs on an HTTP thread or on the node's, and must not block.
    func note(_ record: RequestRecord) {}
}
