// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import GatewayTraffic
import HTTPClient
import Memberlist
import ServiceRouting
import TextForms

/// The services of this node, and the host names under which clients reach all services.
enum ServiceSettingGroup: SettingGroup {
    static let settings: [Setting] = [
        Setting("service", \.services.definitions, .list("name=address", definitions))
            .reloadable(by: .services)
            .help(
                "An application beside this node, which all nodes reach as "
                    + "/services/NAME/proxy/…, like api=http://127.0.0.1:3000; repeatable. The "
                    + "address is that of --upstream, or tcp://HOST:PORT for a program that is "
                    + "only listed."
            ),
        Setting("service-check", \.serviceChecks, .list("name=path", checks))
            .reloadable(by: .services)
            .help(
                "Check a service with a GET request, which must get a status below 400, like "
                    + "api=/healthz; repeatable. (default: a connection)"
            ),
        Setting("service-check-interval", \.services.interval, .time(intervals))
            .reloadable(by: .services)
            .help("Time between two checks of a service. (default: 1s)"),
        Setting("service-domain", \.gateway.serviceDomains, .list("domain", domains)).reloadable
            .help(
                "On --proxy-listen, the host NAME.DOMAIN leads to the service NAME, as "
                    + "NAME.localhost does; repeatable."
            ),
    ]

    private static let intervals: ClosedRange<Duration> = .milliseconds(10) ... .seconds(3_600)
    private static let pathBytes: Int = 1_024

    /// Splits `NAME=VALUE` pairs, and refuses a name that is no DNS label or comes twice.
    private static func pairs(
        _ texts: [String],
        like example: String
    ) throws(SettingError) -> [(name: ServiceName, value: String)] {
        var seen: Set<ServiceName> = []
        return try texts.map { text throws(SettingError) in
            let parts = text.parts(separatedBy: "=", atMost: 2).map(\.trimmed)
            guard parts.count == 2 else {
                throw SettingError("\(text.quoted) is not valid; write it like \(example)")
            }
            guard let name = ServiceName(parts[0]) else {
                throw SettingError(
                    "\(parts[0].quoted) is not the name of a service; use 1 to 63 letters, digits "
                        + "and hyphens, without a hyphen at either end"
                )
            }
            guard seen.insert(name).inserted else {
                throw SettingError("the service \(name) is given twice; remove one")
            }
            return (name, parts[1])
        }
    }

    private static func definitions(_ texts: [String]) throws(SettingError) -> [ServiceDefinition] {
        try pairs(texts, like: "api=http://127.0.0.1:3000").map { pair throws(SettingError) in
            let isTCP = pair.value.lowercased().hasPrefix("tcp://")
            let url = isTCP ? "http" + pair.value.dropFirst(3) : pair.value
            guard !isTCP || HostPort(authority: url.dropFirst(7)).port != nil else {
                throw SettingError("\(pair.value.quoted) has no port; write tcp://HOST:PORT")
            }
            do throws(UpstreamAddressError) {
                return ServiceDefinition(
                    pair.name,
                    at: try UpstreamAddress(url),
                    speaksHTTP: !isTCP
                )
            } catch .notAnAddress {
                throw SettingError(
                    "\(pair.value.quoted) is not the address of an application; write "
                        + "http://HOST:PORT, https://HOST:PORT, unix:/PATH or tcp://HOST:PORT"
                )
            } catch {
                throw SettingError("\(pair.value.quoted) \(error.sentence.dropLast())")
            }
        }
    }

    private static func checks(_ texts: [String]) throws(SettingError) -> [ServiceName: String] {
        var paths: [ServiceName: String] = [:]
        for (name, path) in try pairs(texts, like: "api=/healthz") {
            guard path.hasPrefix("/"), path.utf8.count <= pathBytes,
                path.utf8.allSatisfy({ 0x21...0x7E ~= $0 })
            else {
                throw SettingError(
                    "\(path.quoted) is not a path; write it like /healthz, with escapes for spaces"
                )
            }
            paths[name] = path
        }
        return paths
    }

    private static func domains(_ texts: [String]) throws(SettingError) -> [String] {
        try PlainText.items(texts).map { text throws(SettingError) in
            guard HostName.isValid(text), !text.hasPrefix(".") else {
                throw SettingError("\(text.quoted) is not a domain; write it like apps.example.com")
            }
            return HostName.canonical(text)
        }
    }
}

extension Configuration {
    /// The services with their checks.
    var serviceSettings: ServiceSettings {
        var settings = services
        for index in settings.definitions.indices {
            settings.definitions[index].checkPath = serviceChecks[settings.definitions[index].name]
        }
        settings.gossipHost = advertise?.address ?? (bind.isUnspecified ? nil : bind.address)
        settings.trust = proxy.trust
        return settings
    }

    /// The same for a reload, which does not change the node's address.
    func serviceSettings(runningAs current: Configuration) -> ServiceSettings {
        var settings = serviceSettings
        settings.gossipHost = current.serviceSettings.gossipHost
        return settings
    }

    /// Refuses checks without their service, and services that other nodes could not use.
    func checkServices() throws(StartFailure) {
        func refuse(_ name: String, _ sentence: String) -> StartFailure {
            StartFailure(SettingError(sentence), at: given.origin(of: [name]))
        }
        for name in serviceChecks.keys.sorted() {
            guard let service = services.definitions.first(where: { $0.name == name }) else {
                throw refuse("service-check", "there is no service \(name); add it with --service")
            }
            guard service.speaksHTTP else {
                throw refuse("service-check", "\(name) has a tcp:// address, which has no paths")
            }
        }
        if !node.lanes, services.definitions.contains(where: \.speaksHTTP) {
            throw refuse("service", "requests reach a service over lanes; leave out --no-lanes")
        }
        if proxyAddress == nil, !gateway.serviceDomains.isEmpty {
            throw refuse("service-domain", "works only with --proxy-listen; add that")
        }
        let missing = announcedMetadata.count - TagMetadata.limitBytes
        guard missing > 0, !services.definitions.isEmpty else { return }
        throw refuse(
            "service",
            "the services and the tags need \(missing) more "
                + "\(missing == 1 ? "byte" : "bytes") than the \(TagMetadata.limitBytes) that a "
                + "member has; use fewer or shorter names or tags"
        )
    }
}
