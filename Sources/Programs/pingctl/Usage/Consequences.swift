// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI
import Glibc

/// The options of a command that says beforehand which messages it deletes or repeats.
struct ConsequenceOptions: ParsableArguments {
    static let help: String = """
        pingctl first reports on standard error what will happen to the messages. If any would be \
        lost or redelivered, it prompts for confirmation when you run it directly from an \
        interactive shell. It does not prompt when run by a script or another program.
        """

    @Flag(help: "Do not prompt for confirmation.")
    var yes: Bool = false

    @Flag(help: "Only show what would happen to the messages or jobs.")
    var dryRun: Bool = false

    /// Says the consequences, and returns the exit status if the command must not go on.
    ///
    /// - `subject`: what the command is about, for a dry run that has nothing to say.
    func stop(before consequences: Consequences, of subject: String, in session: CommandContext)
        -> ExitStatus?
    {
        let console = session.console
        for sentence in consequences.sentences { console.complain(sentence) }
        if dryRun {
            if let answer = consequences.answer { session.show(answer) { "" } }
            if consequences.sentences.isEmpty {
                console.complain("no message of \(subject) would be affected")
            }
            return consequences.isKnown ? .done : .partly
        }
        guard asks(before: consequences), !console.confirm("Continue?") else { return nil }
        console.complain("nothing was changed")
        return .no
    }

    /// Whether `stop` asks a person.
    func asks(before consequences: Consequences) -> Bool {
        consequences.areHarmful && !yes && Self.isTyped
    }

    /// Whether a person has typed the command into a shell.
    ///
    /// A script that runs in a terminal must not stop at a question. Only an interactive shell
    /// makes a command the leader of a process group, and `ssh -t` gives it a session too.
    static var isTyped: Bool {
        isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1
            && tcgetpgrp(STDIN_FILENO) == getpid() && getsid(0) != getpid()
    }
}

/// What a command is about to do to stored messages, in sentences.
struct Consequences {
    private(set) var sentences: [String] = []
    /// Whether messages are lost or repeated, or may be.
    private(set) var areHarmful: Bool = false
    private(set) var isKnown: Bool = true
    /// The node's JSON, if it has given any.
    private(set) var answer: [UInt8]?

    /// The consequences that a node describes at `target`.
    init<Body: APIBody>(
        asking node: NodeClient,
        _ target: String,
        for type: Body.Type,
        _ describe: (Body, inout Consequences) -> Void
    ) throws(PingctlError) {
        do throws(PingctlError) {
            let answer = try node.ask(target, for: type, waiting: NodeClient.grace)
            self.answer = answer.bytes
            describe(answer.body, &self)
        } catch {
            switch error {
            // A journal that fails must not keep an operator from taking its node out.
            case .problem(let problem) where problem.code.hasPrefix("journal-"): break
            // A proxy in front may pass only some paths.
            case .foreignAnswer: break
            default: throw error
            }
            doubt("the node cannot say how many messages this affects")
        }
    }

    init() {}

    mutating func note(_ sentence: String) { sentences.append(sentence) }

    mutating func warn(_ sentence: String) {
        note(sentence)
        areHarmful = true
    }

    mutating func doubt(_ sentence: String) {
        warn(sentence)
        isKnown = false
    }
}

/// A number with its noun: `1 message`, `2 dead letters`.
func quantity(_ count: some BinaryInteger, _ noun: String = "message") -> String {
    "\(count) \(noun)\(count == 1 ? "" : "s")"
}
