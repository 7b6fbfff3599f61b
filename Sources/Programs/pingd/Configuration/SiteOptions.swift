// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import ServiceRouting
import Terminal
import TextForms

/// Reads the settings that add to what is published: redirects, pages, maintenance and stickiness.
enum SiteOptions {
    static func redirects(_ texts: [String]) throws(SettingError) -> [String: HostRedirect] {
        var redirects: [String: HostRedirect] = [:]
        for text in try PlainText.items(texts) {
            let (source, target) = try pair(text, like: "www.example.com=example.com")
            guard let redirect = HostRedirect(target) else {
                throw SettingError(
                    "\(target.quoted) is not a target",
                    nextStep: "write it like example.com or "
                        + "https://example.com:8443, without a path"
                )
            }
            guard redirects.updateValue(redirect, forKey: try host(source)) == nil else {
                throw SettingError("\(source.quoted) is redirected twice", nextStep: "remove one")
            }
        }
        return redirects
    }

    static func hosts(_ texts: [String]) throws(SettingError) -> Set<String> {
        Set(
            try PlainText.items(texts).map { text throws(SettingError) in
                text == Publication.anyHost ? text : try host(text)
            }
        )
    }

    /// Reads texts like `503=busy.html` and `example.com/maintenance=soon.html`, and their files.
    static func pages(_ texts: [String]) throws(SettingError) -> ErrorPages {
        var pages = ErrorPages()
        for text in texts {
            let (place, path) = try pair(text, like: "503=/etc/pingd/503.html")
            let names: [String] = place.parts(separatedBy: "/", atMost: 2)
            guard let occasion = names.last.flatMap(ErrorPages.Occasion.init) else {
                throw SettingError(
                    "\(place.quoted) has no page",
                    nextStep: "use 502, 503, 504 or maintenance, or write it like example.com/503"
                )
            }
            let site: String? = names.count == 2 ? try host(names[0]) : nil
            let page: ErrorPages.Page = try page(at: path)
            guard pages.byHost[site, default: [:]].updateValue(page, forKey: occasion) == nil else {
                throw SettingError("\(place.quoted) has two pages", nextStep: "remove one")
            }
        }
        return pages
    }

    static func stickiness(_ texts: [String]) throws(SettingError) -> [ServiceName: Stickiness] {
        var services: [ServiceName: Stickiness] = [:]
        for text in try PlainText.items(texts) {
            let (scope, word) = try InstanceScope.pair(text, like: "web=cookie")
            guard scope.id == nil else {
                throw SettingError(
                    "it holds for all instances",
                    nextStep: "write \(scope.service)=\(word)"
                )
            }
            guard let kind = Stickiness(rawValue: word.lowercased()) else {
                throw .notAChoice(word, of: Stickiness.self)
            }
            guard services.updateValue(kind, forKey: scope.service) == nil else {
                throw SettingError("\(scope.service) is given twice", nextStep: "remove one")
            }
        }
        return services
    }

    private static func pair(_ text: String, like example: String) throws(SettingError)
        -> (String, String)
    {
        let sides: [String] = text.parts(separatedBy: "=", atMost: 2).map(\.trimmed)
        guard sides.count == 2, !sides.contains("") else {
            throw SettingError("\(text.quoted) is not valid", nextStep: "write it like \(example)")
        }
        return (sides[0], sides[1])
    }

    private static func host(_ text: String) throws(SettingError) -> String {
        guard let host = Publication.host(text), host != Publication.anyHost else {
            throw SettingError(
                "\(text.quoted) is not a host",
                nextStep: "write it like example.com, in ASCII and without http://, port and path"
            )
        }
        return host
    }

    static func page(at path: String) throws(SettingError) -> ErrorPages.Page {
        let bytes = Array(try text(at: path, limitBytes: ErrorPages.Page.limit, of: "page").utf8)
        guard !bytes.isEmpty else {
            throw SettingError(
                "\(path) is empty",
                nextStep: "write the page into it",
                ofTarget: true
            )
        }
        return ErrorPages.Page(bytes, path: path)
    }

    /// Reads a file of text as UTF-8; `kind` is what an error calls it.
    static func text(at path: String, limitBytes limit: Int, of kind: String) throws(SettingError)
        -> String
    {
        let bytes: [UInt8]
        do {
            bytes = try InputFile.read(path, limitBytes: limit)
        } catch {
            switch error {
            case .unreadable(let errno):
                throw SettingError(.unreadable(path, errno: errno), ofTarget: true)
            case .tooLarge:
                throw SettingError(
                    "\(path) is larger than \(limit / 1_024) KiB",
                    nextStep: "use a smaller \(kind)",
                    ofTarget: true
                )
            }
        }
        guard let text = InputFile.text(bytes) else {
            throw SettingError(.notUTF8(path, bytes), ofTarget: true)
        }
        return text
    }
}

extension Configuration {
    /// Refuses redirects without an end, and options that would have no effect.
    func checkSiteOptions() throws(StartFailure) {
        if let cycle = published.redirectCycle {
            throw refusal(
                of: ["public-redirect"],
                "\(cycle[0]) is redirected in a circle (\(cycle.joined(separator: " to ")))",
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
            guard let host = hosts.filter({ published.publishedName(of: $0) == nil }).min() else {
                continue
            }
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
        where !asked.contains(service) {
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
