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

    /// The mistake is not in an option group: with DEBUG, making a wrong one ends the process.
    private struct Planted: ParsableCommand {
        static let configuration = CommandConfiguration(subcommands: [Twice.self])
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
        #expect(Self.mistakes(in: Planted.self).joined().contains("--url"))
    }
}
