// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import GatewayTraffic
import HTTPClient
import Memberlist
import ServiceRouting
import TextForms

/// The services of this node, and the host names under which clients reach all services.
enum ServiceSettingGroup: SettingGroup {
    static let settings: [Setting] = [
        Setting("service", \.services.definitions, instances).reloadable(by: .services)
            .help(
                "An application on this host, like api=http://127.0.0.1:3000, which all nodes can "
                    + "reach at /services/NAME/proxy/…; repeatable. The address can be any that "
                    + "--upstream accepts, file:/FOLDER for static files, or tcp://HOST:PORT for "
                    + "use with --forward. For several instances, repeat the name or write "
                    + "NAME/ID."
            ),
        Setting(.weight, "name=n")
            .help(
                "An instance's share of the requests, 1 to 10000, like api/canary=5; repeatable. "
                    + "(default: 100)"
            ),
        Setting(.tags, "name=tags").help("Tags of an instance, like api=v2,ssd; repeatable."),
        Setting(.publish, "name=hosts")
            .help(
                "Hostnames that gateways serve for a service if their --public-domain allows it, "
                    + "like blog=blog.example.com; repeatable."
            ),
        Setting(.connections, "name=n")
            .help(
                "Maximum connections to an instance; further requests wait. Repeatable. (default: "
                    + "no limit)"
            ),
        Setting(.fallback, "name=path")
            .help(
                "For a folder, the file to serve when a page is not found, like app=/index.html "
                    + "for a single-page application; repeatable. (default: 404)"
            ),
        Setting(.check, "name=path")
            .help(
                "Check a service's health with a GET request to this path or URL, like "
                    + "api=/healthz; repeatable. (default: a TCP connection, plus GET / for an "
                    + "HTTP service at the start, on resume and after a failure)"
            ),
        Setting(.checkHost, "name=host")
            .help(
                "Host header for health checks; repeatable. (default: a hostname under which the "
                    + "service is published, or else its address)"
            ),
        Setting(.checkStatus, "name=statuses")
            .help(
                "Status codes that pass the health check, like api=200-299,401; repeatable. "
                    + "(default: below 400)"
            ),
        Setting(.checkCommand, "name=command")
            .help(
                "Check a service's health with a shell command, which must exit with 0; repeatable."
            ),
        Setting(.checkInterval, "time", default: "1s")
            .help("Interval between health checks, or NAME=TIME for one service. (default: 1s)"),
        Setting(.checkTimeout, "time", default: "2s")
            .help("Timeout for each health check, or NAME=TIME for one service. (default: 2s)"),
        Setting("service-register", \.services.registrable, registrable).reloadable(by: .services)
            .help(
                "Let clients register instances on any port in this network, like 127.0.0.1/32, or "
                    + "restrict a service to a port range, like shop=127.0.0.1:20000-20999. "
                    + "file:/srv or shop=file:/srv/shop allows that folder and its subfolders. "
                    + "Repeatable. (default: off)"
            ),
        Setting("service-allow", \.services.rules, ServiceRuleText.kind)
            .reloadable(by: .services).permitting.merged
            .help(
                "Members that are allowed to reach a service on this node, like "
                    + "db=web1,api-*,tag:role=app; repeatable. (default: all for HTTP, none for "
                    + "tcp://)"
            ),
        Setting("forward", \.forwards, ForwardText.kind).reloadable
            .help(
                "Listen on this address, and forward each TCP connection to a healthy instance of "
                    + "a tcp:// service, like 127.0.0.1:5432=db; repeatable."
            ),
        Setting("forward-insecure", \.isForwardInsecure, .on).reloadable
            .help(
                "Let forwards listen on non-loopback addresses, even though they do not check "
                    + "tokens."
            ),
        Setting("service-domain", \.gateway.serviceDomains, .each("domain", domain)).reloadable
            .help(
                "On --proxy-listen, route the hostname NAME.DOMAIN to the service NAME, like "
                    + "NAME.localhost; repeatable."
            ),
        Setting("shutdown-timeout", \.shutdownTimeout, .time(.zero ... .seconds(3_600))).reloadable
            .help(
                "How long in-flight requests can continue after SIGTERM. If you leave this unset "
                    + "and use --public-listen or --service-register, requests to applications get "
                    + "30s. (default: 5s)"
            ),
        Setting("leave-on-stop", \.leavesOnStop, .on).reloadable
            .help(
                "Leave the cluster permanently on SIGTERM, as pingctl leave does. Use this on "
                    + "autoscaled hosts. Otherwise the members expect the node to return, and keep "
                    + "its durable messages."
            ),
    ]

    private static let instances: SettingKind<[InstanceDefinition]> = .map(
        "name=address",
        like: "api=http://127.0.0.1:3000",
        commas: .inTexts,
        keys: InstanceScope.keys(),
        definitions
    )

    private static let registrable: SettingKind<[RegistrationRule]> =
        .map("cidr", like: "shop=127.0.0.1:20000-20999", keys: .init(isOptional: true)) {
            node throws(SettingError) in try node.pairs(registrationRule)
        }

