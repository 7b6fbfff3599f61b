// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import TextForms

/// The lines of `pingctl status` about the requests of each site.
extension StatusBody.Traffic {
    private static let shownSites: Int = 5

    /// The worst sites, then the number of the others, and whose requests are missing.
    var lines: [String] {
        let shown: [TrafficBody.Site] = Array(sites.prefix(Self.shownSites))
        let names: [String] = shown.map { site in
            let isShared: Bool = sites.count { $0.site == site.site } > 1
            return isShared ? "\(site.site) (\(site.figures.service))" : site.site
        }
        let width: Int = min(names.map(\.count).max() ?? 0, 32)
        var lines: [String] = zip(names, shown).map { name, site in
            name + String(repeating: " ", count: max(0, width - name.count) + 2)
                + "last minute: \(site.figures.words)"
        }
        let rest: Int = sites.count - shown.count + omitted
        if rest > 0 { lines.append("\(quantity(rest, "more site")), none worse than these") }
        if !notKnown.isEmpty { lines.append("The requests at \(notKnown.inWords) are not known.") }
        return lines
    }
}

extension TrafficBody.Row {
    /// `108 requests, 97 % ok, 3 % 4xx, p99 125 ms`; a share that is zero is left out.
    fileprivate var words: String {
        guard requests > 0 else { return "no requests" }
        let others: [(count: Int, word: String)] = [
            (redirected ?? 0, "3xx"), (refused, "4xx"), (errors, "5xx"),
            (abandoned ?? 0, "abandoned"),
        ]
        let successful: Int = others.reduce(requests) { $0 - $1.count }
        let shares: [String] = ([(successful, "ok")] + others.filter { $0.count > 0 }).map {
            "\(percent($0.0)) % \($0.1)"
        }
        let latency: [String] = p99Ms.map { ["p99 \(TrafficColumns.time($0, gap: " "))"] } ?? []
        return ([quantity(requests, "request")] + shares + latency).joined(separator: ", ")
    }

    /// Only none is 0 %, and only all is 100 %.
    private func percent(_ count: Int) -> String {
        let share: Double = 100 * Double(count) / Double(requests)
        if share > 0, share < 1 { return "<1" }
        return share > 99 && share < 100 ? ">99" : "\(Int(share.rounded()))"
    }
}
