// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import Glibc
import Terminal

/// Keeps the members in a file of another program, and has that program read it again.
struct MemberFile {
    private static let limitBytes = 16 << 20
    private static let commandLimit = Duration.seconds(300)
    /// The most skipped members that are reported.
    private static let namedOmissions = 5

    private let lines: MemberLines
    private let path: String?
    private let command: [String]
    private let client: NodeClient
    private let session: CommandContext
    /// `nil` without a file or without a command.
    private let owed: OwedCommand?
    private var text: String?
    private var omissions: Set<String> = []
    /// Whether the command has not succeeded since the lines changed.
    private var mustRun: Bool

    /// Without a path, the lines go to standard output, or to the command.
    init(
        _ lines: MemberLines,
        path: String?,
        command: [String],
        _ client: NodeClient,
        _ session: CommandContext
    ) throws(PingctlError) {
        self.lines = lines
        self.path = try path.map(DraftFile.target)
        owed = command.isEmpty ? nil : self.path.map(OwedCommand.init)
        mustRun = owed?.mayBeLeft ?? false
        self.command = command
        self.client = client
        self.session = session
        if let first = command.first {
            try CommandRun.check(first, path: session.environment["PATH"])
        }
        CommandRun.prepare(client.pool, session.console)
    }

    /// Writes the members once.
    mutating func write(_ query: QueryText) throws(PingctlError) -> ExitStatus {
        let answer = try client.ask("/members" + query.text, for: MembersBody.self)
        switch MemberList(answer.body) {
        case .incomplete(let node): throw .membersUnknown(node: node)
        case .complete(let members): try update(members)
        }
        return try runIfOwed() ? .done : .no
    }

    /// Writes them again after each change, until SIGINT or SIGTERM comes.
    mutating func follow(
        _ query: QueryText,
        _ reconnection: Reconnection
    ) throws(PingctlError) -> ExitStatus {
        var changes = try MemberChanges(query, client, reconnection, session.console)
        var backoff = Backoff(.seconds(1), atMost: .seconds(30))
        var pause: Duration = backoff.longest
        while let members = try changes.next(within: pause) {
            try update(members)
            // A command that has failed is run again without a change.
            let hasSucceeded: Bool = try runIfOwed()
            if hasSucceeded { backoff.reset() }
            pause = hasSucceeded ? backoff.longest : backoff.next()
        }
        return .done
    }

    /// Writes the lines if they are others than before.
    private mutating func update(_ members: MembersBody) throws(PingctlError) {
        let (text, omissions) = lines.text(for: members.members)
        complain(omissions)
        guard text != self.text else { return }
        self.text = text
        if let path {
            let former = try Self.content(of: path)
            var content = Array(text.utf8)
            if lines.isHosts {
                guard let hosts = InputFile.text(former ?? []) else { throw .notUTF8(path: path) }
                content = HostsBlock.put(text, into: Array(hosts.utf8))
            }
            guard content != former else { return }
            try owed?.record()
            try DraftFile.replace(path, with: content)
        } else if command.isEmpty {
            session.console.write(text)
        }
        mustRun = !command.isEmpty
    }

    /// The present content of the file; `nil` if there is no such file yet.
    private static func content(of path: String) throws(PingctlError) -> [UInt8]? {
        do {
            return try InputFile.named(DraftFile.target(of: path), limitBytes: limitBytes)
        } catch {
            guard case .unreadableFile(_, ENOENT) = error else { throw error }
            return nil
        }
    }

    /// Runs the command if it is owed; returns whether it is owed no more.
    private mutating func runIfOwed() throws(PingctlError) -> Bool {
        guard mustRun else { return true }
        guard try runCommand() else { return false }
        mustRun = false
        owed?.clear()
        return true
    }

    /// Says once why members are left out.
    private mutating func complain(_ sentences: [String]) {
        let new = sentences.filter { !omissions.contains($0) }
        omissions = Set(sentences)
        for sentence in new.prefix(Self.namedOmissions) { session.console.complain(sentence) }
        guard new.count > Self.namedOmissions else { return }
        session.console.complain("left \(new.count - Self.namedOmissions) more out")
    }

    /// Runs the command, which finds the lines on its standard input; returns whether it succeeds.
    private func runCommand() throws(PingctlError) -> Bool {
        var run: CommandRun
        do {
            run = try CommandRun(
                command,
                variables: session.environment,
                input: Array((text ?? "").utf8),
                outputLimitBytes: nil,
                timeLimit: Self.commandLimit
            )
        } catch {
            session.console.complain(CommandRun.sentence(of: error, command[0]))
            return false
        }
        try run.finish(in: client.pool, session.console)
        guard let ending = run.badEnding else { return true }
        session.console.complain(ending)
        return false
    }
}
