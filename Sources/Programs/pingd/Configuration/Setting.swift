// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import Terminal
import TextForms

/// One setting: its name, the value in the configuration that it sets, and what it takes.
///
/// Each setting stands once, in a `SettingGroup`:
///
/// ```swift
/// Setting("http-max-fields", \.gateway.limits.fields, .number(8...10_000)).reloadable
///     .help("Headers in a request; then 431. (default: 100)")
/// ```
///
/// Its flag, its variable, its key in the file, `--check-config` and the reload follow from there.
struct Setting: Sendable {
    /// A step of a reload that the node can refuse; its settings then keep their values.
    enum ReloadStep {
        case keys, tags, services
    }

    /// The name of the flag and of the key in the file.
    let name: String
    private(set) var shape: SettingShape
    /// What `--help` calls the value.
    let valueName: String?
    /// What `--help` says of the setting.
    private(set) var words = ""
    /// Whether SIGHUP applies a change without a restart.
    private(set) var reloads = false
    /// `nil` if the node cannot refuse the change alone.
    private(set) var reloadStep: ReloadStep?
    /// Whether `--check-config` attributes the default to the profile.
    private(set) var isOfProfile = false
    /// Whether a flag or a variable replaces only its own keys, and keeps those of the files.
    ///
    /// Maps of guards have it, so that a flag for one place does not open the others.
    private(set) var isMerged = false

    /// Sets the value in the configuration.
    let read: @Sendable (SettingNode, inout Configuration) throws(SettingError) -> Void
    /// The value as the file would have it; empty if the setting is off.
    let text: @Sendable (Configuration) -> String
    let agrees: @Sendable (Configuration, Configuration) -> Bool
    let copy: @Sendable (_ source: Configuration, _ target: inout Configuration) -> Void

    init<Value: Equatable & SendableMetatype>(
        _ name: String,
        _ path: any WritableKeyPath<Configuration, Value> & Sendable,
        _ kind: SettingKind<Value>
    ) {
        self.name = name
        shape = kind.shape
        valueName = kind.valueName
        read = { node, configuration throws(SettingError) in
            configuration[keyPath: path] = try kind.read(node, configuration)
        }
        text = { kind.text($0[keyPath: path]) }
        agrees = { $0[keyPath: path] == $1[keyPath: path] }
        copy = { $1[keyPath: path] = $0[keyPath: path] }
    }

    func help(_ words: String) -> Setting { with { $0.words = words } }
    var reloadable: Setting { with { $0.reloads = true } }
    func reloadable(by step: ReloadStep) -> Setting { reloadable.with { $0.reloadStep = step } }
    var ofProfile: Setting { with { $0.isOfProfile = true } }
    var permitting: Setting { with { $0.shape.permits = true } }
    var merged: Setting { with { $0.isMerged = true } }

    private func with(_ change: (inout Setting) -> Void) -> Setting {
        var setting = self
        change(&setting)
        return setting
    }

    /// The variable: `PINGD_HTTP_TOKEN_FILE` for `http-token-file`.
    var variable: String { Self.variable(name) }

    /// What the variables of all settings begin with.
    static let variablePrefix = "PINGD_"

    static func variable(_ name: String) -> String {
        variablePrefix + name.uppercased().map { $0 == "-" ? "_" : String($0) }.joined()
    }
}

/// Settings that `--help` shows together.
protocol SettingGroup: SendableMetatype {
    static var settings: [Setting] { get }
}

extension Setting {
    /// Every setting, in the order of `--check-config`.
    ///
    /// They are read in this order, too: a profile comes before the values that replace its own.
    static let all: [Setting] = [
        IdentitySettings.settings, HTTPSettings.settings, TLSSettings.settings,
        HTTPLimitSettings.settings,
        ApplicationSettings.settings, ServiceSettingGroup.settings,
        PublicSettingGroup.settings, ACMESettingGroup.settings,
        MessageSettings.settings, JournalSettings.settings,
        ClusterSettingGroup.settings, HistorySettings.settings, ProtocolSettings.settings,
        DNSSettings.settings, ObserveSettings.settings, TuningSettings.settings,
        LogSettings.settings,
    ]
    .flatMap(\.self)

