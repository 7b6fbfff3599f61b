// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import Glibc
import JSONText
import Terminal

/// The key that all nodes of one user on one machine share, unless they are given another.
struct UserKey: Sendable {
    let path: String
    private let folder: String

    /// `nil` for a service with a state directory, and for a user without a home of their own.
    init?(_ environment: [String: String]) {
        guard environment[GivenSettings.stateVariable] == nil else { return nil }
        if let state = environment["XDG_STATE_HOME"], state.hasPrefix("/") {
            folder = state + "/pingd"
        } else if let home = environment["HOME"], home.hasPrefix("/"), Self.isOwn(home) {
            folder = home + "/.local/state/pingd"
        } else {
            return nil
        }
        path = folder + "/key"
    }

    /// Reads the key, which the first node makes; `nil` if the file cannot be made.
    func load() throws(SettingError) -> [UInt8]? {
        if !KeyringFile.exists(path) {
            try? FileManager.default.createDirectory(
                atPath: folder,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
            // If two nodes start at once, both read the key of the one that was first.
            try? OutputFile.create(
                path,
                with: Array((Base64.encode(KeyringText.generated()) + "\n").utf8)
            )
        }
        return try existing()
    }

    /// `nil` also for a file that another user has put there.
    func existing() throws(SettingError) -> [UInt8]? {
        Self.isOwn(path) ? try KeyringFile.read(path: path)[0] : nil
    }

    private static func isOwn(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_uid == geteuid()
    }
}
