// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import ArgumentParser
@testable import pingctl
@testable import pingd
@testable import pingsim

private protocol Group {
    static var arguments: any ParsableArguments.Type { get }
}

extension OptionGroup: Group {
    fileprivate static var arguments: any ParsableArguments.Type { Value.self }
}

/// ArgumentParser's own check of names and arguments, which the scripts' build leaves out.
@Suite(.scoped) struct DeclarationTests {
    private struct Twice: ParsableCommand {
        @Option(name: .customLong("url")) var one: String?
        @Option(name: .customLong("url")) var other: String?
    }

    private struct WithSubcommand: ParsableCommand {
        static let configuration = CommandConfiguration(subcommands: [Twice.self])
    }

    private struct WithGroup: ParsableCommand {
        @OptionGroup var twice: Twice
    }

    private static func mistakes(in type: any ParsableArguments.Type) -> [String] {
        var own: [String] = []
        do { try type._validate(parent: nil) } catch { own = ["\(error)"] }
        let groups = Mirror(reflecting: type.init()).children.compactMap {
            (Swift.type(of: $0.value) as? any Group.Type)?.arguments
        }
        let commands = (type as? any ParsableCommand.Type)?.configuration.subcommands ?? []
        return own + groups.flatMap(mistakes) + commands.flatMap { mistakes(in: $0) }
    }

    @Test func `every command of the programs is declared correctly`() {
        #expect(Self.mistakes(in: PingdCommand.self) == [])
        #expect(Self.mistakes(in: PingctlCommand.self) == [])
        #expect(Self.mistakes(in: PingsimCommand.self) == [])
    }

    @Test func `a name that is declared twice is found`() {
        #expect(Self.mistakes(in: WithSubcommand.self).joined().contains("--url"))
        // With DEBUG, making a wrong group ends the process.
        #if !DEBUG
            #expect(Self.mistakes(in: WithGroup.self).joined().contains("--url"))
        #endif
    }
}
