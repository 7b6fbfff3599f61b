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

    /// Splits `SCOPE=VALUE`.
    static func pair(_ text: String, like example: String) throws(SettingError) -> (
        scope: InstanceScope, value: String
    ) {
        let parts: [String] = text.parts(separatedBy: "=", atMost: 2).map(\.trimmed)
        guard parts.count == 2 else {
            throw SettingError("\(text.quoted) is not valid", nextStep: "write it like \(example)")
        }
        let names: [String] = parts[0].parts(separatedBy: "/", atMost: 2)
        guard let service = names.first.flatMap({ ServiceName($0) }) else {
            throw SettingError(
                "\(parts[0].quoted) is not the name of a service",
                nextStep: "use 1 to 63 letters, digits and hyphens, without a hyphen at either end"
            )
        }
        guard names.count == 2 else { return (InstanceScope(service: service), parts[1]) }
        guard let id = InstanceID(names[1]) else {
            throw SettingError(
                "\(names[1].quoted) is not an id",
                nextStep: "use \(InstanceID.rule)"
            )
        }
        return (InstanceScope(service: service, id: id), parts[1])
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
        _ texts: [String],
        of option: InstanceOption,
        _ configuration: Configuration
    ) throws(SettingError) -> Values {
        let isTime: Bool = option == .checkInterval || option == .checkTimeout
        var values: Values = [:]
        for text in texts {
            var scope: InstanceScope? = nil
            var value: String = text
            if !isTime || text.contains("=") {
                (scope, value) = try InstanceScope.pair(
                    text,
                    like: option == .check ? "api=/healthz" : "NAME=VALUE"
                )
            }
            if isTime {
                value = try SettingKind.time(InstanceOption.times).read([value], configuration).text
            }
            if let scope, let earlier = values[scope] {
                guard option == .tags || option == .checkStatus else {
                    throw SettingError(
                        "the service \(scope) is given twice",
                        nextStep: "remove one"
                    )
                }
                value = earlier + "," + value
            }
            values[scope] = value
        }
        return values
    }
}

extension InstanceOption {
    /// `service-check-host` for `checkHost`.
    var settingName: String {
        "service-" + rawValue.map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined()
    }
}

extension Setting {
    /// The names of the settings whose values begin with an `InstanceScope`, except `service`.
    static let ofInstances = Set<String>(InstanceOption.allCases.map(\.settingName))

    init(_ option: InstanceOption, _ valueName: String, default text: String = "") {
        let kind = SettingKind<ServiceOptions.Values>(
            form: .list,
            valueName: valueName,
            read: { texts, configuration throws(SettingError) in
                try ServiceOptions.read(texts, of: option, configuration).filter {
                    $0.key != nil || $0.value != text
                }
            },
            text: { _ in text }
        )
        self = Setting(option.settingName, \.serviceOptions[option], kind).reloadable(by: .services)
    }
}
