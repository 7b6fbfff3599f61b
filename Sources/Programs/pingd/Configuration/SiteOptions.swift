// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import ServiceRouting
import TextForms

/// Reads the settings about what is published: sites, redirects, pages, maintenance and stickiness.
enum SiteOptions {
    /// Makes two spellings of a host with a prefix equal.
    @Sendable static func canonical(_ place: String) -> String {
        SitePlace(place.trimmed)?.text ?? place
    }

    static let publications: SettingKind<[Publication]> =
        .map("host=service", like: "example.com=web", keys: .init(canonical: canonical)) {
            node throws(SettingError) in
            var places: Set<SitePlace> = []
            return try node.pairs { key, name throws(SettingError) in
                guard places.insert(try place(key)).inserted else { throw .twice(key.quoted) }
                guard let found = ServiceName(name).flatMap({ Publication(key, service: $0) })
                else { throw .invalid(name, "the name of a service", like: "example.com=web") }
                return found
            }
        }

    static let redirects: SettingKind<[String: HostRedirect]> =
        .map("host=host", like: "www.example.com=example.com") { node throws(SettingError) in
            try node.dictionary { source, target throws(SettingError) in
                if let redirect = HostRedirect(target) { return (try host(source), redirect) }
                let example: String = "example.com or https://example.com:8443, without a path"
                throw .invalid(target, "a target", like: example)
            }
        }

    static let maintenance: SettingKind<Set<String>> =
        .list("host") { texts throws(SettingError) in
            Set(try texts.filter { $0 != Publication.anyHost }.map(host))
                .union(texts.filter { $0 == Publication.anyHost })
        }

    /// A key is like `503` or `example.com/maintenance`.
    static let pages: SettingKind<ErrorPages> =
        .map("status=path", like: "503=/etc/pingd/503.html", commas: .inTexts) {
            node throws(SettingError) in
            var pages = ErrorPages()
            _ = try node.pairs { place, path throws(SettingError) in
                let names: [String] = place.parts(separatedBy: "/", atMost: 2)
                guard let occasion = names.last.flatMap(ErrorPages.Occasion.init) else {
                    throw SettingError(
                        "\(place.quoted) has no page",
                        nextStep:
                            "use 502, 503, 504 or maintenance, or write it like example.com/503"
                    )
                }
                let site: String? = names.count == 2 ? try host(names[0]) : nil
                guard pages.byHost[site]?[occasion] == nil else { throw .twice(place.quoted) }
                pages.byHost[site, default: [:]][occasion] = try page(at: path)
            }
            return pages
        }

    static let stickiness: SettingKind<[ServiceName: Stickiness]> =
        .map("name=how", like: "web=cookie") { node throws(SettingError) in
            try node.dictionary { key, word throws(SettingError) in
                guard let kind = Stickiness(rawValue: word.lowercased()) else {
                    throw .notAChoice(word, of: Stickiness.self)
                }
                return (try InstanceScope(key).whole(like: word), kind)
            }
        }

    static func place(_ text: String) throws(SettingError) -> SitePlace {
        if let place = SitePlace(text) { return place }
        let example: String =
            "example.com or example.com/api, in ASCII and without http:// and port"
        throw .invalid(text, "a host with an optional plain path", like: example)
    }

    private static func host(_ text: String) throws(SettingError) -> String {
        if let host = Publication.host(text), host != Publication.anyHost { return host }
        throw .invalid(
            text,
            "a host",
            like: "example.com, in ASCII and without http://, port and path"
        )
    }

    static func page(at path: String) throws(SettingError) -> ErrorPages.Page {
        let text: String = try SettingFile.text(path, limitBytes: ErrorPages.Page.limit).text
        if !text.isEmpty { return ErrorPages.Page(Array(text.utf8), path: path) }
        throw SettingError("\(path) is empty", nextStep: "write the page into it", ofTarget: true)
    }
}

extension Configuration {
    /// Refuses redirects without an end, and options that would have no effect.
    func checkSiteOptions() throws(StartFailure) {
        if let cycle = published.redirectCycle {
            throw refusal(
                of: ["public-redirect"],
                "\(cycle[0]) is redirected in a loop (\(cycle.joined(separator: " to ")))",
                nextStep: "use a target that is not redirected"
            )
        }
        if let both = published.publications.first(where: { published.redirects[$0.host] != nil }) {
            throw refusal(
                of: ["public-redirect"],
                "\(both.host) is also published",
                nextStep: "remove one"
            )
        }
        let hosts: [(setting: String, hosts: [String])] = [
            ("public-maintenance", Array(published.maintenance)),
            ("public-page", published.pages.byHost.keys.compactMap(\.self)),
        ]
        for (setting, hosts) in hosts {
            guard let host = hosts.filter({ !published.mayServe($0) }).min() else { continue }
            throw refusal(
                of: [setting],
                "\(host) is not published",
                nextStep: "use a host of --publish"
            )
        }
        let asked = Set<ServiceName>(
            published.publications.map(\.service) + published.logins.map(\.service)
        )
        for (service, kind) in published.stickiness.sorted(by: { $0.key < $1.key })
        where !asked.contains(service) && published.domains.isEmpty {
            guard forwards.contains(where: { $0.service == service }) else {
                throw refusal(
                    of: ["service-sticky"],
                    "this node neither publishes nor forwards \(service)",
                    nextStep: "give the setting to the nodes that do"
                )
            }
            guard kind == .address else {
                throw refusal(
                    of: ["service-sticky"],
                    "a forward has no cookies",
                    nextStep: "write \(service)=address"
                )
            }
        }
    }
}
