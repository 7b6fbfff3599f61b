// SPDX-License-Identifier: Apache-2.0

import Findings
import GatewayAPI
import Inspection
import JSONText
import MemberTraits

/// An inspection for people; the verdict comes last, so that a long table does not hide it.
struct InspectionPage {
    /// Most lines about addresses that fail for the same reason.
    private static let linesPerReason: Int = 5

    private let body: InspectionBody
    private let console: Console

    init(_ body: InspectionBody, for console: Console) {
        self.body = body
        self.console = console
    }

    var text: String {
        guard !console.layout.showsNames else { return members }
        return [facts, members, instances, silences, events, verdict].filter { !$0.isEmpty }
            .joined(separator: "\n")
    }

    private var facts: String {
        guard let program = body.program.flatMap(GossipProgram.init), let counts = body.counts
        else { return "" }
        var page = Paragraphs(for: console)
        let overTLS = body.transport == GossipTransport.alertmanagerTLS.rawValue
        page.add(program.title + (overTLS ? ", over TLS" : ""), behind: "program  ")
        page.add(
            "\(counts.alive) alive, \(counts.suspect) suspect, \(counts.dead) dead, "
                + "\(counts.left) left",
            behind: "members  "
        )
        for part in body.state ?? [] {
            let counts = part.counts.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
            let codec = part.codec.map { " of \($0)" } ?? ""
            let content =
                counts.isEmpty ? "\(part.bytes) bytes\(codec)" : counts.joined(separator: ", ")
            let key = part.key == StatePart.whole ? "" : "\(part.key): "
            page.add(key + content, behind: "state    ")
        }
        if let links = body.links {
            page.add(
                "\(links.tested) of \(links.pairs) pairs tested, \(links.broken) broken",
                behind: "links    "
            )
        }
        return page.text
    }

    private var members: String {
        guard let members = body.members else { return "" }
        func answer(_ answered: Bool?) -> Table.Cell {
            answered.map { $0 ? "yes" : Table.Cell("no", colour: .red) } ?? ""
        }
        var table = Table(
            header: ["NAME", "ADDRESS", "STATE", "VIEWS", "TCP", "UDP", "TAGS"],
            for: console,
            dispensable: [3]
        )
        return table.rendered(
            members.map { member in
                // What pingd adds for itself is no tag.
                let tags = member.tags?.filter { !ReservedTag.contains($0.key) }.map {
                    "\($0.key)=\($0.value)"
                }
                return [
                    Table.Cell(member.name), Table.Cell(member.address ?? ""),
                    Table.Cell(member.state, colour: MemberColumns.colour(of: member.state)),
                    "\(member.livingIn)/\(body.answered)", answer(member.tcp), answer(member.udp),
                    Table.Cell(tags?.sorted().joined(separator: " ") ?? member.metaBase64),
                ]
            }
        )
    }

    /// A table of the state's contents, to which `--columns` does not apply; empty without rows.
    private func table(_ header: [String], dispensable: [Int], _ rows: [[Table.Cell]]?) -> String {
        guard let rows, !rows.isEmpty else { return "" }
        var console = console
        console.layout.columns = []
        var table = Table(header: header, for: console, dispensable: dispensable)
        return table.rendered(rows)
    }

    private var instances: String {
        table(
            [
                "RING", "INSTANCE", "ADDRESS", "STATE", "ZONE", "HEARTBEAT", "TOKENS", "SHARE",
                "MEMBER",
            ],
            dispensable: [6, 2],
            body.instances?.map { instance in
                let hundredths = Int((instance.sharePercent * 100).rounded())
                let age = ElapsedTime.text(seconds: Double(instance.heartbeatAgeSeconds))
                let mark: String =
                    instance.readOnly && instance.state != "READONLY" ? ",READONLY" : ""
                return [
                    Table.Cell(instance.ring), Table.Cell(instance.id),
                    Table.Cell(instance.address), Table.Cell(instance.state + mark),
                    Table.Cell(instance.zone),
                    Table.Cell(age, colour: instance.healthy ? nil : .red), "\(instance.tokens)",
                    "\(hundredths / 100).\(hundredths / 10 % 10)\(hundredths % 10)%",
                    Table.Cell(instance.member ?? ""),
                ]
            }
        )
    }

    private var silences: String {
        table(
            ["SILENCE", "ENDS", "MATCHERS", "AUTHOR", "COMMENT"],
            dispensable: [3],
            body.silences?.map { silence in
                [
                    Table.Cell(silence.id), Table.Cell(time: silence.endsAt),
                    Table.Cell(silence.matchers.joined(separator: " ")),
                    Table.Cell(silence.createdBy), Table.Cell(silence.comment),
                ]
            }
        )
    }

    private var events: String {
        table(
            ["EVENT", "LAMPORT", "PAYLOAD"],
            dispensable: [],
            body.events?.map { event in
                let text = Base64.decode(event.payloadBase64).flatMap {
                    String(validating: $0, as: UTF8.self)
                }
                return [
                    Table.Cell(event.name), "\(event.lamportTime)",
                    Table.Cell(text ?? "base64:" + event.payloadBase64),
                ]
            }
        )
    }

    private var verdict: String {
        var report = FindingReport(for: console, at: body.at, promises: body.promises)
        let count = FindingReport.count(body.findings)
        let asked = body.asked == 1 ? "1 address" : "\(body.asked) addresses"
        let verdict = body.verdict
        let living = body.counts.map { $0.alive + $0.suspect } ?? 0
        let listed = living == 1 ? "the 1 listed member" : "the \(living) listed members"
        report.add(
            verdict,
            within: verdict == .well ? " with \(listed)" : "",
            "\(body.answered) of \(asked) answered"
                + (count.isEmpty ? "" : "; \(count)")
        )
        for finding in body.findings { report.add(finding, showsEvidence: true) }
        report.add(unchecked: body.unchecked)
        if verdict == .well { report.add(unseen: body.unseen) }
        if !body.silent.isEmpty { report.addEmptyLine() }
        let limit = console.layout.isWide ? Int.max : Self.linesPerReason
        var lines: [String: Int] = [:]
        for silent in body.silent {
            lines[silent.reason, default: 0] += 1
            guard lines[silent.reason, default: 0] <= limit else { continue }
            report.add("\(silent.member): \(silent.reason)", behind: "silent   ", colour: .yellow)
        }
        for (reason, count) in lines.sorted(by: { $0.key < $1.key }) where count > limit {
            report.add("\(count - limit) more: \(reason)", behind: "silent   ", colour: .yellow)
        }
        return report.text
    }
}
