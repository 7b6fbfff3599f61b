// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import GatewayRequests
import Glibc
import Journal
import Memberlist
import Reactor
import Terminal
import TextForms

/// What `--check-config` tries on this machine, to find what a start would find.
///
/// Nothing is created, locked or sent. A node that runs with the same settings is no obstacle.
enum StartCheck {
    /// - `isInUnit`: whether this is a step of a unit that keeps the former process's listeners.
    /// - Returns: a sentence for each address that a running node has.
    static func run(_ configuration: Configuration, isInUnit: Bool) throws(StartFailure) -> [String]
    {
        var remarks: [String] = []
        func isOwn(_ address: AddressText) -> Bool {
            if let node = RunningNode(on: address.port) {
                remarks.append("\(node) has \(address) now.")
                return true
            }
            // The unit's user cannot see whether systemd has the port, and the start will tell.
            guard isInUnit, ListenCheck.failure(address) == EADDRINUSE else { return false }
            remarks.append("\(address) is in use; systemd may be keeping it for this node.")
            return true
        }
        let bind = configuration.bind
        // The port by which a running pingd with these settings is found; 0 if there is no such.
        let port: UInt16 =
            switch configuration.http {
            case _ where !configuration.isObserver: bind.port
            case .tcp(let address): address.port
            default: 0
            }
        let node = RunningNode(on: port)
        if !configuration.isObserver {
            if let node {
                remarks.append("\(node) has \(bind) now.")
            } else {
                try checkGossip(bind)
            }
        }
        for (role, listener) in configuration.listeners {
            if case .tcp(let address) = listener, isOwn(address) { continue }
            try ListenCheck.check(listener, of: role)
        }
        if configuration.dnsAddress.map(isOwn) != true { try configuration.checkDNS() }
        try configuration.checkForwards { isOwn(AddressText($0)) }
        if let directory = configuration.dataDirectory {
            do throws(JournalError) {
                try checkDirectory(directory)
                // The node with these settings would have the port, too.
                if node == nil, port != 0 { try checkLock(directory) }
                // A unit's start reads the pages next; doing so twice would prolong each restart.
                try JournalCheck.run(in: directory, readsPages: !isInUnit)
            } catch {
                throw StartFailure(error)
            }
        }
        try checkKeys(configuration)
        if let problem = configuration.certificateProblems.first {
            throw .configuration(quoting: "\(problem) (--public-cert)")
        }
        try AccessLogFile.check(configuration.accessLog)
        return remarks
    }

    private static func checkKeys(_ configuration: Configuration) throws(StartFailure) {
        if try configuration.keySource() == .generated {
            do { _ = try configuration.userKey?.existing() } catch {
                throw .configuration(quoting: error.sentence)
            }
        }
        // The start makes the data directory, which has been checked.
        if let path = configuration.newKeyring, !configuration.hasKeyringInDataDirectory,
            let code = ListenCheck.failureOfFolder(path)
        {
            let error = SettingError(.unwritable(path, errno: code), ofTarget: true)
            throw .configuration(quoting: "\(error.sentence) (--keyring)")
        }
    }

    private static func checkGossip(_ address: AddressText) throws(StartFailure) {
        for kind in [SOCK_DGRAM, SOCK_STREAM] {
            switch ListenCheck.failure(address, kind) {
            case EADDRINUSE: throw StartFailure(NodeStartError.addressInUse("\(address)"))
            case EACCES, EPERM: throw StartFailure(NodeStartError.permissionDenied("\(address)"))
            case EADDRNOTAVAIL:
                throw StartFailure(NodeStartError.addressNotAvailable("\(address)"))
            default: continue
            }
        }
    }

    /// Checks whether the journal's files can be made or changed.
    private static func checkDirectory(_ path: String) throws(JournalError) {
        var status = stat()
        var folder = path
        if stat(path, &status) != 0 {
            guard errno == ENOENT else { throw .directory(path, .last) }
            // The start makes the directory, but none above it.
            while folder.count > 1, folder.hasSuffix("/") { folder.removeLast() }
            folder = folder.lastIndex(of: "/").map { String(folder[...$0]) } ?? "."
        } else if status.st_mode & S_IFMT != S_IFDIR {
            throw .directory(path, Errno(code: ENOTDIR))
        }
        guard access(folder, W_OK | X_OK) == 0 else { throw .directory(path, .last) }
        for file in ["journal.lock", "journal.sqlite"].map({ "\(path)/\($0)" })
        where access(file, R_OK | W_OK) != 0 && errno != ENOENT {
            throw .cannotOpen(file: file, "\(Errno.last)")
        }
    }

