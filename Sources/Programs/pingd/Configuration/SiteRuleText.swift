// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import MemberAddresses
import Terminal
import TextForms
import Wire
import YAMLText

/// Reads the setting `site`, whose texts are like `shop.example.com/git timeout=10m`.
enum SiteRuleText {
    static let setting: String = "site"

    private static let example: String = "\"example.com max-body=100MB\""
    private static let passwordFileBytes: Int = 1 << 20

    static func rules(_ texts: [String], _ configuration: Configuration) throws(SettingError)
        -> [SitePlace: SiteRule]
    {
        var rules: [SitePlace: SiteRule] = [:]
        var given: [(place: SitePlace, key: SiteRuleKey)] = []
        var seen: Set<[String]> = []
        var files: [String: PasswordFile] = [:]
        for (index, text) in texts.enumerated() {
            do throws(SettingError) {
                let (place, name, value) = try parts(of: text)
                let key: SiteRuleKey = try key(named: name)
                given.append((place, key))
                guard seen.insert([place.text, name]).inserted || key.isList else {
                    throw SettingError("\(place.text) has \(name) twice", nextStep: "remove one")
                }
                try set(
                    key,
                    to: value,
                    in: &rules[place, default: SiteRule()],
                    &files,
                    configuration
                )
            } catch {
                throw error.about(item: index)
            }
        }
        var settings: PublicSettings = configuration.published
        settings.rules = rules
        try check(settings, given)
        return rules
    }

    /// The place and the key of a text; for a header, also its name.
    static func subject(of text: String) -> String {
        guard let (place, key, value) = try? parts(of: text) else { return text }
        let isHeader: Bool = [.header, .requestHeader].contains(SiteRuleKey(rawValue: key))
        return "\(place.text) \(key) " + (isHeader ? value.part(before: ":").lowercased() : "")
    }

    /// The value of a request's header may be a secret.
    static func hidingSecret(in text: String) -> String {
        guard let rule = try? parts(of: text), SiteRuleKey(rawValue: rule.key) == .requestHeader,
            rule.value.parts(separatedBy: ":", atMost: 2).last?.trimmed.isEmpty == false
        else { return text }
        return text.part(before: ":") + ": (hidden)"
    }

    /// Judges the rules together; `given` tells which text has each key.
    private static func check(
        _ settings: PublicSettings,
        _ given: [(place: SitePlace, key: SiteRuleKey)]
    ) throws(SettingError) {
        let check = SiteRuleCheck(settings)
        if let index = given.firstIndex(where: {
            settings.rules[$0.place]?.isIntended != true && !check.serves($0.place)
        }) {
            throw SettingError(
                "\(given[index].place.text.quoted) matches nothing that is published",
                nextStep: "use a host and a path of --publish, or remove it"
            ).about(item: index)
        }
        guard let fault = check.fault else { return }
        let index: Int? =
            given.firstIndex { $0 == (fault.place, fault.key) }
            ?? given.firstIndex { $0.key == fault.key }
        throw SettingError(fault.problem, nextStep: fault.remedy).about(item: index ?? 0)
    }

