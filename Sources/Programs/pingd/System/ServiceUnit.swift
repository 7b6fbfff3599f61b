// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Glibc
import Reactor
import Terminal
import TextForms

/// What `pingd.service` may read and write, by the properties that systemd reports for it.
struct ServiceUnit: Sendable {
    static let volumeAdvice: String =
        "for a volume, mount it at /var/lib/private/pingd, and set data-dir to /var/lib/pingd"

    private static let asked: [String] = [
        "LoadState", "ExecStart", "DynamicUser", "User", "Group", "SupplementaryGroups",
        "ProtectSystem", "ProtectHome", "PrivateTmp", "ReadWritePaths", "BindPaths",
        "BindReadOnlyPaths", "StateDirectory", "LogsDirectory", "RuntimeDirectory",
    ]
    /// The last of the ids that systemd gives out for `DynamicUser=`.
    private static let dynamicID: UInt32 = 65_519

    private let properties: [String: String]

    /// Reads the output of `systemctl show`; `nil` if there is no such unit.
    init?(shown: String) {
        let pairs: [[String]] = shown.textLines.map { $0.parts(separatedBy: "=", atMost: 2) }
        properties = Dictionary(pairs.filter { $0.count == 2 }.map { ($0[0], $0[1]) }) {
            $0 + " " + $1
        }
        guard properties["LoadState"] == "loaded" else { return nil }
    }

    static func installed() async -> ServiceUnit? {
        let command: String = "systemctl show -p \(asked.joined(separator: ",")) pingd.service"
        let outcome: ShellCommand.Outcome = await ShellCommand.run(
            command,
            variables: [:],
            within: .seconds(10),
            outputBytes: 32 << 10
        )
        return if case .exited(0, let shown) = outcome { ServiceUnit(shown: shown) } else { nil }
    }

    /// The real paths of the files of settings with which the unit starts pingd.
    var files: Set<String> {
        let all: [String] = words("ExecStart").flatMap { $0.parts(separatedBy: "=", atMost: 2) }
        let given: [String] = zip(all, all.dropFirst()).filter { $0.0 == "--config" }.map(\.1)
        let found: [String] = (try? ConfigurationFiles.files(in: given)) ?? given
        return Set(found.compactMap(InputFile.resolved))
    }

    /// The default of `data-dir` that systemd would give, if a file of these paths is the unit's.
    func variables(for paths: [String]) -> [String: String] {
        let given: [String] = (try? ConfigurationFiles.files(in: paths)) ?? []
        guard !files.isDisjoint(with: given.compactMap(InputFile.resolved)),
            let folder = words("StateDirectory").first
        else { return [:] }
        return [GivenSettings.stateVariable: "/var/lib/" + folder]
    }

    /// Returns a sentence for each path that the unit could not use; needs root.
    func obstacles(to configuration: Configuration, reading files: [String]) -> [String] {
        var written: [(path: String?, advice: String?)] = [
            (configuration.dataDirectory, Self.volumeAdvice),
            (configuration.hasKeyringInDataDirectory ? nil : configuration.newKeyring, nil),
            (configuration.accessLog.flatMap { $0.hasPrefix("/") ? $0 : nil }, nil),
        ]
        for case (_, .unix(let path)) in configuration.listeners {
            written.append((OutputFile.split(path).folder, nil))
        }
        let journal: [String] = configuration.dataDirectory.map { [$0 + "/journal.sqlite"] } ?? []
        let unreadable: [String] = Set(files + journal.filter(isOwn)).sorted().compactMap { path in
            obstacle(toReading: path).map { "pingd.service cannot read \(path); \($0)" }
        }
        let unwritable: [String] = written.compactMap { path, advice in
            guard let path, !canWrite(path) else { return nil }
            let usual: String = "use a path in \(ownFolders.joined(separator: " or "))"
            return "pingd.service cannot write to \(path); \(advice ?? usual)"
        }
        return misplacedVolumes + unreadable + unwritable
    }

    /// Returns a sentence for each folder that the unit could not serve; none prevents a start.
    func obstacles(toServing folders: [String]) -> [String] {
        Set(folders).sorted().compactMap { path in
            guard isMounted(path) || !isHidden(path) else {
                return "pingd.service cannot read \(path); the unit hides that folder, so move it "
                    + "to /srv"
            }
            guard access(path, F_OK) == 0, let advice = obstacle(toReading: path) else {
                return nil
            }
            return "pingd.service cannot read \(path); \(advice)"
        }
    }

    /// systemd cannot replace a mount point by its link.
    private var misplacedVolumes: [String] {
        guard isOn("DynamicUser") else { return [] }
        return words("StateDirectory").map { "/var/lib/" + $0 }.compactMap { path in
            guard RunningNode.lines("/proc/self/mounts").contains(where: { $0.contains(path[...]) })
            else { return nil }
            return "pingd.service cannot start while \(path) is a mount point; \(Self.volumeAdvice)"
        }
    }

