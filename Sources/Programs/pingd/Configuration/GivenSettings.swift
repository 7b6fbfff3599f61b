// SPDX-License-Identifier: Apache-2.0

import Terminal
import TextForms

/// The settings that were given: flags beat variables, and variables beat the file.
struct GivenSettings: Sendable {
    /// What was given for one setting, and where.
    struct Entry: Sendable {
        /// At least one text; more than one only for a list.
        var texts: [String]
        var origin: Origin
        /// The origin of each text; empty if all have `origin`.
        var origins: [Origin] = []

        func origin(of item: Int?) -> Origin {
            item.flatMap { origins.dropFirst($0).first } ?? origin
        }

        /// Adds the items of a weaker entry that are about something else than its own.
        mutating func merge(_ weaker: Entry, by subject: (String) -> String) {
            let own = Set<String>(texts.map(subject))
            origins = texts.indices.map(origin(of:))
            for (index, text) in weaker.texts.enumerated() where !own.contains(subject(text)) {
                texts.append(text)
                origins.append(weaker.origin(of: index))
            }
        }
    }

    /// Another name of `PINGD_JOIN`, from the original example of this protocol.
    static let seedVariable = "JOIN_ADDR"

    /// The folder that systemd makes for a unit with `StateDirectory=`; the default of `data-dir`.
    static let stateVariable: String = "STATE_DIRECTORY"

    /// A variable that looks like a mistyped one.
    struct MistypedVariable: Equatable, Sendable {
        var name: String
        var meant: String
    }

    private var entries: [String: Entry] = [:]
    /// The configuration file, if it sets nothing.
    private(set) var emptyFile: String?
    private(set) var mistypedVariables: [MistypedVariable] = []

    init() {}

    /// An empty variable counts as none, so that scripts can pass on what they were not given.
    ///
    /// An empty list of what is permitted is kept, so that it is refused: without the setting,
    /// everything is permitted.
    init(flags: [String: [String]], environment: [String: String], file: ConfigurationFile?) {
        mistypedVariables = Self.mistyped(environment)
        emptyFile = file.flatMap { $0.entries.isEmpty ? $0.path : nil }
        let permitting = Set(Setting.all.filter(\.permits).map(\.variable))
        let environment = environment.filter { !$0.value.isEmpty || permitting.contains($0.key) }
        for setting in Setting.all {
            let name = setting.name
            let flag: Entry? = flags[name].flatMap {
                $0.isEmpty ? nil : Entry(texts: $0, origin: .flag(name))
            }
            let variable: Entry? = Self.entry(of: setting, in: environment)
            let all: [Entry] = [flag, variable, file?.entries[name]].compactMap(\.self)
            entries[name] = all.first
            guard let subject = setting.subject else { continue }
            for weaker in all.dropFirst() { entries[name]?.merge(weaker, by: subject) }
        }
        // Addresses from a flag or a variable must not drop the key of an invitation.
        for texts in [environment["PINGD_JOIN"].map { [$0] }, file?.entries["join"]?.texts]
        where !JoinList.hasSecret(entries["join"]?.texts ?? []) {
            entries["join"]?.texts += JoinList.secrets(in: texts ?? [])
        }
        if entries["data-dir"] == nil, let folders = environment[Self.stateVariable] {
            entries["data-dir"] = Entry(
                texts: [folders.part(before: ":")],
                origin: .variable(Self.stateVariable)
            )
        }
    }

    private static func entry(of setting: Setting, in environment: [String: String]) -> Entry? {
        guard let text = environment[setting.variable] else {
            let seed: String? = setting.name == "join" ? environment[seedVariable] : nil
            return seed.map { Entry(texts: [$0], origin: .variable(seedVariable)) }
        }
        let items: [String] =
            switch setting.name {
            case ServiceRuleText.setting: ServiceRuleText.split(text)
            case UserGrantText.setting: UserGrantText.split(text)
            case SiteRuleText.setting: SiteRuleText.split(text)
            default: text.parts(separatedBy: ",")
            }
        return Entry(
            texts: setting.form == .list ? items.map(\.trimmed) : [text],
            origin: .variable(setting.variable)
        )
    }

