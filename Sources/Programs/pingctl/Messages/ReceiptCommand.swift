// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import TextForms

/// `pingctl receipt`: GET /send/{id}.
struct ReceiptCommand: NodeCommand {
    static let configuration = CommandConfiguration(
        name: "receipt",
        abstract: "Shows whether a message that the node sent has been delivered.",
        discussion: """
            pingctl send -o json shows the message's id. The node remembers the last 10,000 \
            messages that it sent.

            EXAMPLES
              pingctl receipt 01M81B7BV0ZN5FAHMQ2S0N5T2Q
            """
    )

    @Argument(help: ArgumentHelp("Id of the message.", valueName: "id"))
    var id: String

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let answer = try node.ask("/send/" + PercentEncoding.encode(id), for: SendResultBody.self)
        session.show(answer.bytes) {
            DeliveryTable.rendered(answer.body.results, for: session.console)
        }
        return answer.body.exitStatus
    }
}

/// What became of every copy of a message, as rows for people.
enum DeliveryTable {
    private static func colour(of status: String) -> Table.Colour {
        switch status {
        case "sent", "delivered": .green
        case "queued": .yellow
        default: .red
        }
    }

    static func rendered(_ results: [RecipientResultBody], for console: Console) -> String {
        console.table(
            ["TO", "STATUS", "VIA", "BYTES", "MS", "ERROR"],
            dispensable: [3, 2, 4],
            results.map { result in
                [
                    "\(result.to)", Table.Cell(result.status, colour: colour(of: result.status)),
                    "\(result.route)", "\(result.bytes)", "\(result.ms)",
                    "\(result.explanation ?? "")",
                ]
            }
        )
    }
}

extension RecipientResultBody {
    /// How the copy has travelled, with the third member of a detour.
    var route: String { detour.map { "\(via) through \($0)" } ?? via }

    /// Why the copy has failed, or what holds it up in the outbox.
    var explanation: String? {
        guard let reason, reason != OutboxReason.sending.rawValue else { return error }
        return "waiting, because " + (OutboxReason(rawValue: reason)?.sentence ?? reason)
    }
}

extension SendResultBody {
    /// Done, done in part, or still under way.
    var exitStatus: ExitStatus {
        if pending ?? 0 > 0 { return .tryAgain }
        guard failed > 0 else { return .done }
        return failed == results.count ? .no : .partly
    }
}

extension NodeClient {
    /// Why a message has failed for a recipient, as the answer to `POST /send` says; `nil` if all
    /// have it.
    ///
    /// - Throws: why there is no result for the recipients.
    func deliveryFailure(
        in outcome: Result<HTTPReply, PingctlError>
    ) throws(PingctlError) -> String? {
        do throws(PingctlError) {
            let answer = try answer(to: outcome.get(), for: SendResultBody.self)
            return answer.body.results.first { $0.error != nil }?.error
                ?? (answer.body.exitStatus == .tryAgain ? "not confirmed in time" : nil)
        } catch {
            guard case .problem(let problem) = error, problem.code != "unknown-member",
                let results = problem.results
            else { throw error }
            return results.first?.error ?? error.sentence
        }
    }
}