    /// Several instances of a service that have no id are named after their addresses.
    private static func definitions(_ node: SettingNode) throws(SettingError)
        -> [InstanceDefinition]
    {
        let repeated = Set<String>(node.children.filter { $0.items.count > 1 }.map(\.key.trimmed))
        var seen: Set<InstanceScope> = []
        return try node.pairs { key, value throws(SettingError) in
            let scope = try InstanceScope(key)
            var definition: InstanceDefinition
            do throws(DefinitionError) {
                definition = try InstanceDefinition(scope.service, at: value)
            } catch {
                throw SettingError(quoting: "\(value.quoted) \(error.predicate)")
            }
            definition.id =
                scope.id ?? (repeated.contains(key) ? id(of: definition.address) : .standard)
            let full = InstanceScope(service: scope.service, id: definition.id)
            guard seen.insert(full).inserted else { throw .twice("the instance \(full)") }
            guard seen.count <= ServiceOffer.limit else {
                let step: String = "the limit is \(ServiceOffer.limit)"
                throw SettingError("there are too many instances", nextStep: step)
            }
            return definition
        }
    }

    /// `HOST-PORT`, or a hash if the address has other characters than an id.
    private static func id(of address: UpstreamAddress) -> InstanceID {
        var hash = FNVHash()
        hash.add("\(address)".utf8)
        return address.server.flatMap { InstanceID("\($0.host)-\($0.port)") }
            ?? InstanceID(hash.value.hexadecimal(digits: 16)) ?? .standard
    }

    private static func registrationRule(_ service: String, _ place: String) throws(SettingError)
        -> RegistrationRule
    {
        let text: String = service.isEmpty ? place : "\(service)=\(place)"
        if let rule = RegistrationRule(text) { return rule }
        throw SettingError(
            "\(text.quoted) is neither a network, nor the ports of a service, nor a folder",
            nextStep: "write it like 127.0.0.1/32, file:/srv or shop=127.0.0.1:20000-20999"
        )
    }

    static func domain(_ text: String) throws(SettingError) -> String {
        if HostName.isValid(text), !text.hasPrefix("."), !text.contains("..") {
            return HostName.canonical(text)
        }
        throw .invalid(text, "a domain", like: "apps.example.com")
    }
}

extension Configuration {
    /// The instances with their options; `checkServices()` refuses wrong ones.
    var serviceSettings: ServiceSettings {
        var settings = services
        settings.definitions = services.definitions.map {
            (try? serviceOptions.applied(to: $0)) ?? $0
        }
        settings.upstream = proxy.upstream
        settings.defaults = serviceOptions.defaults
        settings.listeners = [HostPort.text(host: bind.address, port: bind.port)]
        settings.gossipHost = advertise?.address ?? (bind.isUnspecified ? nil : bind.address)
        settings.trust = proxy.trust
        return settings
    }

    /// The same for a reload, which does not change the node's address.
    func serviceSettings(runningAs current: Configuration) -> ServiceSettings {
        var settings = serviceSettings
        settings.gossipHost = current.serviceSettings.gossipHost
        settings.listeners = current.serviceSettings.listeners
        return settings
    }

    /// Refuses wrong options, and services that other nodes could not use.
    func checkServices() throws(StartFailure) {
        do {
            try serviceOptions.check(against: services.definitions)
        } catch {
            throw refusal(of: [error.option.settingName], quoting: error.sentence)
        }
        if let reason = ServiceRuleText.mistake(in: services) {
            throw refusal(of: [ServiceRuleText.setting], quoting: reason)
        }
        if let reason = forwardMistake { throw refusal(of: ["forward"], quoting: reason) }
        if !node.lanes, !services.registrable.isEmpty {
            throw refusal(
                of: ["service-register"],
                "instances need lanes",
                nextStep: "leave out --no-lanes"
            )
        }
        if !node.lanes,
            services.definitions.contains(where: \.speaksHTTP) || !services.rules.isEmpty
        {
            throw refusal(
                of: ["service"],
                "requests reach a service over lanes",
                nextStep: "leave out --no-lanes"
            )
        }
        if proxyAddress == nil, !gateway.serviceDomains.isEmpty {
            throw refusal(
                of: ["service-domain"],
                "works only with --proxy-listen",
                nextStep: "add that"
            )
        }
        if let excess = serviceSettings.initialTag?.excess(hasLanes: node.lanes) {
            throw refusal(of: ["service"], quoting: excess.reason)
        }
        let missing = announcedMetadata.count - TagMetadata.limitBytes
        guard missing > 0, !services.definitions.isEmpty else { return }
        throw refusal(
            of: ["service"],
            "the services and the tags need \(missing) more "
                + "\(missing == 1 ? "byte" : "bytes") than the \(TagMetadata.limitBytes) that a "
                + "member has",
            nextStep: "use fewer or shorter \(node.lanes ? "" : "names or ")tags"
        )
    }
}
