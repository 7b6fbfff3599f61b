// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import MemberAddresses
import Terminal
import TextForms
import Wire

/// Reads the setting `site`; a flag is like `shop.example.com/git timeout=10m`.
enum SiteRuleText {
    static let setting: String = "site"
    static let kind = SettingKind<[SitePlace: SiteRule]>(
        shape: shape,
        valueName: "rule",
        read: rules
    )

    private static let passwordFileBytes: Int = 1 << 20
    private static let shape = SettingShape(
        form: .list,
        commas: .before(beginsRule),
        example: "example.com max-body=100MB"
    ) { path in
        if path.isEmpty { return .init(separator: " ", canonical: SiteOptions.canonical) }
        if path.count == 1 { return .init { $0.trimmed } }
        let isHeader: Bool = [.header, .requestHeader].contains(SiteRuleKey(rawValue: path[1]))
        return isHeader && path.count == 2 ? .init(separator: ":", isOptional: true) : nil
    }

    /// Whether a text after a comma is another rule, and not the rest of a header's value.
    @Sendable private static func beginsRule(_ text: String) -> Bool {
        let words: [String] = text.parts(separatedBy: " ", atMost: 2)
        guard words.count == 2, words[1].contains("="), let place = SitePlace(words[0]) else {
            return false
        }
        let key: String = words[1].part(before: "=").trimmed
        return place.host.contains(".") || SiteRuleKey(rawValue: key) != nil
    }

    @Sendable private static func rules(_ sites: SettingNode, _ configuration: Configuration)
        throws(SettingError) -> [SitePlace: SiteRule]
    {
        var rules: [SitePlace: SiteRule] = [:]
        var given: [(place: SitePlace, key: SiteRuleKey, origin: Origin)] = []
        var files: [String: PasswordFile] = [:]
        for site in sites.children {
            for entry in site.children {
                do throws(SettingError) {
                    let place: SitePlace = try SiteOptions.place(site.key)
                    let key: SiteRuleKey = try key(named: entry.key.trimmed)
                    given.append((place, key, entry.origin))
                    guard entry.items.count < 2 || key.isList else {
                        throw .twice("\(key.rawValue) of \(place.text)")
                    }
                    var rule: SiteRule = rules[place] ?? SiteRule()
                    try entry.forEach { value throws(SettingError) in
                        try set(key, at: place, to: value, in: &rule, &files, configuration)
                    }
                    for header in entry.children {
                        try header.forEach { value throws(SettingError) in
                            try SiteHeaderText.add(header.key.trimmed, value, as: key, to: &rule)
                        }
                    }
                    rules[place] = rule
                } catch {
                    throw error.at(entry.origin)
                }
            }
        }
        var settings: PublicSettings = configuration.published
        settings.rules = rules
        try check(settings, given)
        return rules
    }

    /// Judges the rules together.
    private static func check(
        _ settings: PublicSettings,
        _ given: [(place: SitePlace, key: SiteRuleKey, origin: Origin)]
    ) throws(SettingError) {
        let check = SiteRuleCheck(settings)
        if let idle = given.first(where: {
            settings.rules[$0.place]?.isIntended != true && !check.serves($0.place)
        }) {
            throw SettingError(
                "\(idle.place.text.quoted) matches nothing that is published",
                nextStep: "use a host and a path of --publish, or remove it"
            ).at(idle.origin)
        }
        guard let fault = check.fault else { return }
        let entry = given.first { ($0.place, $0.key) == (fault.place, fault.key) }
        throw SettingError(fault.problem, nextStep: fault.remedy).at(entry?.origin)
    }

    private static func key(named name: String) throws(SettingError) -> SiteRuleKey {
        if let key = SiteRuleKey(rawValue: name) { return key }
        let names: [String] = SiteRuleKey.allCases.map(\.rawValue)
        throw SettingError(
            "unknown key \(name.quoted)",
            nextStep: Setting.nearest(to: name, among: names).map { "did you mean \"\($0)\"?" }
                ?? "use \(names.joined(separator: ", "))"
        )
    }