    private static func parts(of text: String) throws(SettingError) -> (
        SitePlace, key: String, value: String
    ) {
        let words: [String] = text.trimmed.parts(separatedBy: " ", atMost: 2)
        guard words.count == 2,
            case let pair = words[1].parts(separatedBy: "=", atMost: 2).map(\.trimmed),
            pair.count == 2
        else {
            throw SettingError("\(text.quoted) is not valid", nextStep: "write it like \(example)")
        }
        guard let place = SitePlace(words[0]) else {
            throw SettingError(
                "\(words[0].quoted) is not a host with an optional plain path",
                nextStep:
                    "write it like example.com or example.com/api, "
                    + "in ASCII and without http:// and port"
            )
        }
        return (place, pair[0], pair[1])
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
        to value: String,
        in rule: inout SiteRule,
        _ files: inout [String: PasswordFile],
        _ configuration: Configuration
    ) throws(SettingError) {
        // An `allow` or a `password-file` that a template has left empty must not open the site.
        guard !value.isEmpty else {
            throw SettingError("\(key.rawValue) is empty", nextStep: "give a value or leave it out")
        }
        switch key {
        case .maxBody where value == "0":
            throw SettingError("max-body is 0", nextStep: "for no limit, leave the key out")
        case .maxBody:
            rule.maxBody = try SettingKind<Int>.size(1...Int.max).read([value], configuration)
        case .timeout:
            let times: ClosedRange<Duration> = .milliseconds(100)...ProxySettings.longestTimeout
            rule.timeout = try SettingKind<Duration>.time(times).read([value], configuration)
        case .buffer: rule.buffers = try SettingKind<Bool>.on.read([value], configuration)
        case .compress: rule.compresses = try SettingKind<Bool>.on.read([value], configuration)
        case .intended: rule.isIntended = try SettingKind<Bool>.on.read([value], configuration)
        case .allow:
            rule.allowed = (rule.allowed ?? []) + (try value.parts(separatedBy: ",").map(network))
        case .header: try SiteHeaderText.add(value, to: &rule.headers)
        case .requestHeader: try SiteHeaderText.add(value, toRequest: &rule.requestHeaders)
        case .authHeaders:
            rule.loginHeaders = (rule.loginHeaders ?? []) + (try SiteHeaderText.names(in: value))
        case .authHost:
            rule.loginHost = .some(value == "off" ? nil : try SiteHeaderText.host(value))
        case .stripPrefix:
            rule.stripsPrefix = try SettingKind<Bool>.on.read([value], configuration)
        case .auth: rule.login = .some(try loginServer(value))
        case .redirect, .respond:
            guard rule.answer == nil else {
                throw SettingError(
                    "redirect and respond exclude each other",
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
                "\(code) is no status that respond can give",
                nextStep: "use 200 to 299, or 400 to 599; for 3xx, use redirect"
            )
        }
        return .status(UInt16(code))
    }

    /// Reads a network, or a single address.
    static func network(_ text: String) throws(SettingError) -> NetworkPrefix {
        let single: String = text.trimmed + (text.contains(":") ? "/128" : "/32")
        guard let network = NetworkPrefix(cidr: text.trimmed) ?? NetworkPrefix(cidr: single) else {
            throw SettingError(
                "\(text.quoted) is not a network",
                nextStep: "write it like 10.0.0.0/24"
            )
        }
        return network
    }

    static func passwords(at path: String) throws(SettingError) -> PasswordFile {
        PasswordFile(try SiteOptions.text(at: path, limitBytes: passwordFileBytes, of: "file"))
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
            case .repeated(let line): (line, "the user stands twice", "remove one line")
            case .unknownHash(let line): (line, "libcrypt cannot check this hash", remedy)
            case .tooCostly(let line): (line, "bcrypt's cost is above 15", remedy)
            }
        return SettingError("\(path):\(line): \(problem)", nextStep: nextStep).sentence
    }

    // MARK: Variables and the file

    /// Splits a variable at the commas before a site; a header's value may have others.
    static func split(_ text: String) -> [String] {
        text.parts(separatedBy: ",").reduce(into: []) { texts, part in
            let isRule: Bool =
                (try? parts(of: part)).map {
                    $0.0.host.contains(".") || SiteRuleKey(rawValue: $0.key) != nil
                } == true
            if isRule || texts.isEmpty {
                texts.append(part)
            } else {
                texts[texts.count - 1] += "," + part
            }
        }
    }

    /// The texts of the file's form, each with its line; `nil` for another shape.
    static func texts(of sites: [(key: YAMLNode, value: YAMLNode)]) -> [(text: String, line: Int)]?
    {
        var texts: [(text: String, line: Int)] = []
        for (site, rule) in sites {
            guard let place = site.text, case .mapping(let pairs) = rule.content else { return nil }
            for (key, value) in pairs {
                guard let name = key.text, let values = values(of: value) else { return nil }
                texts += values.map { ("\(place) \(name)=\($0.text)", max(key.line, $0.line)) }
            }
        }
        return texts
    }

    private static func values(of node: YAMLNode) -> [(text: String, line: Int)]? {
        let values: [(text: String?, line: Int)] =
            switch node.content {
            case .scalar: [(node.value, 0)]
            case .sequence(let items):
                items.flatMap { item -> [(text: String?, line: Int)] in
                    guard case .mapping(let pairs) = item.content else {
                        return [(item.value, item.line)]
                    }
                    return headers(pairs)
                }
            case .mapping(let pairs): headers(pairs)
            }
        guard !values.contains(where: { $0.text == nil }) else { return nil }
        return values.isEmpty ? [("", 0)] : values.map { ($0.text ?? "", $0.line) }
    }

    private static func headers(_ pairs: [(key: YAMLNode, value: YAMLNode)])
        -> [(text: String?, line: Int)]
    {
        pairs.indices.map { (header(at: $0, in: pairs), pairs[$0].key.line) }
    }

    /// In braces, YAML makes a name without a value of what follows a comma, and of `NAME:VALUE`.
    ///
    /// Such a name stays as it is written, so that it cannot pass for the removal of a header. The
    /// rest of a cut value, such as `https://b.example`, must not pass for `NAME:VALUE` either.
    private static func header(at index: Int, in pairs: [(key: YAMLNode, value: YAMLNode)])
        -> String?
    {
        let (key, value) = pairs[index]
        guard let name = key.text, let text = value.value else { return key.text }
        let followsComma: Bool = index > 0 && pairs[index - 1].value.line == key.line
        if value.isVoid, followsComma, !pairs[index - 1].value.isVoid {
            return name.part(before: ":")
        }
        return value.isVoid && (followsComma || name.contains(":")) ? name : "\(name): \(text)"
    }
}
