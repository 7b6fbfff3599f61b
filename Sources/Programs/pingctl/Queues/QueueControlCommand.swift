// SPDX-License-Identifier: Apache-2.0

import GatewayAPI

/// A command that shows or steers a queue, for which the node asks all members with a disk.
///
/// If any answer names a member whose part is not known, the command says so and exits with 2.
protocol QueueControlCommand: NodeCommand {
    /// What follows from a missing answer, as the start of a sentence.
    var doubt: String { get }
    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus
}

extension QueueControlCommand {
    var doubt: String { QueueAnswers.usualDoubt }

    func ask(_ node: NodeClient, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let queues = QueueAnswers(node)
        let status: ExitStatus = try ask(queues, session)
        queues.report(doubt, to: session.console)
        return status == .done && !queues.isComplete ? .partly : status
    }
}

/// The answer of a route that asks all members with a disk.
protocol PartialAnswer: Decodable, Equatable, Sendable {
    var missingMembers: [String] { get }
}

/// Asks the routes of job queues, and remembers the members that any answer lacks.
final class QueueAnswers {
    static let usualDoubt: String = "there may be more jobs"
    /// How long a node works on a request for many jobs.
    private static let workTime: Duration = .seconds(10)

    private let node: NodeClient
    private var missing: Set<String> = []

    init(_ node: NodeClient) { self.node = node }

    var isComplete: Bool { missing.isEmpty }
    var notKnown: [String] { missing.sorted() }
    /// The status if nothing was found, which means "none" only if all members have answered.
    var absence: ExitStatus { isComplete ? .no : .partly }

    /// The error names a node that is too old for the route.
    func ask<Body: PartialAnswer>(
        _ target: String,
        method: String? = nil,
        sending json: String? = nil,
        for type: Body.Type
    ) throws(PingctlError) -> NodeClient.DecodedReply<Body> {
        let answer = try node.ask(
            target,
            method: method,
            uploading: json.map { .json(Array($0.utf8)) },
            for: type,
            waiting: Self.workTime + NodeClient.grace
        )
        missing.formUnion(answer.body.missingMembers)
        return answer
    }

    func report(_ doubt: String = usualDoubt, to console: Console) {
        guard !isComplete else { return }
        // The node does not tell which of these holds.
        let state: String =
            missing.count == 1
            ? "is down, not responding or moving jobs"
            : "are down, not responding or moving jobs"
        console.complain(
            "\(doubt): \(notKnown.joined(separator: ", ")) \(state); see pingctl status"
        )
    }
}

extension QueuesBody: PartialAnswer { var missingMembers: [String] { notKnown } }
extension QueueBody: PartialAnswer { var missingMembers: [String] { notKnown ?? [] } }
extension JobBody: PartialAnswer { var missingMembers: [String] { notKnown ?? [] } }
extension JobPageBody: PartialAnswer { var missingMembers: [String] { notKnown } }
extension DeadJobsBody: PartialAnswer { var missingMembers: [String] { notKnown } }
extension DeadJobsResultBody: PartialAnswer { var missingMembers: [String] { notKnown } }
extension SteeredJobsBody: PartialAnswer { var missingMembers: [String] { notKnown } }
extension PurgedJobsBody: PartialAnswer { var missingMembers: [String] { notKnown } }
extension QueueSettingsBody: PartialAnswer { var missingMembers: [String] { notKnown ?? [] } }