    /// Looks for the lock of a running node in `/proc/locks` (proc(5)).
    private static func checkLock(_ directory: String) throws(JournalError) {
        var status = stat()
        guard stat(directory + "/journal.lock", &status) == 0 else { return }
        for line in RunningNode.lines("/proc/locks") where line.count > 5 && line[1] == "FLOCK" {
            guard line[5].hasSuffix(":\(status.st_ino)") else { continue }
            throw .inUse(directory: directory, process: Int32(line[4]))
        }
    }
}

/// Another process that runs this program, or systemd, which listens for it (pingd.socket).
struct RunningNode: CustomStringConvertible {
    /// A line of `/proc/net/tcp` takes 150 bytes.
    private static let limitBytes = 64 << 20

    /// The beginning of a sentence, like `Process 123 (pingd)`.
    let description: String

    /// Finds the process that has `port`; `nil` if another program has it, or none.
    init?(on port: UInt16) {
        let owners = port == 0 ? [:] : Self.sockets(on: port)
        guard !owners.isEmpty else { return nil }
        let own = Self.program(getpid())
        let all: [(process: Int32, program: String)] = (Self.names(in: "/proc") ?? [])
            .compactMap { Int32($0) }.filter { $0 != getpid() }.map { ($0, Self.program($0)) }
        // systemd has copies of a running node's sockets, so it comes last.
        for (process, program) in all.filter({ $1 == own }) + all.filter({ $1 == "systemd" }) {
            if let sockets = Self.sockets(of: process) {
                guard sockets.contains(where: { owners[$0] != nil }) else { continue }
                description = "Process \(process) (\(program))"
                return
            }
            // This user may not list another user's sockets, so only their owner is compared.
            var status = stat()
            if program == own, stat("/proc/\(process)", &status) == 0,
                owners.values.contains("\(status.st_uid)")
            {
                description = "Another user's \(program)"
                return
            }
        }
        return nil
    }

    private static func program(_ process: Int32) -> String {
        lines("/proc/\(process)/comm").first?.joined(separator: " ") ?? ""
    }

    /// The names of the process's open files and sockets; `nil` if this user may not list them.
    private static func sockets(of process: Int32) -> [String]? {
        let folder = "/proc/\(process)/fd"
        return names(in: folder)?.compactMap { descriptor in
            try? FileManager.default.destinationOfSymbolicLink(atPath: "\(folder)/\(descriptor)")
        }
    }

    /// The sockets that are bound to `port` and have no peer: the user of each, by its name in
    /// `/proc/PROCESS/fd`.
    private static func sockets(on port: UInt16) -> [String: String] {
        let ending = ":" + port.hexadecimal(digits: 4).uppercased()
        var users: [String: String] = [:]
        for table in ["tcp", "tcp6", "udp", "udp6"] {
            for line in lines("/proc/net/\(table)", with: ending) where line.count > 9 {
                guard line[1].hasSuffix(ending), line[2].hasSuffix(":0000") else { continue }
                users["socket:[\(line[9])]"] = String(line[7])
            }
        }
        return users
    }

    /// The words of each line; none if the file cannot be read.
    static func lines(_ path: String) -> [[Substring]] {
        let bytes = (try? InputFile.read(path, limitBytes: limitBytes)) ?? []
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
            .map { $0.split(separator: " ") }
    }

    /// The words of each line that contains `part`.
    ///
    /// Only these lines are made text: a busy machine has 100,000 connections in its tables.
    private static func lines(_ path: String, with part: String) -> [[Substring]] {
        // strstr(3) needs the zero.
        let text = ((try? InputFile.read(path, limitBytes: limitBytes)) ?? []) + [0]
        return text.withUnsafeBytes { bytes in
            guard let base = bytes.baseAddress?.assumingMemoryBound(to: CChar.self) else {
                return []
            }
            var lines: [[Substring]] = []
            var end = 0
            while let found = strstr(base + end, part) {
                let place = UnsafePointer(found) - base
                let start = bytes[end..<place].lastIndex(of: UInt8(ascii: "\n")) ?? end
                end = bytes[place...].firstIndex(of: UInt8(ascii: "\n")) ?? bytes.count
                let line = String(decoding: bytes[start..<end], as: UTF8.self)
                lines.append(line.split { $0 == " " || $0 == "\n" })
            }
            return lines
        }
    }

    private static func names(in folder: String) -> [String]? {
        try? FileManager.default.contentsOfDirectory(atPath: folder)
    }
}
