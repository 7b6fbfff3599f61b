// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// What other programs call the options of pingctl.
enum OptionSynonyms {
    /// Options by their names without dashes; of several, the first that the command has counts.
    ///
    /// An empty text: the option can be left out.
    private static let names: [String: [String]] = [
        "H": ["--url"], "a": [""], "addr": ["--url"], "address": ["--url"], "all": [""],
        "all-namespaces": [""], "A": [""], "b": ["--text"], "body": ["--text"],
        "c": ["--concurrency", "--count"], "ca-file": ["--cacert"], "cert": ["--client-cert"],
        "client": ["--client-cert"], "d": ["--text"], "data": ["--text"],
        "f": ["--follow", "--watch", "--file", "--yes", ""], "filter": ["--name"],
        "follow": ["--watch", ""], "force": ["--yes", ""], "format": ["-o"],
        "host": ["--url"], "http-addr": ["--url"], "i": ["--interval"], "json": ["-o json"],
        "key-file": ["--client-key"], "l": ["--meta"], "label": ["--meta"], "last": ["--limit"],
        "lines": ["--limit"], "m": ["--text"], "max": ["--limit", "--count"],
        "member": ["--to", "--node"], "message": ["--text"], "msg": ["--text"],
        "n": ["--limit", "--count"], "ndjson": ["-o ndjson"], "nearest": ["--near"],
        "node": ["--to", "--member"], "number": ["--limit", "--count"], "payload": ["--text"],
        "prune": [""], "relay-factor": ["--relay"], "rpc-addr": ["--url"],
        "s": ["--size", "--since"], "selector": ["--meta"],
        "server": ["--url"], "status": ["--state"], "t": ["--to", "--type", "--types"],
        "tag": ["--meta"], "tags": ["--meta"], "tail": ["--limit"], "target": ["--to"],
        "type": ["--types"], "types": ["--type"], "w": ["--watch", "--follow", ""],
        "watch": ["--follow", ""], "wide": ["-o wide"], "x": ["--proxy"],
        "y": ["--yes"],
    ]
    /// What to do instead, where a value cannot be taken over.
    private static let advice = [
        "install": "write the key to a file, and pass it to pingctl keys install FILE",
        "insecure": "to trust the node's certificate, pass its CA with --cacert FILE",
        "k": "to trust the node's certificate, pass its CA with --cacert FILE",
        "rpc-auth": "write the token to a file, and pass --token-file FILE",
        "token": "write the token to a file, and pass --token-file FILE",
        "u": "write user and password to ~/.netrc, and pass --netrc",
        "user": "write user and password to ~/.netrc, and pass --netrc",
    ]

    static func advice(on option: String) -> String? { advice[key(option)] }

    /// The words for an option that the command does not have; `nil` if none is near.
    static func renamed(_ option: String, in syntax: CommandSyntax) -> [String]? {
        let key = key(option)
        // Go programs write long options with one dash.
        if key.count > 1, syntax.options["--" + key] != nil { return ["--" + key] }
        for name in names[key] ?? [] {
            let words = name.split(separator: " ").map(String.init)
            guard let first = words.first else { return [] }
            if syntax.options[first] != nil { return words }
        }
        guard key.count > 2 else { return nil }
        let known = syntax.options.keys.filter { $0.hasPrefix("--") }.map { $0.dropFirst(2) }
        return CommandSynonyms.nearest(to: key, among: known.sorted().map(String.init))
            .map { ["--" + $0] }
    }

    private static func key(_ option: String) -> String { String(option.drop { $0 == "-" }) }

    /// The options for arguments that a command does not take; `nil` if their meaning is not clear.
    ///
    /// `given` are the options that the command line has already.
    static func options(
        for arguments: [String],
        of command: [String],
        given: Set<String>
    ) -> [String]? {
        guard let first = arguments.first else { return [] }
        let isNumber = Int(first) != nil
        if arguments.count == 1, first.contains("://") || first.hasPrefix("unix:") {
            return ["--url", first]
        }
        switch command.joined(separator: " ") {
        case "send": return message(arguments, given)
        case "broadcast": return content(arguments)
        case "wait": return isNumber ? ["--members", first] : repeated("--member", arguments)
        case "events": return ["--types", arguments.joined(separator: ",")]
        case "history" where arguments.count == 1: return ["--member", first]
        case "messages" where isNumber: return ["--limit", first]
        case "status" where arguments.count == 1, "self" where arguments.count == 1,
            "metrics" where arguments.count == 1:
            return ["--node", first]
        default: return nil
        }
    }

    /// `NAME TEXT`, or the one of both that no option gives.
    private static func message(_ arguments: [String], _ given: Set<String>) -> [String]? {
        let hasContent = !given.isDisjoint(with: ["--text", "--json", "--file", "--key"])
        let hasRecipient = !given.isDisjoint(with: [
            "--to", "--owner", "--near", "--meta", "--service",
        ])
        if hasContent { return hasRecipient ? nil : repeated("--to", arguments) }
        guard !hasRecipient, arguments.count > 1 else { return content(arguments) }
        return ["--to", arguments[0]] + content(Array(arguments.dropFirst()))
    }

    /// Whether a word can be a type of events, rather than a command.
    static func isEventType(_ word: String) -> Bool {
        let word = word.prefix { $0 != "," }
        return word.hasPrefix("member") || word.hasSuffix("-event")
            || ["message", "ping", "pong", "receipt", "gap", "service-update"].contains(word)
    }

    /// Several words are one text, whose quotation marks were forgotten.
    static func content(_ words: [String]) -> [String] {
        let text = words.joined(separator: " ")
        let isJSON = ["{", "["].contains(text.first) && JSONElements.isValue(text)
        return [isJSON ? "--json" : "--text", text]
    }

    private static func repeated(_ option: String, _ values: [String]) -> [String] {
        values.flatMap { [option, $0] }
    }
}
