// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayRequests
package import HTTPClient
import Reactor
package import ServiceRouting
import TextForms

/// One instance of a service at this node, as the settings or a registration describe it.
package struct InstanceDefinition: Equatable, Sendable {
    package let name: ServiceName
    package var id: InstanceID = .standard
    package let address: UpstreamAddress
    /// False for `tcp://`, which only forwards reach.
    package let speaksHTTP: Bool
    var weight: Int = ServiceOffer.standardWeight
    var tags: [String] = []
    var hostnames: [String] = []
    /// Most connections to the application; `nil` for no limit of its own.
    var connections: Int?
    var check = CheckDefinition()
    /// The file of a folder for the pages that it lacks.
    var fallback: FolderPath?

    init(_ name: ServiceName, at address: UpstreamAddress, speaksHTTP: Bool = true) {
        self.name = name
        self.address = address
        self.speaksHTTP = speaksHTTP
    }

    package init(_ name: ServiceName, at text: String) throws(DefinitionError) {
        if let path = try Self.folder(in: text) {
            self.init(name, at: .folder(path: path))
            return
        }
        let isTCP: Bool = text.lowercased().hasPrefix("tcp://")
        let url: String = isTCP ? "http" + text.dropFirst(3) : text
        guard !isTCP || HostPort(authority: url.dropFirst(7)).port != nil else {
            throw DefinitionError("has no port; write tcp://HOST:PORT")
        }
        do throws(UpstreamAddressError) {
            self.init(name, at: try UpstreamAddress(url), speaksHTTP: !isTCP)
        } catch .notAnAddress {
            throw DefinitionError(
                "is not the address of an application; write http://HOST:PORT, "
                    + "https://HOST:PORT, file:/FOLDER, unix:/PATH or tcp://HOST:PORT"
            )
        } catch {
            throw DefinitionError(String(error.sentence.dropLast()))
        }
    }

    /// Reads `file:/PATH` or `file:///PATH`, and drops needless slashes; `nil` for another scheme.
    static func folder(in text: String) throws(DefinitionError) -> String? {
        guard text.hasPrefix("file:") else { return nil }
        let path = String(text.dropFirst(5))
        let names: [String] = path.parts(separatedBy: "/").filter { !$0.isEmpty }
        guard path.utf8.prefix(while: { $0 == FolderPath.slash }).count % 2 == 1, !names.isEmpty,
            !names.contains("."), !names.contains(".."), !path.utf8.contains(0),
            path.utf8.count <= FolderPath.limitBytes
        else {
            throw DefinitionError(
                "is not the whole path of a folder; write it plainly, like file:/srv/www"
            )
        }
        return "/" + names.joined(separator: "/")
    }

    /// `nil` unless the instance is a folder.
    package var folder: String? { if case .folder(let path) = address { path } else { nil } }

    /// The whole path of a folder's fallback.
    package var fallbackFile: String? {
        guard let folder, let fallback else { return nil }
        return folder + "/" + String(decoding: fallback.bytes, as: UTF8.self)
    }

    /// `address` as people write it.
    var url: String { speaksHTTP ? "\(address)" : "tcp" + "\(address)".dropFirst(4) }

    /// The addresses to which the node connects.
    package var addresses: [UpstreamAddress] { [address] + (check.address.map { [$0] } ?? []) }

    /// Why the options do not fit together; `nil` if they do.
    package var conflict: (option: InstanceOption, reason: String)? {
        if folder != nil, check.path != nil || check.command != nil {
            let option: InstanceOption = check.path == nil ? .checkCommand : .check
            return (option, "is a folder, which is healthy while it can be read; remove the check")
        }
        if folder != nil, connections != nil {
            return (.connections, "is a folder, which has no connections; remove the limit")
        }
        if folder == nil, fallback != nil {
            return (.fallback, "is not a folder; only a file: address can have a fallback")
        }
        if !hostnames.isEmpty, !speaksHTTP {
            return (.publish, "has a tcp:// address, which no site can lead to")
        }
        if check.path != nil, check.command != nil {
            return (.checkCommand, "is checked by a request and by a command; remove one")
        }
        if check.path != nil, check.address == nil, !speaksHTTP {
            return (.check, "has a tcp:// address, which has no paths")
        }
        guard check.path == nil, check.host != nil || check.statuses != nil else { return nil }
        return (check.host == nil ? .checkStatus : .checkHost, "has no path to check; add one")
    }

    /// What the node announces; `gossipHost` is its own IP address, if that is known.
    func offer(_ state: ServiceState, since: Int64, isAlone: Bool, gossipHost: String?)
        -> ServiceOffer
    {
        var offer = ServiceOffer(
            name,
            scheme: !speaksHTTP ? .tcp : address.isSecure ? .https : .http,
            endpoint: address.server.flatMap {
                Self.endpoint($0, port: $1, gossipHost: gossipHost)
            },
            state: state,
            sinceUnixSeconds: since
        )
        offer.id = isAlone && id == .standard ? nil : id
        offer.weight = weight
        offer.tags = tags
        offer.hostnames = hostnames
        return offer
    }

    /// An application on loopback is reached only by a cluster on loopback.
    static func endpoint(_ given: String, port: UInt16, gossipHost: String?) -> ServiceOffer
        .Endpoint?
    {
        guard !given.contains("%") else { return nil }
        let host = given.lowercased() == "localhost" ? "127.0.0.1" : given
        let literal = SocketAddress(literal: host, port: port)
        if literal?.isWildcard == true || host == gossipHost {
            return ServiceOffer.Endpoint(port: port)
        }
        let gossip = gossipHost.flatMap { SocketAddress(literal: $0, port: 0) }
        guard literal?.isLoopback != true || gossip?.isLoopback == true else { return nil }
        return ServiceOffer.Endpoint(host: host, port: port)
    }
}