    private func obstacle(toReading path: String) -> String? {
        if isOwn(path) { return obstacle(inOwnFolder: path) }
        if isMounted(path) { return nil }
        if isHidden(path) { return "the unit hides that folder, so move the file to /etc/pingd" }
        guard !asUser({ faccessat(AT_FDCWD, path, R_OK, AT_EACCESS) == 0 }) else { return nil }
        return "let a group read it and enter its folders, and add that group to the unit's "
            + "SupplementaryGroups="
    }

    /// systemd hands such a folder over with all its files, but only if the owner is wrong.
    private func obstacle(inOwnFolder path: String) -> String? {
        var (file, folder) = (stat(), stat())
        guard let own = ownFolders.first(where: { Self.lies(path, in: [$0]) }),
            stat(path, &file) == 0, stat(own, &folder) == 0, folder.st_uid != 0,
            file.st_uid != folder.st_uid, file.st_mode & S_IROTH == 0
        else { return nil }
        return "run: chown --reference=\(own)/ \(ShellWord.quoted(path))"
    }

    private func canWrite(_ path: String) -> Bool {
        if isOwn(path) || isMounted(path) || Self.lies(path, in: ["/dev"]) { return true }
        if isOn("PrivateTmp"), Self.lies(path, in: ["/tmp", "/var/tmp"]) { return true }
        let opened: [String] = words("ReadWritePaths").map { String($0.drop { $0 != "/" }) }
        guard properties["ProtectSystem"] != "strict" || Self.lies(path, in: opened) else {
            return false
        }
        let target: String = access(path, F_OK) == 0 ? path : OutputFile.split(path).folder
        return asUser { faccessat(AT_FDCWD, target, W_OK, AT_EACCESS) == 0 }
    }

    // MARK: The unit's view of the files

    private var ownFolders: [String] {
        [
            ("StateDirectory", "/var/lib/"), ("LogsDirectory", "/var/log/"),
            ("RuntimeDirectory", "/run/"),
        ]
        .flatMap { property, base in words(property).map { base + $0 } }
    }

    private func isOwn(_ path: String) -> Bool { Self.lies(path, in: ownFolders) }

    /// Whether the unit has other files there than this process, so that nothing is known.
    private func isMounted(_ path: String) -> Bool {
        let targets: [String] = (words("BindPaths") + words("BindReadOnlyPaths")).compactMap {
            $0.parts(separatedBy: ":").dropFirst().first
        }
        return Self.lies(path, in: targets + ["/run/credentials"])
    }

    private func isHidden(_ path: String) -> Bool {
        let hidesHomes: Bool = ["yes", "tmpfs"].contains(properties["ProtectHome"])
        return Self.lies(path, in: hidesHomes ? ["/home", "/root", "/run/user"] : [])
            || Self.lies(path, in: isOn("PrivateTmp") ? ["/tmp", "/var/tmp"] : [])
    }

    /// Lets the kernel judge, which knows access control lists too.
    private func asUser(_ isPermitted: () -> Bool) -> Bool {
        let name: String = words("User").first ?? ""
        let known: passwd? = getpwnam(name)?.pointee
        let user: uid_t = known?.pw_uid ?? uid_t(name) ?? (isOn("DynamicUser") ? Self.dynamicID : 0)
        var groups = [gid_t](repeating: 0, count: 256)
        var count = Int32(groups.count)
        if getgrouplist(name, known?.pw_gid ?? user, &groups, &count) < 0 { count = 1 }
        groups =
            groups.prefix(Int(count))
            + (words("Group") + words("SupplementaryGroups")).compactMap {
                getgrnam($0)?.pointee.gr_gid ?? gid_t($0)
            }
        let former: gid_t = getegid()
        defer { _ = (seteuid(0), setegid(former)) }
        // A root that may not change its ids cannot tell.
        guard setgroups(groups.count, groups) == 0, setegid(groups[0]) == 0, seteuid(user) == 0
        else { return true }
        return isPermitted()
    }

    private func words(_ property: String) -> [String] {
        properties[property, default: ""].split(separator: " ").map(String.init)
    }

    private func isOn(_ property: String) -> Bool { properties[property, default: "no"] != "no" }

    private static func lies(_ path: String, in folders: [String]) -> Bool {
        let paths: [String] = [path, InputFile.resolved(path) ?? path].map { $0 + "/" }
        return folders.flatMap { [$0, InputFile.resolved($0) ?? $0] }.contains { folder in
            paths.contains { $0.hasPrefix(folder + "/") }
        }
    }
}
