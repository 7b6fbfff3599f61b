// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import GatewayAPI

/// `pingctl queues settings`: GET or PATCH /queues/{name}/settings.
struct QueueSettingsCommand: QueueControlCommand {
    enum Name: String, CaseIterable, ExpressibleByArgument {
        case lease, delay, ttl, attempts, backoff, sqsWait
        case maxWait = "max-wait"

        /// The name in the API.
        var field: String { self == .maxWait ? "maxWait" : rawValue }
    }

    static let configuration = CommandConfiguration(
        name: "settings",
        abstract: "Shows or changes the defaults of a queue.",
        discussion: """
            Settings are optional. They apply when pingctl send, pingctl consume or an API request \
            does not specify a value. Existing jobs keep their delay, ttl, attempts and back-off.

            EXAMPLES
              pingctl queues settings orders
              pingctl queues settings orders --attempts 5 --backoff 1m --lease 5m
              pingctl queues settings reports --max-wait 25h
              pingctl queues settings orders --unset attempts
            """
    )

    @OptionGroup
    var queue: QueueArgument

    @Option(help: QueueOption.lease.flagHelp(), transform: QueueOption.lease.read)
    var lease: Duration?

    @Option(help: QueueOption.delay.flagHelp(), transform: QueueOption.delay.read)
    var delay: Duration?

    @Option(help: QueueOption.ttl.flagHelp(), transform: QueueOption.ttl.read)
    var ttl: Duration?

    @Option(help: QueueOption.attempts.flagHelp())
    var attempts: Int?

    @Option(help: QueueOption.backoff.flagHelp(), transform: QueueOption.backoff.read)
    var backoff: Duration?

    @Option(help: QueueOption.maxWait.flagHelp(), transform: QueueOption.maxWait.read)
    var maxWait: Duration?

    @Option(help: ArgumentHelp("Remove this setting; repeatable.", valueName: "setting"))
    var unset: [Name] = []

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var doubt: String { "other settings may be in use" }

    func validate() throws {
        guard let name = unset.first(where: { json(of: $0) != nil }) else { return }
        throw ValidationError("use either --\(name.rawValue) or --unset \(name.rawValue)")
    }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let members: [String] = Name.allCases.compactMap { name in
            (unset.contains(name) ? "null" : json(of: name)).map { "\"\(name.field)\":\($0)" }
        }
        return try queue.settings(changing: members, queues, session) { settings in
            let usual: QueueDefaultsBody? = settings.defaults
            let rows: [(name: String, value: String?, usual: String?)] =
                [
                    ("lease", settings.lease, usual?.lease),
                    ("delay", settings.delay, usual?.delay),
                    ("ttl", settings.ttl, usual?.ttl),
                    ("attempts", settings.attempts?.description, usual?.attempts.description),
                    ("backoff", settings.backoff, usual?.backoff),
                    ("paused", settings.paused ? "true" : nil, "false"),
                ] + (settings.sqsWait.map { [("sqsWait", $0, nil)] } ?? [])
                + (settings.maxWait.map { [("max-wait", $0, nil)] } ?? [])
                + (settings.deadLetterQueue.map { [("deadLetterQueue", $0, nil)] } ?? [])
            return session.console.table(
                ["NAME", "VALUE", "SOURCE"],
                rows.map { row -> [Table.Cell] in
                    let source: Table.Cell = row.value == nil ? "default" : "queue"
                    let value: String = row.value ?? row.usual ?? "?"
                    return [Table.Cell(row.name), Table.Cell(value), source]
                }
            )
        }
    }

    /// The value that the command line gives a setting.
    private func json(of name: Name) -> String? {
        let duration: Duration?
        switch name {
        case .attempts: return attempts.map { "\($0)" }
        case .sqsWait: return nil
        case .lease: duration = lease
        case .delay: duration = delay
        case .ttl: duration = ttl
        case .backoff: duration = backoff
        case .maxWait: duration = maxWait
        }
        return duration.map { Payload.quoted($0.text) }
    }
}

/// `pingctl queues pause`: PATCH /queues/{name}/settings.
struct PauseQueueCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "pause",
        abstract: "Stops a queue from handing out jobs, until pingctl queues unpause.",
        discussion: """
            Running jobs continue, and applications can still add jobs. A job's ttl keeps running \
            during the pause. The exit code is 2 if a member that might still hand out jobs is \
            unavailable.

            EXAMPLES
              pingctl queues pause orders
            """
    )

    @OptionGroup
    var queue: QueueArgument

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var doubt: String { "jobs may still start" }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        queue.warnIfUnknown(queues, session.console)
        return try queue.settings(changing: ["\"paused\":true"], queues, session) { _ in
            "paused \(queue.name)\n"
        }
    }
}

/// `pingctl queues unpause`: PATCH /queues/{name}/settings.
struct UnpauseQueueCommand: QueueControlCommand {
    static let configuration = CommandConfiguration(
        name: "unpause",
        abstract: "Lets a paused queue hand out jobs again.",
        discussion: """
            EXAMPLES
              pingctl queues unpause orders
            """
    )

    @OptionGroup
    var queue: QueueArgument

    @OptionGroup(title: "Output")
    var output: OutputOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    var doubt: String { "some jobs may still wait" }

    func ask(_ queues: QueueAnswers, _ session: CommandContext) throws(PingctlError) -> ExitStatus {
        queue.warnIfUnknown(queues, session.console)
        return try queue.settings(changing: ["\"paused\":null"], queues, session) { _ in
            "unpaused \(queue.name)\n"
        }
    }
}

extension QueueArgument {
    /// A queue may be paused before its first job, but more often its name is mistyped.
    fileprivate func warnIfUnknown(_ queues: QueueAnswers, _ console: Console) {
        // A token may have operate without read.
        guard let found = try? queues.ask(path, for: QueueBody.self).body, !found.exists,
            queues.isComplete
        else {
            return
        }
        console.complain(
            "no queue \(name) has jobs, workers or settings yet; pingctl queues shows the names"
        )
    }

    /// Patches the settings with these members of an object, if there are any, and shows them.
    fileprivate func settings(
        changing members: [String],
        _ queues: QueueAnswers,
        _ session: CommandContext,
        table: (QueueSettingsBody) -> String
    ) throws(PingctlError) -> ExitStatus {
        let answer = try queues.ask(
            path + "/settings",
            method: members.isEmpty ? nil : "PATCH",
            sending: members.isEmpty ? nil : "{\(members.joined(separator: ","))}",
            for: QueueSettingsBody.self
        )
        session.show(answer.bytes) { table(answer.body) }
        if answer.body.copies ?? 2 < 2 {
            session.console.complain(
                "only one disk has the change, until a second member with --data-dir can be reached"
            )
        }
        return .done
    }
}
