// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FoundationEssentials
import GatewayAPI
import JSONText
import Terminal
import TextForms

/// `pingctl keys`: the gossip keyring.
struct KeysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        name: "keys",
        abstract: "Shows or changes the gossip encryption keys.",
        discussion: """
            Each member has its own keyring. A command applies to one node, or with --all to every \
            member.

            pingctl keys rotate replaces the key of the whole cluster. To do that manually, \
            install a new key on all members, then use it on all, then remove the old one from \
            all. The order matters, because members cannot read gossip that is encrypted with a \
            key they do not have.

            EXAMPLES
              pingctl keys
              pingctl keys --all
              pingctl keys rotate
              (umask 077; pingctl keys generate > new.key)
              pingctl keys install new.key --all
              pingctl keys use be45cb2605bf36be --all
              pingctl keys remove 7f8f85b2ab3a9f83 --all
            """,
        subcommands: [
            ListKeysCommand.self, RotateKeysCommand.self, GenerateKeyCommand.self,
            InstallKeyCommand.self, UseKeyCommand.self, RemoveKeyCommand.self,
        ],
        defaultSubcommand: ListKeysCommand.self
    )
}

/// `pingctl keys generate`: asks no node.
struct GenerateKeyCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "generate",
        abstract: "Generates a random key, and prints it.",
        discussion: """
            Keep the key in a file that only you can read. pingctl does not contact the node.

            EXAMPLES
              (umask 077; pingctl keys generate > new.key)
            """
    )

    @Option(help: ArgumentHelp("Key length in bits: 256, 192 or 128.", valueName: "number"))
    var bits = 256

    func validate() throws {
        guard KeyFile.sizes.contains(where: { $0 * 8 == bits }) else {
            throw ValidationError("--bits must be 256, 192 or 128")
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        session.console.write(KeyFile.generated(bytes: bits / 8) + "\n")
        return .done
    }
}

/// `pingctl keys install`: POST /keys.
struct InstallKeyCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "install",
        abstract: "Adds a key, so that the node or all members can decrypt with it.",
        discussion: """
            pingctl reads the key from a file or from standard input, because other users can see \
            the arguments of a command. The key is one line of base64, as pingctl keys generate \
            prints it.

            EXAMPLES
              pingctl keys install new.key --all
              pingctl keys install new.key
              ssh admin@web1 cat new.key | pingctl keys install -
            """
    )

    @Argument(help: ArgumentHelp("File with the key; - is standard input.", valueName: "file"))
    var file: String

    @OptionGroup(title: "All members")
    var scope: KeyScopeOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let upload = Upload.json(try KeyFile.installation(of: file))
        guard !scope.all else {
            try session.announceKeyChange(at: node)
            return try session.showChanged(node.changeAllKeys(uploading: upload, scope))
        }
        return session.showChanged(try node.ask("/keys", uploading: upload, for: KeysBody.self))
    }
}

/// `pingctl keys list`: GET /keys.
struct ListKeysCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "list",
        abstract: "Shows the ids of the keys, which do not reveal the keys.",
        discussion: """
            A node encrypts with the primary key, and decrypts with all its keys. --all shows the \
            keys of every member.

            EXAMPLES
              pingctl keys list
              pingctl keys list --all
              pingctl keys list -o ndjson
            """
    )

    @Flag(help: "Show the keys of all members, not only of this node.")
    var all = false

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard !all else { return session.showRings(try node.allKeys()) }
        session.show(try node.ask("/keys", for: KeysBody.self))
        return .done
    }
}

/// `pingctl keys remove`: DELETE /keys.
struct RemoveKeyCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "remove",
        abstract: "Removes a key from the node or from all members.",
        discussion: """
            The primary key cannot be removed. With --all, nothing is changed if a member still \
            encrypts with the key, or if the keys of a member are unknown.

            EXAMPLES
              pingctl keys remove 7f8f85b2ab3a9f83 --all
              pingctl keys remove 7f8f85b2ab3a9f83
            """
    )

    @Argument(help: ArgumentHelp("Id of the key, as shown by keys list.", valueName: "id"))
    var id: String

    @OptionGroup(title: "All members")
    var scope: KeyScopeOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        guard !scope.all else {
            try session.announceKeyChange(at: node)
            return try session.showChanged(node.changeAllKeys(removing: id, isForced: scope.force))
        }
        let target = "/keys" + QueryText(["id": id]).text
        return session.showChanged(try node.ask(target, method: "DELETE", for: KeysBody.self))
    }
}

/// `pingctl keys use`: POST /keys.
struct UseKeyCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "use",
        abstract: "Sets the primary key, which the node or all members encrypt with.",
        discussion: """
            Do this only when all members have the key, because those without it cannot decrypt \
            the gossip. With --all, pingctl checks that first, and changes nothing if a member \
            does not have the key.

            EXAMPLES
              pingctl keys use be45cb2605bf36be --all
              pingctl keys use be45cb2605bf36be
            """
    )

    @Argument(help: ArgumentHelp("Id of the key, as shown by keys list.", valueName: "id"))
    var id: String

    @OptionGroup(title: "All members")
    var scope: KeyScopeOptions

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let upload = KeyFile.use(of: id)
        guard !scope.all else {
            try session.announceKeyChange(at: node)
            return try session.showChanged(node.changeAllKeys(uploading: upload, scope))
        }
        let answer = try node.ask("/keys", uploading: upload, for: KeysBody.self)
        return session.showChanged(answer)
    }
}

extension CommandContext {
    fileprivate func show(_ answer: NodeClient.DecodedReply<KeysBody>) {
        show(answer.bytes, listing: "keys") {
            console.table(
                ["ID", "PRIMARY", "BITS"],
                answer.body.keys.map { ["\($0.id)", $0.primary ? "*" : "", "\($0.bits)"] }
            )
        }
    }

    /// Shows the keys after a change, and complains if the change does not last.
    fileprivate func showChanged(_ answer: NodeClient.DecodedReply<KeysBody>) -> ExitStatus {
        show(answer)
        if !answer.body.saved {
            console.complain(
                "this lasts until the node stops: it has no file for its keys (pingd --data-dir)"
            )
        }
        return .done
    }
}

/// A gossip key in a file: one line of base64.
enum KeyFile {
    /// Bytes of keys for AES-128, AES-192 and AES-256.
    static let sizes = [16, 24, 32]
    /// More than any key: a wrong file is noticed before it is read whole.
    private static let fileLimitBytes = 4_096

    /// The body that installs the key of a file.
    ///
    /// Checked here, so that another file, perhaps with another secret, is not sent to the node.
    static func installation(of path: String) throws(PingctlError) -> [UInt8] {
        let text: String = try InputFile.text(named: path, limitBytes: fileLimitBytes).trimmed
        guard let key = Data(base64Encoded: text), sizes.contains(key.count) else {
            throw .invalidKey(path: path)
        }
        return installation(ofKey: text)
    }

    /// The body that installs a key in base64.
    static func installation(ofKey text: String) -> [UInt8] {
        JSONWriter.object { json in
            json.member("action", "install")
            json.member("key", text)
        }
    }

    /// The request that has a key of the ring encrypt.
    static func use(of id: String) -> Upload {
        .json(
            JSONWriter.object { json in
                json.member("action", "use")
                json.member("id", id)
            }
        )
    }

    /// A new key in base64.
    static func generated(bytes count: Int) -> String {
        Base64.encode(KeyringText.generated(bytes: count))
    }
}
