// SPDX-License-Identifier: Apache-2.0

import Terminal
import TextForms

/// What other programs call the commands of pingctl: serf, consul, kubectl, curl, systemctl.
enum CommandSynonyms {
    private static let names: [String: [String]] = [
        "ask": ["query"], "catalog": ["members"], "cert": ["certificates"],
        "certs": ["certificates"],
        "check": ["doctor"], "cluster-info": ["status"], "debug": ["doctor"], "distance": ["rtt"],
        "emit": ["event"], "force-leave": ["forget"], "healthz": ["health"], "hosts": ["members"],
        "info": ["self"], "jobs": ["queues"],
        "keygen": ["keys", "generate"], "keyring": ["keys"],
        "label": ["meta", "set"], "latency": ["rtt"], "list": ["members"], "log": ["history"],
        "logs": ["history"], "ls": ["members"], "monitor": ["events"], "node": ["members"],
        "nodes": ["members"], "peers": ["members"], "prune": ["forget"], "readyz": ["health"],
        "remove": ["forget"], "rm": ["forget"], "rotate": ["keys", "rotate"],
        "snapshot": ["backup"], "stats": ["metrics"], "tags": ["meta"], "tail": ["events"],
        "top": ["metrics"], "troubleshoot": ["doctor"], "version": ["--version"],
        "watch": ["events"],
    ]
    /// kubectl's, which stand before the name of a thing.
    private static let verbs: Set = ["catalog", "describe", "get", "list", "ls", "show"]
    private static let removals: Set = ["delete", "remove", "rm"]

    /// Below a group: the name of the command there.
    private static let groups: [String: [String: String]] = [
        "context": [
            "current-context": "show", "delete": "remove", "get": "list", "get-contexts": "list",
            "ls": "list", "rm": "remove", "set": "add", "switch": "use", "use-context": "use",
        ],
        "consumers": ["delete": "forget", "ls": "list", "remove": "forget", "rm": "forget"],
        "keys": [
            "add": "install", "delete": "remove", "ls": "list", "renew": "rotate",
            "replace": "rotate", "rm": "remove",
        ],
        "meta": ["delete": "unset", "list": "get", "ls": "get", "remove": "unset", "rm": "unset"],
        "tls": ["create": "init", "generate": "init", "new": "init"],
    ]

    /// What to do instead of a command that pingctl has under no name.
    private static let advice = [
        "agent": "the node is another program, see pingd --help",
        "deploy": "to start a new version of a service, use pingctl run --replace",
        "exec": "to run a command on other members, serve it there with pingctl rpc serve",
        "kv": "pingd has no key/value store; for small values use pingctl meta set KEY=VALUE",
        "reload": "to reload the settings, use systemctl reload pingd",
        "start": "the node is another program, see pingd --help",
        "stop": "to stop the node, use pingctl leave",
        "validate": "to check the settings, use pingd --check-config",
    ]

    static func advice(on word: String) -> String? { advice[word] }

    /// The command line with the name that a command has here; `nil` if none is near.
    static func renamed(_ arguments: [String]) -> [String]? {
        guard let word = arguments.first, !word.hasPrefix("-") else { return nil }
        let rest = Array(arguments.dropFirst())
        if word.hasPrefix("/") || word.contains("://") { return asked(word, rest) }
        if let thing = rest.first, !thing.hasPrefix("-") {
            if removals.contains(word), let command = name(for: thing), command == ["members"] {
                return ["forget"] + rest.dropFirst()
            }
            if verbs.contains(word), let command = name(for: thing) {
                return command + rest.dropFirst()
            }
            if word == "config" { return ["context", thing] + rest.dropFirst() }
            if word == "snapshot", thing == "save" { return ["backup"] + rest.dropFirst() }
        }
        let follows = rest.contains { ["-f", "--follow"].contains($0) }
        if follows, ["history", "log", "logs"].contains(word) { return ["events"] }
        return name(for: word).map { $0 + rest }
    }

    /// The command below a group that has this name here or elsewhere.
    static func exact(_ word: String, in group: String, _ known: [String]) -> String? {
        known.contains(word) ? word : groups[group]?[word]
    }

    /// The name of a command below a group.
    static func renamed(_ word: String, in group: String, _ known: [String]) -> String? {
        groups[group]?[word] ?? nearest(to: word, among: known)
    }

    private static func name(for word: String) -> [String]? {
        let known = NamedCommand(in: []).subcommands
        if known.contains(word) { return [word] }
        return names[word] ?? nearest(to: word, among: known).map { [$0] }
    }

    /// The first that begins with the word, or is at most two letters away.
    static func nearest(to word: String, among known: [String]) -> String? {
        // Comparing takes time in proportion to both lengths.
        guard word.utf8.count <= 64 else { return nil }
        if word.count > 1, let longer = known.first(where: { $0.hasPrefix(word) }) { return longer }
        return Spelling.nearest(to: word, among: known, atMost: min(2, word.count / 2))
    }

    /// For curl's way to ask: `/members`, or `http://HOST:PORT/members`.
    private static func asked(_ target: String, _ rest: [String]) -> [String]? {
        guard let scheme = target.firstRange(of: "://") else {
            let path = target.drop { $0 == "/" }.prefix { $0 != "/" && $0 != "?" }
            return path.isEmpty ? nil : name(for: String(path)).map { $0 + rest }
        }
        let path = target[scheme.upperBound...].drop { $0 != "/" }
        let command = path.count > 1 ? asked(String(path), []) : ["status"]
        return command.map { $0 + ["--url", String(target[..<path.startIndex])] + rest }
    }
}
