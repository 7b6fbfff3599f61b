// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandOptions
import GatewayAPI

/// What a command line asks for.
enum Invocation {
    /// Help or the version, for standard output.
    case answer(String)
    /// `--check-config`.
    case check(ConfigurationSource)
    /// `--reload`.
    case reload(process: Int32)
    case run(ConfigurationSource)

    init(_ arguments: [String]) throws(StartFailure) {
        do {
            let command = try PingdCommand.parse(arguments)
            try RepeatedOptions.check(arguments, of: PingdCommand.self)
            if let process = command.source.reload {
                self = .reload(process: process)
                return
            }
            let source = ConfigurationSource(flags: command.texts, files: command.source.config)
            self = command.source.checkConfig ? .check(source) : .run(source)
        } catch {
            guard PingdCommand.exitCode(for: error) != .success else {
                let isShort: Bool = arguments.contains("-h") && !arguments.contains("--help")
                self = .answer(isShort ? ShortHelp.text : PingdCommand.fullMessage(for: error))
                return
            }
            throw StartFailure(sentence: Self.sentence(error, arguments), exitStatus: .usage)
        }
    }

    /// The parser's message, in the form of a `StartFailure`.
    private static func sentence(_ error: any Error, _ arguments: [String]) -> String {
        if let advice = SerfSetting.advice(onArguments: arguments) {
            return advice + " (see pingd --help)"
        }
        var words = Substring(PingdCommand.message(for: error))
        while words.hasSuffix(".") { words.removeLast() }
        return words.prefix(1).lowercased() + words.dropFirst() + " (see pingd --help)"
    }
}

/// The command line and its help.
///
/// The parser leaves values as texts. They are read together with those of the variables and of the
/// file, so that a mistake is described in the same words wherever it was made.
struct PingdCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pingd",
        abstract: "Turns a few Linux hosts into a cluster, with no central server.",
        discussion: """
            Any program can ask who is alive (GET /members) and message other hosts (POST /send), \
            with curl or pingctl. pingd speaks HashiCorp's memberlist protocol, and includes an \
            HTTPS reverse proxy and a replicated job queue. pingd -h shows only the most common \
            settings.

            Every flag can also be set as an environment variable (PINGD_HTTP_HOST for \
            --http-host, with lists separated by commas), or as a key of the same name in the YAML \
            files of --config. Flags override variables, and variables override files. An empty \
            variable is ignored, unless it is an allowlist. JOIN_ADDR is an alias for PINGD_JOIN. \
            Write durations like 500ms, 1h30m or 3d, and sizes like 65536 or 64MiB.

            pingd logs to standard error, and prints the messages of the demo (--ping) to standard \
            output. On SIGTERM or SIGINT, it finishes in-flight requests and exits; a second \
            signal stops it immediately. SIGHUP reloads the configuration files: log level, keys, \
            tags, services, and the HTTP API's certificates, tokens, permissions, hostnames and \
            limits. If any setting is invalid, nothing changes. In-flight requests that the new \
            settings would reject are closed. SIGUSR1 reopens the access log. SIGUSR2, SIGQUIT and \
            similar signals are ignored.

            Under systemd, pingd supports Type=notify, the watchdog, socket activation and the \
            file descriptor store.

            EXAMPLES
              pingd --name web1
              pingd --name web2 --bind :7947 --http :8947 --join localhost:7946 --ping 3s
              pingd --observe loki-memberlist:7946 --observe-kind loki
              pingd --config /etc/pingd/pingd.yaml --meta zone=1a

            \(DaemonExit.help)
            """,
        version: ProgramVersion.text
    )

    // Groups with the same title are one section of the help.
    @OptionGroup(title: "Cluster") var identity: Flags<IdentitySettings>
    @OptionGroup(title: "Cluster") var cluster: Flags<ClusterSettingGroup>
    @OptionGroup(title: "Cluster") var history: Flags<HistorySettings>
    @OptionGroup(title: "DNS") var dns: Flags<DNSSettings>
    @OptionGroup(title: "Observing") var observe: Flags<ObserveSettings>
    @OptionGroup(title: "Messages") var messages: Flags<MessageSettings>
    @OptionGroup(title: "Journal") var journal: Flags<JournalSettings>
    @OptionGroup(title: "HTTP API") var http: Flags<HTTPSettings>
    @OptionGroup(title: "HTTP API") var tls: Flags<TLSSettings>
    @OptionGroup(title: "Proxy") var proxy: Flags<ApplicationSettings>
    @OptionGroup(title: "Services") var services: Flags<ServiceSettingGroup>
    @OptionGroup(title: "Public sites") var sites: Flags<PublicSettingGroup>
    @OptionGroup(title: "Automatic certificates") var certificates: Flags<ACMESettingGroup>
    @OptionGroup(title: "Configuration and log") var source: ConfigurationFlags
    @OptionGroup(title: "Configuration and log") var log: Flags<LogSettings>
    @OptionGroup(title: "Protocol") var gossip: Flags<ProtocolSettings>
    @OptionGroup(title: "HTTP limits") var limits: Flags<HTTPLimitSettings>
    @OptionGroup(title: "Tuning (defaults from the profile)") var tuning: Flags<TuningSettings>

    /// The texts of the flags that were given, by the setting's name.
    var texts: [String: [String]] {
        [
            identity.texts, cluster.texts, history.texts, gossip.texts, tuning.texts,
            messages.texts, journal.texts, http.texts, tls.texts, limits.texts, proxy.texts,
            services.texts, sites.texts, certificates.texts,
            log.texts, observe.texts, dns.texts,
        ]
        .reduce(into: [:]) { all, texts in all.merge(texts) { $1 } }
    }
}

