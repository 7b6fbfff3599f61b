// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

@testable import pingd

/// A configuration made of what a test gives.
enum Settings {
    static func read(
        _ flags: [String] = [],
        environment: [String: String] = [:],
        file: String? = nil,
        hostName: String? = "machine"
    ) throws -> Configuration {
        let temporary = try file.map { try TemporaryFile($0) }
        return try withExtendedLifetime(temporary) {
            let source = try source(flags, file: temporary?.path)
            return try source.configuration(environment: environment, hostName: hostName)
        }
    }

    /// The parser takes most of a test's time, so it reads only what only it can read.
    private static func source(
        _ flags: [String],
        file: String?
    ) throws -> ConfigurationSource {
        if let texts = texts(flags) {
            return ConfigurationSource(flags: texts, files: file.map { [$0] } ?? [])
        }
        let arguments = flags + (file.map { ["--config", $0] } ?? [])
        guard case .run(let source) = try Invocation(arguments) else { throw NotARun() }
        return source
    }

    /// What the parser makes of flags that are all known and have their values.
    private static func texts(_ arguments: [String]) -> [String: [String]]? {
        var texts: [String: [String]] = [:]
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            guard let setting = Setting.all.first(where: { "--" + $0.name == argument }) else {
                return nil
            }
            if setting.shape.form == .toggle {
                texts[setting.name] = ["true"]
            } else if let value = rest.popFirst(), !value.hasPrefix("-") {
                texts[setting.name] =
                    setting.shape.form == .list
                    ? texts[setting.name, default: []] + [value] : [value]
            } else {
                return nil
            }
        }
        return texts
    }

    /// What pingd says and ends with, where `FILE` stands for the file's path.
    static func refusal(
        _ flags: [String] = [],
        environment: [String: String] = [:],
        file: String? = nil,
        hostName: String? = "machine"
    ) throws -> StartFailure? {
        let temporary = try file.map { try TemporaryFile($0) }
        do {
            _ = try source(flags, file: temporary?.path)
                .configuration(environment: environment, hostName: hostName)
            return nil
        } catch var refusal as StartFailure {
            if let temporary {
                refusal.sentence = refusal.sentence
                    .replacingOccurrences(of: temporary.path, with: "FILE")
            }
            return refusal
        }
    }

    struct NotARun: Error {}
}
