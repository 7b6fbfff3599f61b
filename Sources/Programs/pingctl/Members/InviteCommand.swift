// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import Reactor
import Terminal
import TextForms
import WireSecurity

/// `pingctl invite`: reads the key from the file that `GET /keys` names; the API never returns one.
struct InviteCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "invite",
        abstract: "Prints an invitation that lets another host join the cluster.",
        discussion: """
            The invitation is one line with the cluster's key and the node's gossip address, so \
            treat it like a password. It is valid until you run pingctl keys rotate. On the new \
            host, pass it to pingctl join -, or set PINGD_JOIN to it.

            pingctl reads the key from the node's keyring, so run it on the node's machine, as \
            root or as the user that runs pingd.

            EXAMPLES
              (umask 077; pingctl invite > invitation)
            """
    )

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let node: NodeClient = try connection.client(environment: session.environment)
        let ring: KeysBody = try node.ask("/keys", for: KeysBody.self).body
        let address: String = try node.ask("/self", for: SelfBody.self).body.address
        guard let file = ring.file else { throw .keyInNoFile }
        let saved: [UInt8] = try InputFile.named(file, limitBytes: KeyringText.limitBytes)
        let keys: [[UInt8]] = (try? KeyringText.keys(saved, in: file)) ?? []
        // A node on another machine names a file of that machine.
        guard let key = keys.first(where: { KeyID.of($0) == ring.keys.first?.id }) else {
            throw .keyInNoFile
        }
        session.console.write(Invitation(key: key, address: address).text + "\n")
        let host: Substring = HostPort(authority: address).host.trimmed { $0 == "[" || $0 == "]" }
        if SocketAddress(literal: String(host), port: 0)?.isLoopback == true {
            session.console.complain(
                "no other host reaches \(address); to add one, restart pingd without that --bind"
            )
        }
        return .done
    }
}