    private static let byName: [String: Setting] = Dictionary(
        uniqueKeysWithValues: all.map { ($0.name, $0) }
    )

    static func named(_ name: String) -> Setting? { byName[name] }

    /// The name that a mistyped one probably means; long input is not compared.
    ///
    /// That is the name at most two edits away, or else the only one that has all its words:
    /// `http-token-file` for `token-file`.
    static func nearest(to name: String, among names: [String] = all.map(\.name)) -> String? {
        guard !name.isEmpty, name.utf8.count <= 64 else { return nil }
        let plain = name.lowercased().map { $0 == "_" ? "-" : String($0) }.joined()
        let limit = min(2, plain.utf8.count / 2)
        if let nearest = Spelling.nearest(to: plain, among: names, atMost: limit) { return nearest }
        let words = Set(plain.split(separator: "-"))
        let longer = names.filter { words.isSubset(of: $0.split(separator: "-")) }
        return longer.count == 1 ? longer[0] : nil
    }
}

/// What a setting takes: how a node becomes its value, and how the value is written.
struct SettingKind<Value: SendableMetatype>: Sendable {
    var shape = SettingShape()
    var valueName: String?
    /// Reads the node; the configuration has the settings that come earlier in `Setting.all`.
    let read: @Sendable (SettingNode, Configuration) throws(SettingError) -> Value
    /// Writes a default as the file would have it; empty if the setting is off.
    var text: @Sendable (Value) -> String = { _ in "" }

    /// One text, read by `parse`.
    static func value(
        _ name: String,
        _ parse: @escaping @Sendable (String) throws(SettingError) -> Value,
        text: @escaping @Sendable (Value) -> String = { "\($0)" }
    ) -> Self {
        Self(
            valueName: name,
            read: { node, _ throws(SettingError) in try parse(node.text) },
            text: text
        )
    }

    /// The address of a listener, which may be one of the sockets that systemd has passed.
    static func listener(
        _ parse: @escaping @Sendable (String, PassedSockets) throws(SettingError) -> Value
    ) -> Self {
        Self(
            valueName: "addr:port",
            read: { node, all throws(SettingError) in try parse(node.text, all.sockets) },
            text: { "\($0)" }
        )
    }

    /// Any number of texts, read together by `parse`.
    static func list(
        _ name: String,
        commas: SettingShape.Commas = .all,
        _ parse: @escaping @Sendable ([String]) throws(SettingError) -> Value,
        default text: String = ""
    ) -> Self {
        Self(
            shape: SettingShape(form: .list, commas: commas),
            valueName: name,
            read: { node, _ throws(SettingError) in
                guard !node.texts.contains("") else { throw .empty }
                return try parse(node.texts)
            },
            text: { _ in text }
        )
    }

    /// Any number of texts, each read by `parse`.
    static func each<Element>(
        _ name: String,
        commas: SettingShape.Commas = .all,
        _ parse: @escaping @Sendable (String) throws(SettingError) -> Element
    ) -> Self where Value == [Element] {
        list(name, commas: commas) { texts throws(SettingError) in try texts.map(parse) }
    }

    /// Keys with one or more texts each; a flag has `KEY=VALUE`.
    static func map(
        _ name: String,
        like example: String,
        commas: SettingShape.Commas = .all,
        keys: SettingShape.Keys = .init(),
        _ parse: @escaping @Sendable (SettingNode) throws(SettingError) -> Value
    ) -> Self {
        Self(
            shape: SettingShape(form: .list, commas: commas, example: example) {
                $0.isEmpty ? keys : nil
            },
            valueName: name,
            read: { node, _ throws(SettingError) in try parse(node) }
        )
    }

