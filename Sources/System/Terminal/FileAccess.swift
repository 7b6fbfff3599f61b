// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// Who may use a file, besides its owner and root.
///
/// pingd rejects a file with a secret unless it `isPrivate`.
package struct FileAccess: Equatable, Sendable {
    /// The rights of chmod(2).
    ///
    /// If the file has an access control list, the group's bits limit what the list grants to users
    /// and groups by name (acl(5)).
    private let mode: mode_t
    /// Whether an access control list grants a right to a user other than the one of this process.
    ///
    /// Only looked up if the mode alone does not answer `isPrivate`.
    private let isSharedByName: Bool

    /// Whether the file is for its owner, its group and this process alone.
    ///
    /// Service managers hand out secrets in such files: systemd names the service's user in an
    /// access control list, and Kubernetes gives the file to a group of the container (`fsGroup`).
    package var isPrivate: Bool { mode & 0o007 == 0 && !isSharedByName }

    /// `nil` if the system does not tell; `errno` says why.
    init?(_ descriptor: Int32) {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return nil }
        mode = status.st_mode
        let known: Set = [0, status.st_uid, geteuid()]
        isSharedByName =
            mode & 0o070 != 0 && mode & 0o007 == 0
            && Self.namedUsers(descriptor).contains { !known.contains($0) }
    }

    /// The users to whom the access control list grants a right.
    private static func namedUsers(_ descriptor: Int32) -> [uid_t] {
        // The kernel's form is a version of 4 bytes, and for each entry its tag and rights of 2
        // bytes each and an id of 4 bytes, all little-endian.
        var list = [UInt8](repeating: 0, count: 65_536)
        let count = fgetxattr(descriptor, "system.posix_acl_access", &list, list.count)
        return stride(from: 4, to: max(4, count), by: 8).compactMap { start -> uid_t? in
            let isUser = list[start] == 0x02 && list[start + 1] == 0
            guard isUser, list[start + 2] != 0 else { return nil }
            return list[start + 4..<start + 8].reversed().reduce(0) { $0 << 8 | uid_t($1) }
        }
    }
}

/// What a file has beside its mode and its content (xattr(7)).
package enum ExtendedAttributes {
    /// The most that Linux allows for the list of names, and for a value.
    private static let limitBytes = 65_536
    /// The others describe the former content, such as its signature.
    private static let kept = ["user.", "system.posix_acl_access", "security.selinux"]

    /// Gives a new file the attributes of the one that it will replace, as far as that is allowed.
    package static func copy(from path: String, to descriptor: Int32) {
        var names = [CChar](repeating: 0, count: limitBytes)
        var value = [UInt8](repeating: 0, count: limitBytes)
        let length = listxattr(path, &names, limitBytes)
        for bytes in names.prefix(max(0, length)).split(separator: 0) {
            let name = String(decoding: bytes.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            guard kept.contains(where: name.hasPrefix) else { continue }
            let count = getxattr(path, name, &value, limitBytes)
            if count >= 0 { _ = fsetxattr(descriptor, name, value, count, 0) }
        }
    }
}
