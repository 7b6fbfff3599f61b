// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import Journal
import Synchronization

/// `GET /backup`: a copy of the journal's database, made while the node runs.
///
/// The client stores the copy, so that no request makes the node write to a path.
struct BackupRoute: Sendable {
    private static let fields: HeaderFields = [
        "Content-Type": "application/vnd.sqlite3", "Cache-Control": "no-store",
    ]

    /// `nil` for a node without a data directory.
    let journal: JournalStore?

    func add(to router: inout Router) {
        router.onStreamed("/backup", only: .get, for: .operate) { request, client in
            do throws(Problem) {
                return try begin(request, client)
            } catch {
                return .now(error.response)
            }
        }
    }

    private func begin(
        _ request: Request,
        _ client: StreamedExchange
    ) throws(Problem) -> StreamedReply {
        try request.query.allow()
        guard let journal else { throw .noJournal }
        guard request.method != .head else {
            // Without a copy its length is unknown, and so must not be sent (RFC 9110 §8.6).
            client.perform(.begin(Response(fields: Self.fields), length: nil))
            return .open(timeout: .seconds(5)) { _ in }
        }
        let backup: JournalBackup?
        do throws(JournalError) {
            backup = try journal.backUp()
        } catch {
            throw .journal(error)
        }
        guard let backup else { throw .backupUnderWay }
        let download = BackupDownload(backup, client)
        download.start(Response(fields: Self.fields))
        return .open(timeout: journal.limits.backupTime) { download.receive($0) }
    }
}

/// Sends a backup to a client, one piece after the other.
private final class BackupDownload: Sendable {
    private let backup: JournalBackup
    private let client: StreamedExchange
    /// Bytes of the last piece that the client's connection has not taken yet.
    private let unsent = Atomic(0)

    init(_ backup: JournalBackup, _ client: StreamedExchange) {
        self.backup = backup
        self.client = client
    }

    /// Makes the copy, and sends it behind `head`.
    func start(_ head: Response) {
        backup.copy { [self] result in
            switch result {
            case .success(let bytes):
                client.perform(.begin(head, length: bytes))
                sendPiece()
            case .failure(let error):
                client.perform(.respond(Problem.journal(error).response))
                backup.end()
            }
        }
    }

    func receive(_ event: StreamedEvent) {
        switch event {
        case .taken(let count):
            let left = unsent.subtract(count, ordering: .relaxed).newValue
            if left == 0 { sendPiece() }
        // A copy that is being made ends with an error, which `start` responds with.
        case .left, .overdue: backup.end()
        case .content, .end: break
        }
    }

    private func sendPiece() {
        backup.read { [self] piece in
            guard let piece, !piece.isEmpty else {
                // The client knows the length, and so finds out if the copy is not whole.
                client.perform(piece == nil ? .fail : .end(trailers: HeaderFields()))
                return backup.end()
            }
            unsent.store(piece.count, ordering: .relaxed)
            client.perform(.write(piece[...]))
        }
    }
}
