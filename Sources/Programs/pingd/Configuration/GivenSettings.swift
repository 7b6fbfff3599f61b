// SPDX-License-Identifier: Apache-2.0

import Terminal
import TextForms

/// The settings that were given: flags beat variables, and variables beat the files.
struct GivenSettings: Sendable {
    /// Another name of `PINGD_JOIN`, from the original example of this protocol.
    static let seedVariable = "JOIN_ADDR"

    /// The folder that systemd makes for a unit with `StateDirectory=`; the default of `data-dir`.
    static let stateVariable: String = "STATE_DIRECTORY"

    /// A variable that looks like a mistyped one.
    struct MistypedVariable: Equatable, Sendable {
        var name: String
        var meant: String
    }

    private var entries: [String: SettingNode] = [:]
    private(set) var mistypedVariables: [MistypedVariable] = []

    init() {}

    /// An empty variable counts as none, so that scripts can pass on what they were not given.
    ///
    /// An empty list of what is permitted is kept, so that it is refused: without the setting,
    /// everything is permitted.
    init(flags: [String: [String]], environment: [String: String], files: ConfigurationFiles)
        throws(StartFailure)
    {
        mistypedVariables = Self.mistyped(environment)
        for setting in Setting.all {
            let name: String = setting.name
            var all: [SettingNode] = [
                try setting.shape.node(of: flags[name] ?? [], at: .flag(name))
            ]
            for variable in [setting.variable] + (name == "join" ? [Self.seedVariable] : []) {
                guard let text = environment[variable], !text.isEmpty || setting.shape.permits
                else { continue }
                all.append(try setting.shape.node(of: [text], at: .variable(variable)))
            }
            all = (all + [files.entries[name]].compactMap(\.self)).filter { !$0.isEmpty }
            entries[name] = name == "join" ? try JoinList.node(of: all) : all.first
            for weaker in all.dropFirst() where setting.isMerged {
                try entries[name]?.merge(weaker)
            }
        }
        if entries["data-dir"] == nil, let folders = environment[Self.stateVariable], folders != ""
        {
            entries["data-dir"] = .init(
                folders.part(before: ":"),
                at: .variable(Self.stateVariable)
            )
        }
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

    subscript(name: String) -> SettingNode? { entries[name] }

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
    /// The same as `description`, without the setting's name behind a line.
    var place: String {
        if case .line(let line, let file, _) = self { "\(file):\(line)" } else { description }
    }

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

/// The flags, with which the configuration can be read again after its files have changed.
struct ConfigurationSource: Sendable {
    static let fileVariable = "PINGD_CONFIG"

    /// The texts of each flag, by the setting's name.
    var flags: [String: [String]]
    /// `--config`.
    var files: [String] = []

    /// The files and folders with settings.
    func paths(in environment: [String: String]) -> [String] {
        guard files.isEmpty else { return files }
        return environment[Self.fileVariable, default: ""].split(separator: ",").map(\.trimmed)
    }

    /// Reads the files, and checks every setting.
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
        let files = try ConfigurationFiles(paths(in: environment))
        let given = try GivenSettings(flags: flags, environment: environment, files: files)
        let name: String? = running == nil ? DefaultName.at(host: hostName, given) : hostName
        var configuration = try Configuration(
            given,
            hostName: name,
            sockets: sockets,
            running: running
        )
        configuration.userKey = UserKey(environment)
        configuration.guards = SiteGuards(given[SiteRuleText.setting])
        configuration.files = files
        configuration.sources = paths(in: environment)
        return configuration
    }
}
