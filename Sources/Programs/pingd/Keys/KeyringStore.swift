// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Saves the keys that clients and members change into the keyring file.
///
/// The operator writes that file too. A reload compares `saves` to learn whether the file that it
/// has read was replaced meanwhile.
final class KeyringStore: Sendable {
    private let state = Mutex<(path: String?, saves: Int)>((nil, 0))

    /// The file; `nil` if the node has started without one, and so saves no keys.
    var path: String? { state.withLock { $0.path } }

    /// How often the file was written.
    var saves: Int { state.withLock { $0.saves } }

    func use(_ path: String) { state.withLock { $0.path = path } }

    /// Writes the keys, and returns the reason of a failure.
    @Sendable func save(_ keys: [[UInt8]]) -> String? {
        guard let path else { return nil }
        do throws(SettingError) {
            try KeyringFile.write(keys, path: path)
        } catch {
            return error.sentence
        }
        FormerKeys(of: path).add(keys)
        state.withLock { $0.saves += 1 }
        return nil
    }
}
