// SPDX-License-Identifier: Apache-2.0

/// Finds the variables of nginx, Caddy and shells in a value that was copied from their settings.
///
/// pingd would send them as they stand. A `$` or a brace alone is no sign: secrets and JSON have
/// them too.
enum Placeholders {
    /// The first words of nginx's usual variables, like `$remote_addr`.
    private static let ofNginx: Set<Substring> = [
        "arg", "args", "connection", "cookie", "host", "hostname", "http", "https", "is", "proxy",
        "query", "remote", "request", "scheme", "server", "ssl", "upstream", "uri",
    ]

    static func refuse(in value: String) throws(SettingError) {
        guard let found = first(in: value) else { return }
        throw SettingError(
            "\(found) is a placeholder, which pingd does not fill in",
            nextStep:
                "write fixed text; pingd passes on the client's address, host and query itself"
        )
    }

    private static func first(in value: String) -> String? {
        for rest in value.split(separator: "$", omittingEmptySubsequences: false).dropFirst() {
            let name: Substring = rest.prefix(while: isOfName)
            if ofNginx.contains(name.prefix { $0 != "_" }) { return "$\(name)" }
        }
        for rest in value.split(separator: "{", omittingEmptySubsequences: false).dropFirst() {
            let name: Substring = rest.prefix { isOfName($0) || "$.-".contains($0) }
            // Hex digits in braces are a GUID.
            let isWord: Bool = name.contains { $0.isLetter && !$0.isHexDigit }
            if isWord, rest.dropFirst(name.count).first == "}" { return "{\(name)}" }
        }
        return nil
    }

    private static func isOfName(_ character: Character) -> Bool {
        character.isLetter || character.isNumber || character == "_"
    }
}
