// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPServer
import Synchronization

/// The challenges of ACME: those of this node's orders, of another gateway, and of a folder.
///
/// A gateway that handles challenges passes none to an application, which could otherwise get a
/// certificate for the whole host.
final class ChallengeRoute: Sendable {
    /// Returns the answer to a token of an order for a host.
    typealias Answers = @Sendable (_ host: String, _ token: String) -> String?

    private let files = ChallengeFiles()
    private let answers = Mutex<Answers?>(nil)

    func answer(with answer: @escaping Answers) { answers.withLock { $0 = answer } }

    /// Answers for any host, so that a site can have its certificate before it is published.
    ///
    /// - Returns: `nil` if challenges are left to the applications.
    func reply(
        _ request: Request,
        _ client: RemoteClient,
        _ settings: PublicSettings
    ) -> StreamedReply? {
        let name = SiteTable.host(of: request.fields[.host] ?? "")
        if settings.acme != nil,
            let answer = answers.withLock({ $0 })?(name, ChallengeFiles.token(in: request.path))
        {
            return .now(Response(fields: ["Content-Type": "text/plain"], body: Array(answer.utf8)))
        }
        var missing: Response = .bare(.notFound)
        // The query keeps two gateways from sending a client back and forth.
        if let peer = settings.challengePeer, request.rawQuery == nil {
            missing = Response(HTTPStatus(302), fields: ["Location": "\(peer)\(request.path)?last"])
        }
        guard let root = settings.challengeRoot else {
            // An application that could answer would get a certificate for the host.
            return settings.challengePeer == nil && settings.acme == nil ? nil : .now(missing)
        }
        return files.serve(root + request.path, to: client, otherwise: missing)
    }
}
