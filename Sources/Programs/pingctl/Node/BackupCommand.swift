// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import Terminal

/// `pingctl backup`: POST /backup.
struct BackupCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        name: "backup",
        abstract: "Saves the node's data to a file, while the node runs.",
        discussion: """
            The backup is a consistent snapshot of the node's data directory (pingd --data-dir): \
            messages, consumers, undelivered durable messages, and idempotency keys. An existing \
            file is replaced only when the backup is complete. Only you can read the file. With -, \
            the backup goes to standard output.

            To restore a backup, stop pingd and delete journal.sqlite* in the data directory. Copy \
            the backup there as journal.sqlite, give it the same owner as the directory, and start \
            pingd.

            EXAMPLES
              pingctl backup web1.sqlite
              pingctl backup - | gzip >web1.sqlite.gz
              pingctl backup web2.sqlite --url http://127.0.0.1:8947
            """
    )

    private static let type = "application/vnd.sqlite3"

    @Argument(
        help: ArgumentHelp("Where to write the backup; - is standard output.", valueName: "file"),
        completion: .file()
    )
    var file: String

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    func validate() throws {
        guard file != "-" || isatty(STDOUT_FILENO) == 0 else {
            throw ValidationError(
                "cannot write a backup to a terminal; give a file name, or use a pipe"
            )
        }
    }

    func perform(_ session: CommandContext) throws(PingctlError) -> ExitStatus {
        let client = try connection.client(environment: session.environment)
        // A file that cannot be written is found before the node makes a copy.
        let draft = file == "-" ? nil : try DraftFile(path: file)
        func write(_ bytes: [UInt8]) throws(PingctlError) {
            if let draft { try draft.write(bytes) } else { session.console.write(bytes) }
        }
        var request = client.request("/backup")
        request.method = "POST"
        request.accepts = Self.type
        // The node limits the time, which grows with its data.
        request.timeout = nil
        let transfer = try client.pool.start(request)
        defer { client.pool.cancel(transfer) }
        while transfer.outcome == nil {
            if transfer.status == 200, transfer.contentType == Self.type {
                try write(transfer.take())
            }
            try client.pool.turn(until: nil)
        }
        let reply = try client.pool.finish(transfer)
        guard reply.status == 200, reply.contentType == Self.type else {
            throw client.refusal(reply)
        }
        try write(reply.body)
        try draft?.finish()
        return .done
    }
}
