// SPDX-License-Identifier: Apache-2.0

import GatewayTraffic
import HTTP1
import Terminal
import TextForms

/// Reads the headers in the rules of sites, like `X-Frame-Options: DENY`.
enum SiteHeaderText {
    /// Bytes of all headers of one key of a rule.
    private static let headerBytes: Int = 16 << 10

    /// Adds a header of the key `header` or `request-header`; a text without a value is refused.
    static func add(_ name: String, _ value: String?, as key: SiteRuleKey, to rule: inout SiteRule)
        throws(SettingError)
    {
        let header: SiteRule.Header = try header(name, value)
        guard key == .requestHeader else {
            guard header.isReserved else { return try append(header, to: &rule.headers) }
            let problem: String = "the header \(name) is part of how pingd sends a response"
            throw SettingError(problem, nextStep: "remove it")
        }
        if !header.isScriptName { try checkSettable(name) }
        try Placeholders.refuse(in: header.value)
        let host: String? = Publication.host(HostPort(authority: header.value).host)
        if name.lowercased() == "host",
            host?.hasPrefix("*") != false || header.value.contains(where: { " /".contains($0) })
        {
            throw .invalid(header.value, "a host", like: "Host: localhost:3000")
        }
        try append(header, to: &rule.requestHeaders)
    }

    /// Reads the value of `auth-host`.
    static func host(_ text: String) throws(SettingError) -> String {
        let parts = HostPort(authority: text)
        guard let host = Publication.host(parts.host), !host.hasPrefix("*"),
            parts.port.map({ HostPort.portNumber($0) != nil }) != false
        else {
            throw .invalid(text, "a host", like: "auth.example.com, without https://; or off")
        }
        return host + (parts.port.map { ":" + $0 } ?? "")
    }

    /// Reads the value of `auth-headers`.
    static func names(in text: String) throws(SettingError) -> [String] {
        let names: [String] = text.parts(separatedBy: ",").map(\.trimmed)
        for name in names {
            guard (try? header(name, "x")) != nil, name.lowercased() != "host" else {
                throw SettingError(
                    "\(name.quoted) is not a header that a login server can set",
                    nextStep: "write it like [Remote-User, Remote-Email]"
                )
            }
            try checkSettable(name)
        }
        return names
    }

    private static func checkSettable(_ name: String) throws(SettingError) {
        guard !HeaderFields.isSettable(name) else { return }
        throw SettingError(
            "the header \(name) is part of how pingd sends a request, or can change its path",
            nextStep: name.contains("_") ? "write it with hyphens, or remove it" : "remove it"
        )
    }

    private static func header(_ name: String, _ value: String?) throws(SettingError)
        -> SiteRule.Header
    {
        let word: Substring = name.prefix {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0))
        }
        // What follows the name may be a secret.
        let shown: String = (word == name ? name : word + "...").quoted
        guard !name.hasPrefix("-") else {
            let step: String = "write \(word == name ? name.dropFirst() : "NAME"): \"\""
            throw SettingError("\(shown) removes no header", nextStep: step)
        }
        guard let value, word == name, !name.isEmpty, !value.hasPrefix(":"),
            value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F })
        else {
            throw SettingError(
                "\(shown) is not a header",
                nextStep: value != nil
                    ? "write one line like X-Frame-Options: DENY"
                    : #"write it like Cache-Control: "private, no-store", or with "" to remove one"#
            )
        }
        if let key = furtherKey(in: value) {
            throw SettingError(
                "\(key) would be a part of the header \(name)",
                nextStep: "give each key in a rule of its own"
            )
        }
        // No shell or YAML has read the quotation marks within a flag.
        return SiteRule.Header(name, value == "\"\"" ? "" : value)
    }

    private static func append(_ header: SiteRule.Header, to headers: inout [SiteRule.Header])
        throws(SettingError)
    {
        guard !headers.contains(where: { $0.name.lowercased() == header.name.lowercased() })
        else {
            throw SettingError(
                "the header \(header.name) is given twice",
                nextStep: "join the values with a comma"
            )
        }
        headers.append(header)
        guard
            headers.reduce(0, { $0 + $1.name.utf8.count + $1.value.utf8.count }) <= headerBytes
        else {
            throw SettingError(
                "the headers exceed \(headerBytes >> 10) KiB",
                nextStep: "use shorter ones"
            )
        }
    }

    /// A key that follows a header's value; the value's own parameters follow a comma or semicolon.
    private static func furtherKey(in value: String) -> String? {
        let words: [String] = value.parts(separatedBy: " ")
        return zip(words, words.dropFirst()).lazy
            .filter { !$0.0.hasSuffix(",") && !$0.0.hasSuffix(";") && $0.1.contains("=") }
            .map { $0.1.part(before: "=") }.first { SiteRuleKey(rawValue: $0) != nil }
    }
}