/// How an application is checked: by a command, by a GET request, or else by a connection.
struct CheckDefinition: Equatable, Sendable {
    var command: String?
    var path: String?
    /// Where the request goes; `nil` for the instance's address.
    var address: UpstreamAddress?
    var host: String?
    /// The statuses that pass; `nil` for those below 400, as in Kubernetes.
    var statuses: [ClosedRange<Int>]?
    var timeout: Duration = .seconds(2)
    var interval: Duration = .seconds(1)
}

/// Why a value cannot be a part of an instance.
package struct DefinitionError: Error, Equatable {
    /// The rest of a sentence that begins with the value, without a full stop.
    package let predicate: String

    init(_ predicate: String) { self.predicate = predicate }
}

/// An option of an instance; the raw value is its field in a registration.
package enum InstanceOption: String, CaseIterable, Sendable {
    case weight, tags, publish, connections, fallback
    case check, checkHost, checkStatus, checkTimeout, checkInterval, checkCommand

    package static let times: ClosedRange<Duration> = .milliseconds(10) ... .seconds(3_600)
    private static let pathBytes: Int = 1_024

    package func set(_ text: String, in definition: inout InstanceDefinition)
        throws(DefinitionError)
    {
        switch self {
        case .weight: definition.weight = try Self.number(text, in: ServiceOffer.weights)
        case .connections: definition.connections = try Self.number(text, in: 1...65_535)
        case .tags: definition.tags = try Self.tags(Self.items(text))
        case .publish: definition.hostnames = try Self.hostnames(Self.items(text))
        case .check: (definition.check.address, definition.check.path) = try Self.target(text)
        case .checkStatus: definition.check.statuses = try Self.statuses(text)
        case .checkTimeout: definition.check.timeout = try Self.time(text)
        case .checkInterval: definition.check.interval = try Self.time(text)
        case .fallback:
            guard let path = try? FolderPath(text) else {
                throw DefinitionError("is not a file that a folder serves; write /index.html")
            }
            definition.fallback = path
        case .checkHost:
            guard !text.hasSuffix("/"), (try? UpstreamAddress("http://" + text)) != nil else {
                throw DefinitionError("is not a host; write it like shop.example.com")
            }
            definition.check.host = text
        case .checkCommand:
            guard !text.isEmpty, !text.utf8.contains(0) else {
                throw DefinitionError("is not a command; write one like pg_isready")
            }
            definition.check.command = text
        }
    }

    static func tags(_ tags: [String]) throws(DefinitionError) -> [String] {
        guard tags.count <= ServiceOffer.tagLimit, tags.allSatisfy(ServiceOffer.isTag) else {
            throw DefinitionError(
                "is not valid; use up to \(ServiceOffer.tagLimit) tags, each of up to 63 ASCII "
                    + "characters without spaces and commas"
            )
        }
        return tags
    }

    static func hostnames(_ texts: [String]) throws(DefinitionError) -> [String] {
        let names: [String] = Set(texts.map(HostName.canonical)).sorted()
        guard names.count <= ServiceOffer.hostnameLimit, names.allSatisfy(ServiceOffer.isHostname)
        else {
            throw DefinitionError("is not valid; use \(ServiceOffer.hostnameRule)")
        }
        return names
    }

    private static func items(_ text: String) -> [String] {
        text.split { $0 == "," || $0 == " " }.map(String.init)
    }

    private static func number(_ text: String, in range: ClosedRange<Int>) throws(DefinitionError)
        -> Int
    {
        if let number = Int(digits: text), range.contains(number) { return number }
        throw DefinitionError(
            "is not valid; use a number from \(range.lowerBound) to \(range.upperBound)"
        )
    }

    private static func time(_ text: String) throws(DefinitionError) -> Duration {
        if let time = Duration(text: text), times.contains(time) { return time }
        throw DefinitionError("is not valid; use a duration from 10ms to 1h")
    }

    private static func statuses(_ text: String) throws(DefinitionError) -> [ClosedRange<Int>] {
        let ranges: [ClosedRange<Int>] = items(text).compactMap { item in
            let ends: [Int] = item.parts(separatedBy: "-", atMost: 2).map { Int(digits: $0) ?? 0 }
            guard let low = ends.first, let high = ends.last, 200 <= low, low <= high, high < 600
            else { return nil }
            return low...high
        }
        guard !ranges.isEmpty, ranges.count == items(text).count else {
            throw DefinitionError("is not a list of statuses; write it like 200-299,401")
        }
        return ranges
    }

    private static func target(_ text: String) throws(DefinitionError) -> (
        UpstreamAddress?, String?
    ) {
        if text.utf8.count <= pathBytes, text.utf8.allSatisfy({ 0x21...0x7E ~= $0 }) {
            if text.hasPrefix("/") { return (nil, text) }
            let parts: [String] = text.parts(separatedBy: "/", atMost: 4)
            let address: UpstreamAddress? = try? UpstreamAddress(
                parts.prefix(3).joined(separator: "/")
            )
            if address?.server != nil { return (address, "/" + (parts.dropFirst(3).first ?? "")) }
        }
        throw DefinitionError(
            "is not a path or a URL; write it like /healthz or http://127.0.0.1:9000/ready, with "
                + "escapes for spaces"
        )
    }
}
