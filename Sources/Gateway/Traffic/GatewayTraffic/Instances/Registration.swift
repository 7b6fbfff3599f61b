// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
import HTTP1
import HTTPServer
import ServiceRouting

/// The body of `PUT /services/{name}/instances/{id}`.
struct Registration: Sendable {
    /// How long the streams of an instance go on after it was replaced or removed.
    static let standardStreamTime: Duration = .seconds(15)
    private static let limitBytes: Int = 8_192
    private static let lifetimes: ClosedRange<Duration> = .seconds(1) ... .seconds(86_400)
    private static let fields: [String] =
        ["address", "ttl", "replace", "replaceSettings", "endStreams"]
        + InstanceOption.allCases.filter { $0 != .checkCommand }.map(\.rawValue)

    /// The JSON as it came, for the journal.
    let body: [UInt8]
    let definition: InstanceDefinition
    private(set) var timeToLive: Duration?
    private(set) var replaces: Bool = false
    /// Whether it replaces the instances of the settings, which are older than any registration.
    private(set) var replacesSettings: Bool = false
    private(set) var streamTime: Duration = Self.standardStreamTime

    init(_ body: [UInt8], of name: InstanceName, defaults: [InstanceOption: String]) throws(Problem)
    {
        guard body.count <= Self.limitBytes else { throw .payloadTooLarge(limit: Self.limitBytes) }
        var reader = try JSONBodyReader(body)
        var address: String? = nil
        var (tags, hostnames): ([String], [String]) = ([], [])
        var options: [InstanceOption: String] = defaults
        while let field = try reader.nextName(optional: Self.fields.filter { $0 != "address" }) {
            switch (field, InstanceOption(rawValue: field)) {
            case ("address", _): address = Self.withoutLocalhost(try reader.string(field))
            case ("replace", _): replaces = try reader.bool(field)
            case ("replaceSettings", _): replacesSettings = try reader.bool(field)
            case ("endStreams", _): streamTime = try Self.streamTime(try reader.string(field))
            case ("ttl", _):
                timeToLive = try .read(
                    try reader.string(field),
                    field: field,
                    in: Self.lifetimes,
                    example: "30s"
                )
            case (_, .checkCommand): throw .notRegistrable("only the settings can name a command")
            case (_, .tags): tags = try reader.strings(field, of: "an array of tags", ifEmpty: nil)
            case (_, .publish):
                hostnames = try reader.strings(field, of: "an array of hostnames", ifEmpty: nil)
            case (_, .check): options[.check] = Self.withoutLocalhost(try reader.string(field))
            case (_, let option?) where option == .weight || option == .connections:
                options[option] = "\(try reader.unsigned(field))"
            case (_, let option?): options[option] = try reader.string(field)
            case (_, nil): throw .unknownField(field, known: Self.fields)
            }
        }
        guard let address else {
            throw .invalidRequest(
                field: "address",
                reason: "The field address is missing; write it like http://127.0.0.1:3000."
            )
        }
        self.body = body
        definition = try Self.definition(name, at: address, tags, hostnames, options)
    }

    /// Reads the field or the parameter `endStreams`.
    static func streamTime(_ text: String) throws(Problem) -> Duration {
        try .read(text, field: "endStreams", in: .zero...lifetimes.upperBound, example: "15s")
    }

    private static func definition(
        _ name: InstanceName,
        at address: String,
        _ tags: [String],
        _ hostnames: [String],
        _ options: [InstanceOption: String]
    ) throws(Problem) -> InstanceDefinition {
        var field: String = "address"
        var definition: InstanceDefinition
        do throws(DefinitionError) {
            definition = try InstanceDefinition(name.service, at: address)
            field = "tags"
            definition.id = name.id
            definition.tags = try InstanceOption.tags(tags)
            field = "publish"
            definition.hostnames = try InstanceOption.hostnames(hostnames)
            for option in InstanceOption.allCases {
                field = option.rawValue
                if let text = options[option] { try option.set(text, in: &definition) }
            }
        } catch {
            throw .invalidRequest(field: field, reason: "\(field) \(error.predicate).")
        }
        guard let (option, reason) = definition.conflict else { return definition }
        throw .invalidRequest(field: option.rawValue, reason: "The instance \(reason).")
    }

    /// Writes 127.0.0.1 for the host `localhost`, the only name that a registration may have.
    private static func withoutLocalhost(_ url: String) -> String {
        for scheme in ["http://", "https://", "tcp://"] where url.hasPrefix(scheme + "localhost:") {
            return scheme + "127.0.0.1" + url.dropFirst((scheme + "localhost").count)
        }
        return url
    }
}

/// Requests that name an instance of this node.
extension Problem {
    static func notRegistrable(_ reason: String) -> Problem {
        Problem(
            .forbidden,
            .registrationNotAllowed,
            "The instance cannot be registered: \(reason)."
        )
    }

    static func instanceOfSettings(_ name: InstanceName) -> Problem {
        let detail: String =
            "The instance \"\(name.id)\" of \"\(name.service)\" comes from the settings; change it "
            + "there, or use another id."
        return Problem(.conflict, .instanceOfSettings, detail)
    }

    static func noSuchInstance(_ id: String, of service: String) -> Problem {
        let detail: String =
            "This node has no instance \"\(id)\" of \"\(service)\"; ask the node of the instance."
        return Problem(.notFound, .unknownInstance, detail)
    }

    static let instancesNotStored = Problem(
        .serviceUnavailable,
        .instancesNotStored,
        "The change applies, but the journal has not stored it, so a restart would undo it; check "
            + "the disk, and try again.",
        retry: .afterOneSecond
    )
}