    /// The variables that begin like those of settings, and resemble one of them.
    ///
    /// Others are not pingd's: Kubernetes makes `PINGD_PORT=tcp://…` for a service called pingd.
    private static func mistyped(_ environment: [String: String]) -> [MistypedVariable] {
        let names = Setting.all.map(\.name) + ["config"]
        let known = Set(Setting.all.map(\.variable) + [ConfigurationSource.fileVariable])
        let prefix = Setting.variablePrefix
        let services = ["tcp://", "udp://", "sctp://"]
        return environment.sorted { $0.key < $1.key }.compactMap { name, value in
            guard name.hasPrefix(prefix), !known.contains(name), name != prefix + "SERVICE_HOST",
                !services.contains(where: value.hasPrefix),
                let meant = Setting.nearest(to: String(name.dropFirst(prefix.count)), among: names)
            else { return nil }
            return MistypedVariable(name: name, meant: Setting.variable(meant))
        }
    }

    subscript(name: String) -> Entry? { entries[name] }

    /// Where the first of these settings was given that was given at all.
    func origin(of names: [String]) -> Origin {
        names.lazy.compactMap { entries[$0]?.origin }.first ?? .standard
    }
}

/// Where a value was given.
enum Origin: Equatable, Sendable {
    case flag(String)
    case variable(String)
    /// A line of the configuration file, counted from 1.
    case line(Int, file: String, String)
    /// The value is a default.
    case standard
}

extension Origin: CustomStringConvertible {
    /// What an operator searches for: `--ping`, `PINGD_PING`, `/etc/pingd.yaml:4: ping`.
    var description: String {
        switch self {
        case .flag(let name): "--" + name
        case .variable(let name): name
        case .line(let line, let file, let name): "\(file):\(line): \(name)"
        case .standard: "default"
        }
    }
}

/// The flags, with which the configuration can be read again after its file has changed.
struct ConfigurationSource: Sendable {
    static let fileVariable = "PINGD_CONFIG"

    /// The texts of each flag, by the setting's name.
    var flags: [String: [String]]
    /// `--config`.
    var file: String?

    func path(in environment: [String: String]) -> String? {
        file ?? environment[Self.fileVariable].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Reads the file, and checks every setting.
    ///
    /// - `hostName`: the node's name if none was given.
    /// - `running`: the settings of the start, at a reload. Without them the journal is not open
    ///   yet, and may replace that name; see `DefaultName`.
    func configuration(
        environment: [String: String],
        hostName: String?,
        sockets: PassedSockets = PassedSockets(),
        running: Configuration? = nil
    ) throws(StartFailure) -> Configuration {
        let path: String? = path(in: environment)
        if let path, !path.isWhole { throw StartFailure(.notUTF8, at: .flag("config")) }
        guard !JoinList.hasSecret(flags["join"] ?? []) else {
            let error = SettingError(
                "every user of this machine can see flags, and an invitation has the key",
                nextStep: "put it into PINGD_JOIN, or pass it to pingctl join -"
            )
            throw StartFailure(error, at: .flag("join"))
        }
        let file = try path.map { path throws(StartFailure) in try ConfigurationFile(path: path) }
        let given = GivenSettings(flags: flags, environment: environment, file: file)
        let name: String? = running == nil ? DefaultName.at(host: hostName, given) : hostName
        var configuration = try Configuration(
            given,
            hostName: name,
            sockets: sockets,
            running: running
        )
        configuration.userKey = UserKey(environment)
        let sites: GivenSettings.Entry? = given[SiteRuleText.setting]
        configuration.guards = SiteGuards(sites?.texts ?? [])
        configuration.fileOfSites = path
        return configuration
    }
}
