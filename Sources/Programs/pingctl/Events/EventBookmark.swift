// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayAPI
import Glibc
import JSONText
import Terminal
import TextForms

/// The last event that a command has dealt with, in a small file that outlives this process.
final class EventBookmark {
    private struct Content: Decodable {
        /// The URL of the node that has numbered the events.
        var node: String
        var last: UInt64
    }

    /// More than any file that this type writes.
    private static let limitBytes = 64 << 10

    /// `nil` before the first event.
    private(set) var last: UInt64?
    private let path: String
    private let node: NodeURL
    /// Holds the lock until it is closed; the kernel closes it when the process ends.
    private let lock: Int32

    /// Reads the file, if there is one, and locks it for this process.
    ///
    /// A file that was not written here is refused, so that `save` replaces nobody else's.
    init(path: String, node: NodeURL) throws(PingctlError) {
        // Found before anything is read: a pipe would be waited for.
        let target = try DraftFile.target(of: path)
        self.path = path
        self.node = node
        // The file itself is replaced with each event, so it cannot carry the lock.
        lock = open(target + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw .unwritableFile(path: target + ".lock", errno: errno) }
        while flock(lock, LOCK_EX | LOCK_NB) != 0 {
            guard errno == EINTR else { throw .bookmarkInUse(path: path) }
        }
        last = try Self.read(path, of: node)
    }

    deinit { if lock >= 0 { close(lock) } }

    private static func read(_ path: String, of node: NodeURL) throws(PingctlError) -> UInt64? {
        let bytes: [UInt8]
        do throws(PingctlError) {
            bytes = try InputFile.named(path, limitBytes: limitBytes)
        } catch {
            switch error {
            case .unreadableFile(_, ENOENT): return nil
            case .fileTooLarge: throw .foreignBookmark(path: path)
            default: throw error
            }
        }
        // Such as mktemp makes it: there is nothing to lose.
        if bytes.isEmpty { return nil }
        guard let content = try? JSONDecoder().decode(Content.self, from: Data(bytes)) else {
            throw .foreignBookmark(path: path)
        }
        guard content.node == "\(node)" else {
            throw .bookmarkOfAnother(path: path, node: content.node)
        }
        return content.last
    }

    /// Replaces the file, whole and on the disk, unless it has this number already.
    func save(_ number: UInt64) throws(PingctlError) {
        guard number != last else { return }
        let json = JSONWriter.object { json in
            json.member("node", "\(node)")
            json.member("last", number)
        }
        let draft = try DraftFile(path: path)
        try draft.write(json + [0x0A])
        try draft.finish()
        last = number
    }
}

extension EventBookmark {
    /// Returns the usual place of a file for what `words` tell apart, and makes its folders.
    ///
    /// It lies below `$XDG_STATE_HOME` (XDG base directory specification, which ignores relative
    /// paths). `label` lets a person recognise it.
    static func usualPath(
        label: String,
        words: [String],
        environment: [String: String]
    ) throws(PingctlError) -> String {
        let given = environment["XDG_STATE_HOME", default: ""]
        let home = environment["HOME", default: ""]
        let folder: String
        if given.hasPrefix("/") {
            folder = given + "/pingctl/events/"
        } else if home.hasPrefix("/") {
            folder = home + "/.local/state/pingctl/events/"
        } else {
            throw .noBookmark
        }
        for index in folder.indices.dropFirst() where folder[index] == "/" {
            // Fails for folders that exist. Other failures show when a file is opened.
            _ = mkdir(String(folder[..<index]), 0o700)
        }
        let name = String(label.filter { NodeContext.isName(String($0)) }.prefix(64))
        var hash = FNVHash()
        for word in words { hash.add(terminated: word) }
        return folder + name + "-" + String(hash.value, radix: 16) + ".json"
    }
}