/// Flags that are no settings.
struct ConfigurationFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "YAML configuration file, or a folder of them; repeatable. Environment: PINGD_CONFIG.",
            valueName: "path"
        )
    )
    var config: [String] = []

    @Flag(
        help: """
            Validate the settings, check that pingd could start, print the values, and exit with \
            0, 64 or 78.
            """
    )
    var checkConfig = false

    @Option(
        help: ArgumentHelp(
            """
            Send SIGHUP to the pingd with this process id, and wait for the reload. Exits with 0 \
            on success, 78 if the reload failed, or 1 if there is no response.
            """,
            valueName: "pid"
        )
    )
    var reload: Int32?

    func validate() throws {
        if let reload, reload <= 0 { throw ValidationError("--reload needs a process id above 0") }
    }
}

/// The flags of a group of settings.
///
/// ArgumentParser finds the flags of a type by reflecting on its properties, and decodes each by
/// the property's name. Here the table of settings takes the place of the properties.
struct Flags<Group: SettingGroup>: ParsableArguments, CustomReflectable {
    /// The texts of the flags that were given, by the setting's name.
    private(set) var texts: [String: [String]] = [:]

    init() {}

    init(from decoder: any Decoder) throws {
        let flags = try decoder.container(keyedBy: Name.self)
        for setting in Group.settings {
            let name = Name(stringValue: setting.name)
            switch setting.shape.form {
            case .toggle:
                let isGiven = try flags.decode(Flag<Bool>.self, forKey: name).wrappedValue
                texts[setting.name] = isGiven ? ["true"] : nil
            case .value:
                let text = try flags.decode(Option<String?>.self, forKey: name).wrappedValue
                texts[setting.name] = text.map { [$0] }
            case .list:
                texts[setting.name] =
                    try flags.decode(Option<[String]>.self, forKey: name).wrappedValue
            }
        }
    }

    var customMirror: Mirror {
        Mirror(self, children: Group.settings.map { ($0.name, Self.flag($0)) })
    }

    private static func flag(_ setting: Setting) -> Any {
        let name = NameSpecification.customLong(setting.name)
        let help = ArgumentHelp(setting.words, valueName: setting.valueName)
        return switch setting.shape.form {
        case .toggle: Flag<Bool>(wrappedValue: false, name: name, help: help)
        case .value: Option<String?>(name: name, help: help)
        case .list: Option<[String]>(wrappedValue: [], name: name, help: help)
        }
    }

    private struct Name: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }
}
