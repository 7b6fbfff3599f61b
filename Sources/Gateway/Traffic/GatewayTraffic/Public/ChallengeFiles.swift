// SPDX-License-Identifier: Apache-2.0

import ACME
import Glibc
import HTTP1
import HTTPServer
import Reactor

/// Serves the files with which an ACME client proves that it controls a host (RFC 8555 §8.3).
final class ChallengeFiles: Sendable {
    private static var prefix: StaticString { "/.well-known/acme-challenge/" }
    static let folder: String = "\(prefix)"
    /// Bytes of a file; a real one has about 90.
    private static let fileBytes: Int = 1_024
    /// Requests that may wait for the disk; further ones get 503.
    private static let waitingLimit: Int = 64

    /// The thread that reads, from the first challenge on; a slow disk must not hold up visitors.
    private let reader = BlockingPool(name: "challenges", waitingLimit: waitingLimit)

    /// Whether the path ends in a token, whose characters cannot lead to another directory.
    static func isChallenge(_ path: String) -> Bool {
        path.hasPrefix(folder) && Challenge.isToken(token(in: path))
    }

    static func isChallenge(_ head: borrowing Head) -> Bool {
        head.targetBegins(with: prefix) && isChallenge(head.path)
    }

    static func token(in path: String) -> String {
        String(decoding: path.utf8.dropFirst(folder.utf8.count), as: UTF8.self)
    }

    func serve(_ file: String, to client: RemoteClient, otherwise missing: Response)
        -> StreamedReply
    {
        let isAccepted = reader.offer {
            let found: Response? = Self.content(of: file).map {
                Response(fields: ["Content-Type": "text/plain"], body: $0)
            }
            client.perform { $0.respond(found ?? missing) }
        }
        guard isAccepted else { return .now(.bare(.serviceUnavailable)) }
        return .attach(timeout: .seconds(10), ChallengeWait(client))
    }

    private static func content(of path: String) -> [UInt8]? {
        // A link could lead to a private key.
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes: [UInt8] = Array(repeating: 0, count: fileBytes + 1)
        let count: Int = read(file, &bytes, fileBytes + 1)
        return (1...fileBytes).contains(count) ? Array(bytes[..<count]) : nil
    }
}

/// Answers a challenge whose file is not read in time.
private final class ChallengeWait: ClientListener {
    private let client: RemoteClient

    init(_ client: RemoteClient) { self.client = client }

    func clientIsOverdue() { client.perform { $0.respond(.bare(.serviceUnavailable)) } }
}
