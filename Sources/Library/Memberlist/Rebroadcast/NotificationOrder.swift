// SPDX-License-Identifier: Apache-2.0

import Logging
import Membership
import Wire

/// Warns if this node's name delays the notifications of Alertmanagers (protocol §22.3).
///
/// Before it notifies, an Alertmanager waits for each member whose name sorts before its own.
final class NotificationOrder {
    private unowned let node: NodeLoop
    private var isAlertmanagerCluster: Bool = false
    private var counted = NameMap<Membership.Member>()
    private var delayed: Int = 0

    init(_ node: NodeLoop) { self.node = node }

    /// Takes the application's state of a push/pull that was merged.
    func witness(userState: [UInt8]) {
        guard !isAlertmanagerCluster, AlertmanagerFormat.isState(userState) else { return }
        isAlertmanagerCluster = true
        membersChanged()
    }

    /// Counts the Alertmanagers that wait for this node, and logs when the first one appears.
    func membersChanged() {
        guard isAlertmanagerCluster else { return }
        let own: MemberName = node.participant.name
        // Alertmanager has no metadata, unlike other pingd nodes.
        func count(_ member: Membership.Member?) -> Int {
            guard let member, member.metadata.isEmpty, own < member.name else { return 0 }
            return member.state == .alive || member.state == .suspect ? 1 : 0
        }
        let table: NameMap<Membership.Member> = node.inspect { $0.directory.byName }
        for (_, before, after) in table.changes(since: exchange(&counted, with: table)) {
            delayed += count(after) - count(before)
        }
        if delayed > 0, node.readiness.delayedAlertmanagers == 0 {
            node.logger.warning(
                "this node's name delays notifications of Alertmanager; choose one that sorts last",
                metadata: ["name": "\(own)", "delayed": "\(delayed)"]
            )
        }
        node.readiness.delayedAlertmanagers = delayed
    }
}

/// Recognises Alertmanager's bytes by their beginning (protocol §22.3).
enum AlertmanagerFormat {
    /// Alertmanager sends a longer part to every member itself.
    private static let longestBroadcast: Int = 700
    /// The key of a part: silences, or the notification log.
    private static let keys: [[UInt8]] = ["sil", "nfl"].map { [0x0A, 0x03] + Array($0.utf8) }
    /// Bytes of the longest varint for a length.
    private static let lengthBytes: Int = 5

    /// Whether a message is a part that Alertmanager expects its receivers to pass on.
    static func isBroadcast(_ payload: [UInt8]) -> Bool {
        payload.count <= longestBroadcast && isPart(payload[...])
    }

    /// Whether the application's state of a push/pull is a list of parts.
    static func isState(_ state: [UInt8]) -> Bool {
        guard state.first == 0x0A,
            let end = state.dropFirst().prefix(lengthBytes).firstIndex(where: { $0 < 0x80 })
        else { return false }
        return isPart(state[(end + 1)...])
    }

    private static func isPart(_ bytes: ArraySlice<UInt8>) -> Bool {
        keys.contains { bytes.starts(with: $0) }
    }
}
