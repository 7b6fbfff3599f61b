// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// The statistics of `GET /traffic` in the table of `pingctl services`.
struct TrafficColumns {
    /// The share and the number of 4xx from which they are shown; every site has a few.
    private static let manyRefused: (percent: Double, count: Int) = (20, 5)
    /// Members that a remark names.
    private static let namedMembers: Int = 5

    private let body: TrafficBody?
    /// By service, member and id.
    private var rows: [[String?]: TrafficBody.Row] = [:]

    /// `body` is `nil` if the node has given no statistics, like an observer.
    init(_ body: TrafficBody?) {
        self.body = body
        for row in body?.instances ?? [] { rows[[row.service, row.member, row.id]] = row }
    }

    func hasRequests(to services: [ServiceBody]) -> Bool { !totals(of: services).isEmpty }

    /// The names of the columns; `4XX` is among them if an instance has many.
    func header(for services: [ServiceBody], wantsAll: Bool) -> [String] {
        let names = Set<String>(services.map(\.name))
        let hasManyRefused: Bool = rows.values.contains { row in
            names.contains(row.service) && row.refused >= Self.manyRefused.count
                && Self.percent(row.refused, of: row) >= Self.manyRefused.percent
        }
        return ["RATE", "ERRORS", "P99"] + (wantsAll || hasManyRefused ? ["4XX"] : [])
    }

    /// A cell for each column that the header can have.
    func cells(_ instance: InstanceBody, of service: String) -> [String] {
        guard let row = rows[[service, instance.member, instance.id]] else {
            return body?.notKnown.isEmpty == true ? ["0/s", "-", "-", "-"] : ["?", "?", "?", "?"]
        }
        let time: String? = row.p99Ms.map { Self.time($0) }
        func share(_ count: Int) -> String { Self.number(Self.percent(count, of: row)) + "%" }
        return [
            Self.number(row.perSecond) + "/s", share(row.errors), time ?? "-",
            share(row.refused),
        ]
    }

    /// What the rows cannot show: what clients have got, and whose requests are missing.
    func remarks(on services: [ServiceBody]) -> [String] {
        let failures: [String] = totals(of: services).filter { $0.errors > 0 }.map {
            "\($0.errors) of \($0.requests) requests to \($0.service) failed in the last minute"
        }
        guard let missing = body?.notKnown, !missing.isEmpty else { return failures }
        let more: Int = missing.count - Self.namedMembers
        let names: String =
            missing.prefix(Self.namedMembers).joined(separator: ", ")
            + (more > 0 ? " and \(more) more" : "")
        return failures + ["requests relayed by \(names) are not known"]
    }

    private func totals(of services: [ServiceBody]) -> [TrafficBody.Row] {
        let names = Set<String>(services.map(\.name))
        return body?.services.filter { names.contains($0.service) } ?? []
    }

    private static func percent(_ count: Int, of row: TrafficBody.Row) -> Double {
        100 * Double(count) / Double(max(1, row.requests))
    }

    /// `125ms` or `12.5s`, with `gap` before the unit.
    static func time(_ milliseconds: Double, gap: String = "") -> String {
        milliseconds < 1_000
            ? number(milliseconds) + gap + "ms" : number(milliseconds / 1_000) + gap + "s"
    }

    /// Has one decimal below 100, and never rounds to 0.
    private static func number(_ value: Double) -> String {
        guard let tenths = Int32(exactly: (value * 10).rounded()) else { return "?" }
        if tenths == 0, value > 0 { return "<0.1" }
        return tenths >= 1_000 || tenths % 10 == 0
            ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)"
    }
}
