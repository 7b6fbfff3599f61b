// SPDX-License-Identifier: Apache-2.0

import Terminal
import TextForms

/// A setting of `serf agent`, and what pingd has in its place.
///
/// pingd does not read Serf's names. It refuses them, and names its own for all of them at once.
struct SerfSetting {
    /// The key in Serf's JSON file.
    let key: String
    /// Serf's flag without its hyphen.
    let flag: String?
    let counterpart: Counterpart

    enum Counterpart: Equatable {
        /// A setting of pingd, with an example of its value where the form differs.
        case setting(String, like: String? = nil)
        case command(String)
        case nothing
    }

    private init(_ key: String, _ flag: String?, _ counterpart: Counterpart) {
        self.key = key
        self.flag = flag
        self.counterpart = counterpart
    }

    /// The settings of Debian 12's Serf; docs/operate/other-clusters.md lists the counterparts.
    static let all: [SerfSetting] = [
        .init("node_name", "node", .setting("name")),
        .init("bind", "bind", .setting("bind")),
        .init("interface", "iface", .setting("bind", like: "ADDRESS")),
        .init("advertise", "advertise", .setting("advertise")),
        .init("tags", "tag", .setting("meta")),
        .init("role", "role", .setting("meta", like: "role=ROLE")),
        .init("start_join", "join", .setting("join")),
        .init("retry_join", "retry-join", .setting("join")),
        .init("discover", "discover", .setting("discover")),
        .init("profile", "profile", .setting("profile")),
        .init("encrypt_key", "encrypt", .setting("key")),
        .init("keyring_file", "keyring-file", .setting("keyring")),
        .init("snapshot_path", "snapshot", .setting("data-dir", like: "DIRECTORY")),
        .init("rpc_addr", "rpc-addr", .setting("http")),
        .init("rpc_auth", nil, .setting("http-token-file", like: "FILE")),
        .init("log_level", "log-level", .setting("log-level")),
        .init("reconnect_timeout", nil, .setting("reconnect-timeout")),
        .init("tombstone_timeout", nil, .setting("keep-left")),
        .init("enable_compression", "disable-compression", .setting("no-compression")),
        .init("event_handlers", "event-handler", .command("pingctl events -- COMMAND")),
        .init("protocol", "protocol", .nothing),
        .init("tags_file", "tags-file", .nothing),
        .init("retry_interval", "retry-interval", .nothing),
        .init("retry_max_attempts", "retry-max", .nothing),
        .init("rejoin_after_leave", "rejoin", .nothing),
        .init("replay_on_join", "replay", .nothing),
        .init("reconnect_interval", nil, .nothing),
        .init("broadcast_timeout", "broadcast-timeout", .nothing),
        .init("leave_on_terminate", nil, .nothing),
        .init("skip_leave_on_interrupt", nil, .nothing),
        .init("disable_coordinates", nil, .nothing),
        .init("disable_name_resolution", nil, .nothing),
        .init("query_size_limit", nil, .nothing),
        .init("query_response_size_limit", nil, .nothing),
        .init("user_event_size_limit", nil, .nothing),
        .init("enable_syslog", "syslog", .nothing),
        .init("syslog_facility", nil, .nothing),
        .init("statsd_addr", nil, .nothing),
        .init("statsite_addr", nil, .nothing),
    ]

    /// Advice that names pingd's settings for Serf's keys; `nil` without a key of Serf.
    static func advice(onKeys keys: [String]) -> String? {
        let found = keys.compactMap { key in all.first { $0.key == key } }
        return advice(found.map { ($0.key, $0.counterpart) }, prefix: "")
    }

    /// Advice that names pingd's flags for Serf's flags; `nil` without a flag of Serf.
    static func advice(onArguments arguments: [String]) -> String? {
        var found: [(given: String, counterpart: Counterpart)] = []
        for argument in arguments where argument.hasPrefix("-") {
            let given = argument.parts(separatedBy: "=")[0]
            let name = String(given.drop { $0 == "-" })
            guard !given.hasPrefix("--") || Setting.named(name) == nil,
                !found.contains(where: { $0.given == given })
            else { continue }
            if name == "config-file" || name == "config-dir" {
                found.append((given, .setting("config", like: "FILE")))
            } else if let setting = all.first(where: { $0.flag == name }) {
                found.append((given, setting.counterpart))
            }
        }
        return advice(found, prefix: "--")
    }

    private static func advice(
        _ found: [(given: String, counterpart: Counterpart)],
        prefix: String
    ) -> String? {
        guard !found.isEmpty else { return nil }
        var replaced: [String] = []
        var dropped: [String] = []
        for (given, counterpart) in found {
            switch counterpart {
            case .setting(let name, let value):
                replaced.append(prefix + name + (value.map { " " + $0 } ?? "") + " for " + given)
            case .command(let line): replaced.append("\"\(line)\" for \(given)")
            case .nothing: dropped.append(given)
            }
        }
        let steps = [("use ", replaced), ("leave out ", dropped)].filter { !$0.1.isEmpty }
        return "pingd does not read Serf's names: "
            + steps.map { $0.0 + $0.1.joined(separator: ", ") }.joined(separator: "; ")
    }
}
