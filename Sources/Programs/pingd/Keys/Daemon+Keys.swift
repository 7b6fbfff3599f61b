// SPDX-License-Identifier: Apache-2.0

import Logging
import Terminal

/// Gets the keys of a node at its start.
extension Daemon {
    /// Returns the keys, the primary first, and makes the keyring if it does not exist.
    func loadKeys(from source: KeySource) throws(StartFailure) -> [[UInt8]] {
        let key: [UInt8]
        switch source {
        case .keyring:
            noteKeyring()
            return configuration.keyring
        case .given(let given): key = given
        case .generated: key = try generatedKey()
        }
        guard let path = configuration.keyringPath else { return [key] }
        do throws(SettingError) {
            try KeyringFile.write([key], path: path)
            FormerKeys(of: path, isNew: true).add([key])
            logger.notice("the keyring was created", metadata: ["file": "\(path)"])
        } catch {
            // A full disk must not keep a node from serving, unless another key would come back.
            guard configuration.given["keyring"] == nil, configuration.keyring.isEmpty else {
                throw .configuration(quoting: "\(error.sentence) (--keyring)")
            }
            // The next start may then have another key.
            logger.warning("the key is not saved", metadata: ["reason": "\(error.sentence)"])
        }
        return [key]
    }

    /// The absolute path of the file that has the node's keys.
    @Sendable func keyFile() -> String? {
        let own: String? = configuration.givenKey == nil ? configuration.userKey?.path : nil
        return (keyringStore.path ?? own).flatMap(InputFile.resolved)
    }

    private func noteKeyring() {
        guard let path = configuration.keyringPath else { return }
        let given: [[UInt8]] = configuration.givenKey.map { [$0] } ?? []
        FormerKeys(of: path).add(configuration.keyring + given)
        if !given.allSatisfy(configuration.keyring.contains) {
            logger.notice("the key is ignored, because the keyring file has another one")
        }
    }

    private func generatedKey() throws(StartFailure) -> [UInt8] {
        do {
            if let key = try configuration.userKey?.load() { return key }
        } catch {
            throw .configuration(quoting: error.sentence)
        }
        if configuration.keyringPath == nil {
            logger.warning(
                "no key file can be written, so no other node can join this one",
                metadata: ["advice": "set --data-dir, or PINGD_KEY"]
            )
        }
        return KeyringText.generated()
    }
}