    private static func set(
        _ key: SiteRuleKey,
        at place: SitePlace,
        to value: String,
        in rule: inout SiteRule,
        _ files: inout [String: PasswordFile],
        _ configuration: Configuration
    ) throws(SettingError) {
        // An `allow` or a `password-file` that a template has left empty must not open the site.
        guard !value.isEmpty else {
            throw SettingError("\(key.rawValue) is empty", nextStep: "give a value or leave it out")
        }
        let node = SettingNode(value)
        switch key {
        case .maxBody where value == "0":
            throw SettingError("max-body is 0", nextStep: "for no limit, leave the key out")
        case .maxBody:
            rule.maxBody = try SettingKind<Int>.size(1...Int.max).read(node, configuration)
        case .timeout:
            let times: ClosedRange<Duration> = .milliseconds(100)...ProxySettings.longestTimeout
            rule.timeout = try SettingKind<Duration>.time(times).read(node, configuration)
        case .buffer: rule.buffers = try SettingKind<Bool>.on.read(node, configuration)
        case .compress: rule.compresses = try SettingKind<Bool>.on.read(node, configuration)
        case .intended: rule.isIntended = try SettingKind<Bool>.on.read(node, configuration)
        case .allow:
            rule.allowed = (rule.allowed ?? []) + (try value.parts(separatedBy: ",").map(network))
        case .deny where value == "off": rule.denied = rule.denied ?? []
        case .deny:
            rule.denied = (rule.denied ?? []) + (try value.parts(separatedBy: ",").map(network))
        case .rateLimit where value == "off": rule.rateLimits = []
        case .rateLimit:
            let example: String =
                "10/m, 5/15m or 10/m POST PUT, with a period from 1s to 1d; or off"
            guard let limit = RateLimit(value) else { throw .invalid(value, like: example) }
            rule.rateLimits = [.init(limit, at: place)]
        case .header, .requestHeader: try SiteHeaderText.add(value, nil, as: key, to: &rule)
        case .authHeaders:
            rule.loginHeaders = (rule.loginHeaders ?? []) + (try SiteHeaderText.names(in: value))
        case .authHost:
            rule.loginHost = .some(value == "off" ? nil : try SiteHeaderText.host(value))
        case .stripPrefix:
            rule.stripsPrefix = try SettingKind<Bool>.on.read(node, configuration)
        case .auth: rule.login = .some(try loginServer(value))
        case .redirect, .respond:
            guard rule.answer == nil else {
                throw SettingError(
                    "redirect and respond are mutually exclusive",
                    nextStep: "remove one"
                )
            }
            rule.answer = .some(value == "off" ? nil : try answer(key, value))
            rule.isRedirect = key == .redirect
        case .passwordFile where value == "off": rule.passwords = .some(nil)
        case .passwordFile:
            if files[value] == nil { files[value] = try passwords(at: value) }
            rule.passwords = files[value]
            rule.passwordPath = value
        }
    }

    private static func loginServer(_ text: String) throws(SettingError) -> LoginServer? {
        guard text != "off" else { return nil }
        guard let server = LoginServer(text) else {
            throw SettingError(
                "\(text.quoted) is not a service with a path",
                nextStep: text.contains(" ")
                    ? "give each key in a rule of its own"
                    : "write it like login/verify, where login is the name of a service; or off"
            )
        }
        return server
    }

    private static func answer(_ key: SiteRuleKey, _ text: String) throws(SettingError)
        -> SiteAnswer
    {
        guard key == .respond else {
            try Placeholders.refuse(in: text)
            if let redirect = SiteAnswer(redirectTo: text) { return redirect }
            throw SettingError(
                "\(text.quoted) is neither a path nor a URL",
                nextStep:
                    "write it like /dav/ or https://example.com/dav/, in ASCII and without spaces"
            )
        }
        guard let code = Int(text) else { return .page(try SiteOptions.page(at: text)) }
        guard (200..<300).contains(code) || (400..<600).contains(code) else {
            throw SettingError(
                "\(code) is not a status that respond can return",
                nextStep: "use 200 to 299, or 400 to 599; for 3xx, use redirect"
            )
        }
        return .status(UInt16(code))
    }

    /// Reads a network, or a single address.
    static func network(_ text: String) throws(SettingError) -> NetworkPrefix {
        let single: String = text.trimmed + (text.contains(":") ? "/128" : "/32")
        guard let network = NetworkPrefix(cidr: text.trimmed) ?? NetworkPrefix(cidr: single) else {
            throw .invalid(text, "a network", like: "10.0.0.0/24")
        }
        return network
    }

    static func passwords(at path: String) throws(SettingError) -> PasswordFile {
        PasswordFile(try SettingFile.text(path, limitBytes: passwordFileBytes).text)
    }

    /// Says why a line of the password file at `path` admits no user.
    static func sentence(on flaw: PasswordFile.Flaw, at path: String) -> String {
        let remedy: String = "write it with htpasswd -B \(path) USER"
        let (line, problem, nextStep): (Int, String, String) =
            switch flaw {
            case .apr1(let line):
                (line, "pingd cannot check apr1, the MD5 hash of htpasswd", remedy)
            case .malformed(let line): (line, "not like USER:HASH", remedy)
            case .joined(let line):
                (line, "two users share a line", "break it before the second name")
            case .repeated(let line): (line, "the user is listed twice", "remove one line")
            case .unknownHash(let line): (line, "libcrypt cannot check this hash", remedy)
            case .tooCostly(let line): (line, "bcrypt's cost is above 15", remedy)
            }
        return SettingError("\(path):\(line): \(problem)", nextStep: nextStep).sentence
    }
}
