// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import HTTP1
import HTTPServer
import Journal
import Synchronization

/// `POST /backup`: a copy of the journal's database, made while the node runs.
///
/// The client stores the copy, so that no request makes the node write to a path. It is a POST,
/// because an application that fetches URLs for its visitors would hand them the result of a GET.
struct BackupRoute: Sendable {
    private static let fields: HeaderFields = [
        "Content-Type": "application/vnd.sqlite3", "Cache-Control": "no-store",
    ]

    /// `nil` for a node without a data directory.
    let journal: JournalStore?

    func add(to router: inout Router) {
        router.onStreamed("/backup", only: .post, for: .operate) { request, client in
            do throws(Problem) {
                return try begin(request, client)
            } catch {
                return .now(error.response)
            }
        }
    }

    private func begin(
        _ request: Request,
        _ client: RemoteClient
    ) throws(Problem) -> StreamedReply {
        try request.query.allow()
        guard let journal else { throw .noJournal }
        let backup: JournalBackup?
        do throws(JournalError) {
            backup = try journal.backUp()
        } catch {
            throw .journal(error)
        }
        guard let backup else { throw .backupUnderWay }
        let download = BackupDownload(backup, client)
        download.start(with: Self.fields)
        return .attach(timeout: journal.limits.backupTime, download)
    }
}

/// Sends a backup to a client, one piece after the other.
private final class BackupDownload: ClientListener, Sendable {
    private let backup: JournalBackup
    private let client: RemoteClient
    /// Bytes of the last piece that the client's connection has not taken yet.
    private let unsent = Atomic(0)

    init(_ backup: JournalBackup, _ client: RemoteClient) {
        self.backup = backup
        self.client = client
    }

    /// Makes the copy, and sends it behind a head.
    func start(with fields: HeaderFields) {
        backup.copy { [self] result in
            switch result {
            case .success(let bytes):
                client.perform { _ = $0.begin(Head(.ok, fields: fields, length: bytes)) }
                sendPiece()
            case .failure(let error):
                client.perform { $0.respond(Problem.journal(error).response) }
                backup.end()
            }
        }
    }

    func clientTook(_ count: Int) {
        if unsent.subtract(count, ordering: .relaxed).newValue == 0 { sendPiece() }
    }

    /// A copy that is being made ends with an error, which `start` responds with.
    func clientIsOverdue() { backup.end() }
    func clientLeft(_ departure: ClientDeparture) { backup.end() }

    private func sendPiece() {
        backup.read { [self] piece in
            guard let piece, !piece.isEmpty else {
                // The client knows the length, and so finds out if the copy is not whole.
                client.perform { piece == nil ? $0.fail() : $0.end(trailers: HeaderFields()) }
                return backup.end()
            }
            unsent.store(piece.count, ordering: .relaxed)
            client.perform(moving: piece.count) { $0.write(piece.span) }
        }
    }
}
