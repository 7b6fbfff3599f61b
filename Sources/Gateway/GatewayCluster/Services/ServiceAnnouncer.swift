// SPDX-License-Identifier: Apache-2.0

package import GatewayRequests
package import ServiceRouting

/// Tells the cluster this node's instances, for `LocalServices`.
package final class ServiceAnnouncer: Sendable {
    /// How long a completion waits for the gossip.
    package static let timeout: Duration = .seconds(1)

    private let editor: MetadataEditor

    package init(editor: MetadataEditor) { self.editor = editor }

    /// Replaces all instances in one step; calls must not overlap.
    ///
    /// `completion` runs when gossip has passed them on, or after `timeout`.
    package func announce(
        _ offers: [ServiceOffer],
        then completion: @escaping @Sendable () -> Void = {}
    ) throws(Problem) {
        try editor.change(
            timeout: Self.timeout,
            { present throws(Problem) in
                try present.replacingServices(with: ServiceTag.value(of: offers))
            },
            completion: { _, _ in completion() }
        )
    }
}
