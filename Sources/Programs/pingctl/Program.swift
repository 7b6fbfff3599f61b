// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandOptions
import FoundationEssentials
import GatewayAPI
import Glibc
import Terminal

/// Parses the arguments, performs the command, and turns an error into one line and an exit code.
@main
enum Program {
    static func main() {
        Console.openStandardFiles()
        Signals.unblock()
        let environment = ProcessInfo.processInfo.environment
        let console = Console(environment: environment)
        do throws(ProgramArguments.NotUTF8) {
            let context = CommandContext(console: console, environment: environment)
            exit(run(try ProgramArguments.read(), context).rawValue)
        } catch {
            console.complain(error.sentence)
            exit(ExitStatus.usage.rawValue)
        }
    }

    private static func run(_ arguments: [String], _ session: CommandContext) -> ExitStatus {
        guard !arguments.isEmpty, arguments != ["-h"] else {
            session.console.write(HelpScreen.short + "\n")
            return .done
        }
        let arguments = ArgumentOrder.commandFirst(arguments)
        do {
            var command = try PingctlCommand.read(arguments)
            guard let command = command as? any ClientCommand else {
                try command.run()
                return .done
            }
            var session = session
            session.format = command.format
            session.console.layout = command.layout
            return try command.perform(session)
        } catch let error as PingctlError {
            session.console.complain(error.sentence(in: session.environment))
            return error.exitStatus
        } catch {
            return answer(error, arguments, session.console)
        }
    }

    /// Prints what the parser threw: help, the version, or a complaint about the arguments.
    private static func answer(
        _ error: any Error,
        _ arguments: [String],
        _ console: Console
    ) -> ExitStatus {
        guard PingctlCommand.exitCode(for: error) != .success else {
            console.write(HelpScreen.fitted(PingctlCommand.fullMessage(for: error)) + "\n")
            return .done
        }
        console.complain(UsageAdvice(on: arguments).sentence(sentence(error)))
        return .usage
    }

    /// The parser's message in lower case and without a full stop, to stand behind `pingctl: `.
    private static func sentence(_ error: any Error) -> String {
        // The parser gives each of many possible values a line of its own.
        let lines = PingctlCommand.message(for: error).split(separator: "\n  - ")
        let values = lines.dropFirst().joined(separator: ", ")
        var words = (lines.first ?? "") + (values.isEmpty ? "" : " " + values)
        while words.hasSuffix(".") { words.removeLast() }
        // A word in capitals, which is a name, stays as it is.
        if words.dropFirst().first?.isLowercase != true { return String(words) }
        return words.prefix(1).lowercased() + words.dropFirst()
    }
}

/// The command itself, without a subcommand: shows its help.
struct PingctlCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pingctl",
        abstract: "Inspects and manages a pingd cluster: members, sites, jobs and messages.",
        discussion: """
            pingctl -h shows only the most common commands.

            EXAMPLES
              pingctl status
              pingctl members
              pingctl members web2
              pingctl history --since 1h
              pingctl events --types member-join,member-dead
              pingctl send --to web2 --key ping --value 0
              pingctl inspect 10.0.0.5:7946
              pingctl --version
              PINGCTL_URL=unix:/run/pingd.sock pingctl self -o json

            \(ExitStatus.help)
            """,
        version: ProgramVersion.text,
        groupedSubcommands: [
            CommandGroup(
                name: "Health",
                subcommands: [
                    StatusCommand.self, DoctorCommand.self, HistoryCommand.self, WaitCommand.self,
                    InspectCommand.self,
                ]
            ),
            CommandGroup(
                name: "Members",
                subcommands: [
                    MembersCommand.self, InviteCommand.self, JoinCommand.self, LeaveCommand.self,
                    ForgetCommand.self,
                    OwnerCommand.self, ReachabilityCommand.self, RoundTripCommand.self,
                    PingCommand.self,
                ]
            ),
            CommandGroup(
                name: "Sites and services",
                subcommands: [
                    ServicesCommand.self, RequestsCommand.self, RunInstanceCommand.self,
                    CertificatesCommand.self, ProxyCommand.self,
                ]
            ),
            CommandGroup(
                name: "Jobs and messages",
                subcommands: [
                    SendCommand.self, ConsumeCommand.self, QueuesCommand.self, MessagesCommand.self,
                    ReceiptCommand.self, OutboxCommand.self, ConsumersCommand.self,
                    BroadcastCommand.self, BenchCommand.self,
                ]
            ),
            CommandGroup(
                name: "Events and calls",
                subcommands: [
                    EventsCommand.self, EventCommand.self, QueryCommand.self, RPCCommand.self,
                ]
            ),
            CommandGroup(
                name: "Node",
                subcommands: [
                    SelfCommand.self, HealthCommand.self, MetricsCommand.self, MetaCommand.self,
                    KeysCommand.self, BackupCommand.self,
                ]
            ),
            CommandGroup(name: "Settings", subcommands: [ContextCommand.self, TLSCommand.self]),
        ]
    )
}

extension PingctlCommand {
    /// Parses a command line that begins with the name of a command.
    static func read(_ arguments: [String]) throws -> any ParsableCommand {
        let command: any ParsableCommand = try parseAsRoot(
            MembersCommand.markingCommand(in: arguments)
        )
        if command is any ClientCommand {
            try RepeatedOptions.check(arguments, of: type(of: command))
        }
        return command
    }
}

/// Lets the options that every command has stand before the command too, as in kubectl.
enum ArgumentOrder {
    /// Options of `ConnectionOptions` and `OutputOptions`, and whether each takes a value.
    private static let shared = [
        "--url": true, "--token-file": true, "--output": true, "-o": true, "--timeout": true,
        "--netrc": false, "--context": true, "--proxy": true, "--cacert": true, "--node": true,
        "--client-cert": true, "--client-key": true, "--columns": true,
    ]
    /// Commands whose options belong behind the next word.
    private static let groups: [String] = PingctlCommand.configuration.subcommands
        .filter { !$0.configuration.subcommands.isEmpty }.map { $0._commandName }

    /// The same arguments, with shared options that lead them moved behind the command's name.
    ///
    /// Other options before the command are left for the parser, which complains of them.
    static func commandFirst(_ arguments: [String]) -> [String] {
        var rest = arguments[...]
        guard var options = takeOptions(from: &rest), let command = rest.popFirst() else {
            return arguments
        }
        var words = [command]
        if groups.contains(command) {
            guard let more = takeOptions(from: &rest) else { return arguments }
            options += more
            if let word = rest.first, !word.hasPrefix("-") {
                words.append(word)
                rest.removeFirst()
            }
        }
        return words + options + rest
    }

    /// - Returns: `nil` if another option stands among them, or a value is missing.
    private static func takeOptions(from rest: inout ArraySlice<String>) -> [String]? {
        var options: [String] = []
        while let option = rest.first, option.hasPrefix("-") {
            let name = option.prefix { $0 != "=" }
            guard let takesValue = shared[String(name)] else { return options.isEmpty ? [] : nil }
            let count = takesValue && name.count == option.count ? 2 : 1
            guard rest.count >= count else { return nil }
            options += rest.prefix(count)
            rest = rest.dropFirst(count)
        }
        return options
    }
}