    /// A value that is off by default.
    static func optional<Wrapped>(_ kind: SettingKind<Wrapped>) -> Self where Value == Wrapped? {
        Self(
            shape: kind.shape,
            valueName: kind.valueName,
            read: { node, all throws(SettingError) in try kind.read(node, all) },
            text: { $0.map(kind.text) ?? "" }
        )
    }
}

extension SettingKind<String> {
    /// Printable text without line breaks.
    static func line(_ name: String, limitBytes: Int) -> Self {
        value(name) { text throws(SettingError) in
            try PlainText.line(text, limitBytes: limitBytes)
        }
    }
}

extension SettingKind<Bool> {
    /// A switch that turns the value on.
    static var on: Self { toggle(true) }
    /// A switch that turns the value off, like `no-lanes`.
    static var off: Self { toggle(false) }

    private static func toggle(_ meaning: Bool) -> Self {
        SettingKind(
            shape: SettingShape(form: .toggle),
            read: { node, _ throws(SettingError) in
                switch node.text.lowercased() {
                case "true", "yes", "on", "1": return meaning
                case "false", "no", "off", "0": return !meaning
                default:
                    throw SettingError(
                        "\(node.text.quoted) is not a switch",
                        nextStep: "write true or false"
                    )
                }
            },
            text: { "\($0 == meaning)" }
        )
    }
}

extension SettingKind where Value: FixedWidthInteger {
    static func number(_ range: ClosedRange<Int>) -> Self {
        value("n") { text throws(SettingError) in
            guard let number = Int(text), range.contains(number) else {
                throw SettingError(
                    "\(text.quoted) is not valid",
                    nextStep: "use a number from \(range.lowerBound) to \(range.upperBound)"
                )
            }
            return Value(clamping: number)
        }
    }

    /// Bytes, as a number or with a unit.
    static func size(_ range: ClosedRange<Int> = 0...Int.max) -> Self {
        value("n") { text throws(SettingError) in
            guard let bytes = TypedSize.read(text), range.contains(bytes) else {
                let bounds = "a number from \(range.lowerBound) to \(range.upperBound)"
                let bytes = range.upperBound == .max ? "a number of bytes" : bounds
                throw SettingError(
                    "\(text.quoted) is not valid",
                    nextStep: "use \(bytes), or a size like 4KiB"
                )
            }
            return Value(clamping: bytes)
        }
    }

    /// A number whose bounds the node checks.
    static var count: Self {
        value("n") { text throws(SettingError) in
            guard let number = Value(text), number >= 0 else {
                throw SettingError(
                    "\(text.quoted) is not valid",
                    nextStep: "use a whole number like 3"
                )
            }
            return number
        }
    }
}

extension SettingKind<Duration> {
    /// A duration whose bounds the node checks.
    static var time: Self { time(.zero...Duration.longestText) }

    static func time(_ range: ClosedRange<Duration>, _ name: String = "time") -> Self {
        value(
            name,
            { text throws(SettingError) in
                guard let duration = Duration(unlimited: text) else {
                    throw SettingError(
                        "\(text.quoted) is not a duration",
                        nextStep: "write one like 500ms, 3s, 2m or 1h"
                    )
                }
                guard range.contains(duration) else {
                    throw SettingError(
                        "\(text.quoted) is out of range",
                        nextStep: "use \(range.lowerBound.text) to \(range.upperBound.text)"
                    )
                }
                return duration
            },
            text: \.text
        )
    }
}

extension SettingKind where Value: RawRepresentable<String> & CaseIterable & Sendable {
    static func choice(_ name: String) -> Self {
        value(
            name,
            { text throws(SettingError) in
                guard let value = Value(rawValue: text.lowercased()) else {
                    throw .notAChoice(text, of: Value.self)
                }
                return value
            },
            text: \.rawValue
        )
    }
}
