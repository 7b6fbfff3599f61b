// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import Glibc
import ServiceRouting
import TextForms

/// Reads what a token or a user may do.
extension Grant {
    /// Reads `read,send`, `service=a,b`, `queue=orders`, `event=chat.*` or `read deploy=shop`.
    init(_ text: String) throws(SettingError) {
        let parts: [String] = text.parts(separatedBy: "=", atMost: 2)
        if parts.count == 2, parts[0] == "service" {
            self.init(services: try Self.services(in: parts[1]))
        } else if parts.count == 2, parts[0] == "queue" {
            self.init(queues: try Self.queues(in: parts[1]))
        } else if parts.count == 2, parts[0] == "event" {
            let patterns: [EventPattern?] = parts[1].parts(separatedBy: ",").map {
                .init($0.trimmed)
            }
            guard !patterns.contains(nil) else {
                throw SettingError("no event matches", nextStep: "write \(EventPattern.rule)")
            }
            self.init(events: Set(patterns.compactMap(\.self)))
        } else if parts.count == 2, parts[0].hasSuffix("deploy") {
            let others: String = parts[0].dropLast("deploy".count).trimmed
            self.init(
                others.isEmpty ? [] : try Self.permissions(in: others),
                deployed: try Self.services(in: parts[1])
            )
        } else {
            self.init(try Self.permissions(in: text))
        }
    }

    private static func permissions(in text: String) throws(SettingError) -> Set<Permission> {
        if let permissions = try? Permission.read(text.parts(separatedBy: ",").map(\.trimmed)) {
            return permissions
        }
        let step: String =
            ["queue", "service", "event"].first { text.contains($0) }
            .map { "to limit a client to \($0)s, write only \($0)=NAME,NAME" }
            ?? "choose from read,send,operate, and write a comment on its own line"
        throw SettingError("the permissions are unknown", nextStep: step)
    }

    private static func services(in text: String) throws(SettingError) -> Set<String> {
        let names: [String?] = text.parts(separatedBy: ",").map { ServiceName($0.trimmed)?.text }
        guard !names.contains(nil) else {
            throw SettingError(
                "a service's name is not valid",
                nextStep: "after service= or deploy=, write only NAME,NAME"
            )
        }
        return Set(names.compactMap(\.self))
    }

    private static func queues(in text: String) throws(SettingError) -> Set<String> {
        let names = Set<String>(text.parts(separatedBy: ",").map(\.trimmed))
        guard names.allSatisfy(QueueName.isValid) else {
            throw SettingError(
                "a queue's name is not valid",
                nextStep: "after queue=, write only NAME,NAME"
            )
        }
        return names
    }
}

/// Reads `--http-user`.
enum UserGrantText {
    /// A variable is like `shop=read,send,ci=deploy=shop`.
    static let kind: SettingKind<[UInt32: Grant]> = .map(
        "user=permissions",
        like: "www-data=read",
        commas: .before { $0.contains("=") && !$0.part(before: "=").contains(" ") },
        keys: .init { $0.trimmed },
        grants
    )
    /// Room for a user's entry in the system's database.
    private static let entryBytes: Int = 16_384

    /// The items of one user are one list, as in `shop: [read, send]` of the file.
    private static func grants(_ node: SettingNode) throws(SettingError) -> [UInt32: Grant] {
        var lists: [UInt32: [String]] = [:]
        var grants: [UInt32: Grant] = [:]
        _ = try node.pairs { user, text throws(SettingError) in
            guard !text.isEmpty else {
                throw SettingError("\(user.quoted) has no permissions", nextStep: "give read,send")
            }
            let id: UInt32 = try id(of: user)
            lists[id, default: []].append(text)
            grants[id] = try Grant(lists[id, default: []].joined(separator: ","))
        }
        return grants
    }

    private static func id(of name: String) throws(SettingError) -> UInt32 {
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        var room = [CChar](repeating: 0, count: entryBytes)
        getpwnam_r(name, &entry, &room, room.count, &found)
        guard let id = found == nil ? UInt32(name) : entry.pw_uid else {
            throw SettingError(
                "this machine has no user \(name.quoted)",
                nextStep: "write a name of getent passwd, or a user id"
            )
        }
        return id
    }
}
