// SPDX-License-Identifier: Apache-2.0

package import MemberTraits
package import Memberlist
import Serf

/// Tells the programs of members apart, and says what a change from this node leaves undone there.
extension Member {
    package var program: MemberProgram {
        MemberProgram(
            tags: Tags.exact(metadata),
            isPingd: Member.isPingd(metadata) || MemberMetadata(metadata)?.http != nil
        )
    }
}

extension MemberSnapshot {
    /// Whether the members are Consul's LAN pool.
    ///
    /// Its servers form a second pool, which pingd cannot join
    /// (docs/internals/serf-protocol.md §22.1).
    private var isConsul: Bool {
        members.contains { if case .consul = $0.program { true } else { false } }
    }

    /// What a change of all members' keys does not change, a sentence each; `nil` for nothing.
    var undoneByKeyChange: [String]? {
        guard isConsul else { return nil }
        return [
            "This reaches only Consul's LAN pool. The WAN pool of its servers, and other data "
                + "centers, keep their keys; consul keyring changes all of them."
        ]
    }

    /// Where a member stays after it is forgotten here, a sentence each; `nil` for nowhere.
    ///
    /// An observer sends nothing, so agents keep the member.
    package func undoneByForgetting(_ name: String, atObserver: Bool = false) -> [String]? {
        guard let member = member(named: name) else { return nil }
        if atObserver {
            let command: String? = members.lazy.compactMap { $0.program.removal(of: name) }.first
            return command.map { ["The cluster's agents keep \(name); \($0) removes it there."] }
        }
        let server = MemberProgram.consul(isServer: true)
        guard member.program == server || member.address.isEmpty && isConsul,
            let command = server.removal(of: name)
        else { return nil }
        let subject: String = member.address.isEmpty ? "If \(name) was a server, it" : "The server"
        // Consul refuses that command for a member which its LAN pool has forgotten.
        return ["\(subject) stays in Consul's WAN pool. For both pools, run \(command) instead."]
    }
}
