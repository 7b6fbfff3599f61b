// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayTraffic
import ServiceRouting
import TextForms

/// The instances that a value of a setting is for: `NAME` or `NAME/ID`.
struct InstanceScope: Hashable, Sendable, CustomStringConvertible {
    let service: ServiceName
    var id: InstanceID?

    var description: String { id.map { "\(service)/\($0)" } ?? service.text }

    /// The service of a setting that cannot differ between its instances.
    func whole(like value: String) throws(SettingError) -> ServiceName {
        guard id != nil else { return service }
        throw SettingError("it applies to all instances", nextStep: "write \(service)=\(value)")
    }
}

extension InstanceScope {
    /// Only the name of the service ignores case.
    static func keys(isOptional: Bool = false) -> SettingShape.Keys {
        .init(isOptional: isOptional) { (try? InstanceScope($0.trimmed).description) ?? $0 }
    }

    init(_ text: String) throws(SettingError) {
        let names: [String] = text.parts(separatedBy: "/", atMost: 2)
        guard let service = ServiceName(names[0]) else {
            throw SettingError(
                "\(text.quoted) is not the name of a service",
                nextStep: "use 1 to 63 letters, digits and hyphens, without a hyphen at either end"
            )
        }
        self.init(service: service, id: names.dropFirst().first.flatMap { InstanceID($0) })
        guard names.count == 2, id == nil else { return }
        throw SettingError("\(names[1].quoted) is not an id", nextStep: "use \(InstanceID.rule)")
    }
}

/// The values of the settings that give options to instances, such as `--service-check`.
struct ServiceOptions: Sendable {
    /// The texts of one option; the key `nil` stands for all instances.
    typealias Values = [InstanceScope?: String]

    struct Mistake: Error {
        let option: InstanceOption
        let sentence: String
    }

    private var values: [InstanceOption: Values] = [:]

    subscript(option: InstanceOption) -> Values {
        get { values[option] ?? [:] }
        set { values[option] = newValue }
    }

    var defaults: [InstanceOption: String] { values.compactMapValues { $0[nil] } }

    /// Sets the options from the widest scope to the narrowest, so that each text is checked.
    func applied(to plain: InstanceDefinition) throws(Mistake) -> InstanceDefinition {
        var definition: InstanceDefinition = plain
        let scopes: [InstanceScope?] = [nil] + Self.scopes(of: plain)
        for option in InstanceOption.allCases {
            for text in scopes.compactMap({ self[option][$0] }) {
                do { try option.set(text, in: &definition) } catch {
                    throw Mistake(option: option, sentence: "\(text.quoted) \(error.predicate)")
                }
            }
        }
        guard let (option, reason) = definition.conflict else { return definition }
        throw Mistake(option: option, sentence: "\(plain.name) \(reason)")
    }

    func check(against definitions: [InstanceDefinition]) throws(Mistake) {
        let known = Set<InstanceScope>(definitions.flatMap(Self.scopes))
        for option in InstanceOption.allCases {
            let unknown: [InstanceScope] = self[option].keys.compactMap(\.self).filter {
                !known.contains($0)
            }
            guard let first = unknown.min(by: { "\($0)" < "\($1)" }) else { continue }
            let kind: String = first.id == nil ? "service" : "instance"
            throw Mistake(
                option: option,
                sentence: "there is no \(kind) \(first); add it with --service"
            )
        }
        for definition in definitions { _ = try applied(to: definition) }
    }

    private static func scopes(of definition: InstanceDefinition) -> [InstanceScope] {
        [nil, definition.id].map { InstanceScope(service: definition.name, id: $0) }
    }

    fileprivate static func read(
        _ node: SettingNode,
        of option: InstanceOption,
        _ all: Configuration
    )
        throws(SettingError) -> Values
    {
        var values: Values = [:]
        _ = try node.pairs { key, text throws(SettingError) in
            let scope: InstanceScope? = key.isEmpty ? nil : try InstanceScope(key)
            let time: SettingKind<Duration> = .time(InstanceOption.times)
            var value: String = option.isTime ? try time.read(SettingNode(text), all).text : text
            if let scope, let earlier = values[scope] {
                guard [.tags, .publish, .checkStatus].contains(option) else {
                    throw .twice("the service \(scope)")
                }
                value = earlier + "," + value
            }
            values[scope] = value
        }
        return values
    }
}

extension InstanceOption {
    /// Whether a value without a key holds for all instances.
    fileprivate var isTime: Bool { self == .checkInterval || self == .checkTimeout }

    /// `service-check-host` for `checkHost`.
    var settingName: String {
        "service-" + rawValue.map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined()
    }
}

extension Setting {
    init(_ option: InstanceOption, _ valueName: String, default text: String = "") {
        let keys: SettingShape.Keys = InstanceScope.keys(isOptional: option.isTime)
        let shape = SettingShape(
            form: .list,
            commas: option == .checkCommand ? .inVariables : option.isTime ? .all : .beforeKeys,
            example: option == .check ? "api=/healthz" : "NAME=VALUE"
        ) { $0.isEmpty ? keys : nil }
        let kind = SettingKind<ServiceOptions.Values>(
            shape: shape,
            valueName: valueName,
            read: { node, all throws(SettingError) in
                try ServiceOptions.read(node, of: option, all).filter { $0 != nil || $1 != text }
            },
            text: { _ in text }
        )
        self = Setting(option.settingName, \.serviceOptions[option], kind).reloadable(by: .services)
    }
}
