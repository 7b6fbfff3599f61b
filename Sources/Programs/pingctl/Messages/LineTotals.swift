// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import JSONText

/// The output of `pingctl send --lines`: the fields of a `BatchResultBody`, over all batches.
struct LineTotals: APIBody {
    struct Batch: APIBody {
        var id: String
        var firstLine: Int
        var lastLine: Int
        var messages: Int
    }

    /// Results, and batches, that the output lists; the counts include all.
    private static let resultLimit: Int = 1_000
    /// Settled copies of durable messages whose results a node keeps.
    private static let keptResults: Int = 10_000

    var messages: Int = 0
    var sent: Int = 0
    var delivered: Int = 0
    var failed: Int = 0
    var pending: Int = 0
    var results: [RecipientResultBody] = []
    /// The recipients that got copies through a third member, each with the latest one.
    var detours: [DetourBody]?
    /// Messages that an earlier run has sent under the same idempotency key.
    var replayed: Int?
    /// Copies of such messages that wait no more, and whose result the node has forgotten.
    var forgotten: Int?
    /// Messages that had no recipient.
    var unaddressed: Int?
    /// The newest durable batches.
    var batches: [Batch]?

    /// Adds the result of a batch; returns a sentence about its lines that are behind.
    mutating func add(_ body: BatchResultBody, of batch: LineBatch) -> String? {
        // The counts are another program's, and must not trap.
        messages += batch.count
        sent &+= body.sent
        delivered &+= body.delivered
        failed &+= body.failed
        pending &+= body.pending
        if let latest = body.detours {
            let names = Set<String>(latest.map(\.to))
            detours = ((detours ?? []).filter { !names.contains($0.to) } + latest).suffix(
                Self.resultLimit
            )
        }
        if let id = body.id {
            var batches: [Batch] = self.batches.take() ?? []
            if batches.count == Self.resultLimit { batches.removeFirst() }
            batches.append(
                Batch(id: id, firstLine: batch.first, lastLine: batch.last, messages: batch.count)
            )
            self.batches = batches
        }
        var behind: [RecipientResultBody] = body.results
        for index in behind.indices {
            behind[index].line = batch.number(of: behind[index].line ?? 1)
        }
        results += behind.prefix(Self.resultLimit - results.count)
        guard let first = behind.first else { return nil }
        let more = behind.count > 1 ? " (and \(behind.count - 1) more in its batch)" : ""
        let reason = first.explanation ?? "only \(first.status) when the timeout expired"
        return "line \(first.line ?? 0) to \(first.to): \(reason)\(more)"
    }

    /// - `waits`: whether a pending copy is less than the user has asked for.
    func exitStatus(waits: Bool) -> ExitStatus {
        if pending > 0, waits { return .tryAgain }
        if failed > 0 { return sent == 0 && pending == 0 && forgotten == nil ? .no : .partly }
        // A node that is alone throughout is no failure, as for a single message.
        return [nil, messages].contains(unaddressed) ? .done : .partly
    }

    func show(in session: CommandContext) {
        var json = JSONWriter()
        write(to: &json)
        let console: Console = session.console
        session.show(json.bytes) {
            console.table(
                ["MESSAGES", "SENT", "DELIVERED", "FAILED", "PENDING"],
                [[messages, sent, delivered, failed, pending].map { "\($0)" }]
            ) + batchTable(for: console)
        }
        for route in detours ?? [] {
            console.complain("\(route.to) was reached through \(route.detour)")
        }
        if let replayed {
            console.complain(
                "not sent again: \(replayed) of \(messages) messages have the result of the first "
                    + "request with this --idempotency-key"
            )
        }
        if let forgotten {
            console.complain(
                "\(forgotten) of them are no longer waiting, and are not counted: they were "
                    + "delivered or have expired, and the node keeps only the newest 10,000 "
                    + "results"
            )
        }
    }

    /// The ids of the messages in durable batches; empty if the columns were chosen.
    private func batchTable(for console: Console) -> String {
        guard let batches, console.layout.columns.isEmpty, !console.layout.showsNames else {
            return ""
        }
        let rows: [[Table.Cell]] = batches.map {
            ["\($0.firstLine)-\($0.lastLine)", "\($0.id).1", "\($0.id).\($0.messages)"]
        }
        let isLong: Bool = max(messages, sent &+ failed &+ pending) > Self.keptResults
        let note: String =
            "\npingctl receipt knows the messages that wait, and only the newest 10,000 that are "
            + "settled.\n"
        return "\n" + console.table(["LINES", "FIRST-ID", "LAST-ID"], rows) + (isLong ? note : "")
    }
}
