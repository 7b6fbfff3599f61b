// SPDX-License-Identifier: Apache-2.0

import Journal
import Memberlist
import Messaging
import TextForms

/// Where a node that starts gets its keys.
enum KeySource: Equatable {
    /// The keyring file, as it is.
    case keyring
    /// The setting `key`, or an invitation in `join`; a keyring is made from it.
    case given([UInt8])
    /// The `UserKey`, or else a new key; a keyring is made from it.
    case generated

    /// Members that an error names.
    private static let shownMembers: Int = 3

    /// Refuses a start that would ignore a new key, or leave the node's cluster for a new one.
    ///
    /// The journal must not be open yet.
    init(_ configuration: Configuration) throws(StartFailure) {
        if !configuration.keyring.isEmpty {
            self = try Self.choice(beside: configuration.keyring, configuration)
        } else if let key = configuration.givenKey {
            self = .given(key)
        } else {
            try Self.refuseSplit(of: configuration)
            self = .generated
        }
    }

    private static func choice(beside keyring: [[UInt8]], _ configuration: Configuration)
        throws(StartFailure) -> KeySource
    {
        guard let key = configuration.givenKey, !keyring.contains(key),
            let path = configuration.keyringPath, FormerKeys(of: path).lack(key)
        else { return .keyring }
        // A node that has always been alone loses nothing with its key.
        if let directory = configuration.dataDirectory, configuration.hasDefaultKeyring,
            !JournalOwner.cluster(in: directory).hasHadMembers
        {
            return .given(key)
        }
        throw configuration.refusalOfNewKey
    }

    /// Members without a keyring are from a cluster that had no key, or from a restored backup.
    private static func refuseSplit(of configuration: Configuration) throws(StartFailure) {
        guard let directory = configuration.dataDirectory else { return }
        // In open gossip, only other pingd nodes need the same key.
        let isOpen: Bool = !configuration.nodeSettings.verifyOutgoing
        let names: [String] = JournalOwner.cluster(in: directory).members.filter { _, member in
            let isExpected: Bool =
                switch Member.State(rawValue: member.state) {
                case .left: MemberEnding.isStop(leavingWith: member.metadata)
                case .alive, .suspect, .dead: true
                case nil: false
                }
            return isExpected && (!isOpen || LaneCapability(metadata: member.metadata) != nil)
        }.keys.sorted()
        guard !names.isEmpty else { return }
        let shown: String = names.prefix(shownMembers).map(\.quoted).joined(separator: ", ")
        throw .configuration(
            "the journal remembers other members (\(shown)), but this node has no key, and a new "
                + "one would split the cluster",
            nextStep: "if the cluster has a key, set PINGD_JOIN to the line of pingctl invite. If "
                + "not, set PINGD_KEY on every host to one key of pingctl keys generate, add "
                + "--gossip-insecure if there are Go or Serf members, and restart all nodes "
                + "together"
        )
    }
}

/// The keys that the settings name.
extension Configuration {
    /// The setting `key`, or the key of an invitation in `join`.
    var givenKey: [UInt8]? { key ?? joinList.key }

    /// The keys that the settings give, the primary first; empty if the node must make one.
    ///
    /// A keyring file beats the key, so that a rotated key stays after a restart.
    var keys: [[UInt8]] { keyring.isEmpty ? givenKey.map { [$0] } ?? [] : keyring }

    /// The file where changed keys are kept; `nil` without `--keyring` and a data directory.
    var keyringPath: String? { given["keyring"]?.text ?? defaultKeyring }
    var hasDefaultKeyring: Bool { keyringPath == defaultKeyring }

    var hasKeyringInDataDirectory: Bool {
        guard let keyringPath, let dataDirectory else { return false }
        return keyringPath.split(separator: "/").dropLast()
            == dataDirectory.split(separator: "/")[...]
    }

    /// The keyring file if it does not exist yet, and is to be made with the key.
    var newKeyring: String? { keyringPath.flatMap { KeyringFile.exists($0) ? nil : $0 } }

    /// `nil` for an observer without a key, which reads a cluster that has none.
    func keySource() throws(StartFailure) -> KeySource? {
        isObserver && keys.isEmpty ? nil : try KeySource(self)
    }

    /// Reads the keyring, once the other settings are known.
    mutating func prepareKeys() throws(StartFailure) {
        if let key, let invited = joinList.key, key != invited {
            throw refusal(
                of: ["key"],
                "the invitation in join has another key",
                nextStep: "remove one of them"
            )
        }
        guard let path = keyringPath else { return }
        do throws(SettingError) {
            if KeyringFile.exists(path) {
                keyring = try KeyringFile.read(path: path)
            } else if givenKey == nil, !hasDefaultKeyring {
                throw SettingError(
                    "\(path) does not exist, and no key is set to make it from",
                    nextStep: "set key or PINGD_KEY, or correct the path",
                    ofTarget: true
                )
            }
        } catch {
            throw StartFailure(error, at: given.origin(of: ["keyring", "data-dir"]))
        }
    }

    /// The keyring would win, so the operator would take a leaked key for replaced.
    var refusalOfNewKey: StartFailure {
        refusal(
            of: ["key", "join"],
            "the keyring \(keyringPath ?? "") has never had this key",
            nextStep: "to change the key of the cluster, remove the setting and run pingctl keys "
                + "rotate; to use this key, stop the node and delete the keyring",
            ofTarget: true
        )
    }
}
